<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>dev.assetmanagerd</groupId>
    <artifactId>assetmanagerd-lib</artifactId>
    <version>0.6.0-SNAPSHOT</version>
    <relativePath>../lib/pom.xml</relativePath>
  </parent>

  <artifactId>assetmanagerd-app</artifactId>
  <name>assetmanagerd :: app</name>
  <description>The program with all its commands</description>

  <properties>
    <!-- The launcher looks for the jar and its libraries there. -->
    <program>${project.build.directory}/program</program>
  </properties>

  <dependencies>
    <dependency>
      <groupId>dev.assetmanagerd</groupId>
      <artifactId>assetmanagerd-api-server</artifactId>
    </dependency>
    <dependency>
      <groupId>dev.assetmanagerd</groupId>
      <artifactId>assetmanagerd-agent</artifactId>
    </dependency>
    <dependency>
      <groupId>dev.assetmanagerd</groupId>
      <artifactId>assetmanagerd-cli</artifactId>
    </dependency>
    <dependency>
      <groupId>dev.assetmanagerd</groupId>
      <artifactId>assetmanagerd-storage</artifactId>
    </dependency>
    <dependency> <!-- makes the certificates of a rehearsal -->
      <groupId>org.bouncycastle</groupId>
      <artifactId>bcpkix-jdk18on</artifactId>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <!-- Starts the simulation early, so that the other tests run beside it. -->
          <runOrder>reversealphabetical</runOrder>
          <environmentVariables>
            <!-- Tables then look as in a terminal. -->
            <COLUMNS>80</COLUMNS>
          </environmentVariables>
        </configuration>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-antrun-plugin</artifactId>
        <executions>
          <execution>
            <id>build-version</id>
            <phase>initialize</phase>
            <goals>
              <goal>run</goal>
            </goals>
            <configuration>
              <target>
                <exec executable="sh" outputproperty="printed" logError="true" failonerror="true">
                  <arg file="${project.basedir}/../deploy/package/version"/>
                  <arg value="${project.version}"/>
                </exec>
                <echo file="${project.build.directory}/version.properties" message="build.version=${printed}"/>
                <!-- Rewriting an unchanged file would rebuild the jar, and so invalidate its class archives. -->
                <echo file="${project.build.directory}/version" message="${printed}"/>
                <copy todir="${project.build.outputDirectory}/dev/assetmanagerd/process" overwrite="true">
                  <fileset dir="${project.build.directory}" includes="version">
                    <different targetdir="${project.build.outputDirectory}/dev/assetmanagerd/process"/>
                  </fileset>
                </copy>
                <copy file="${project.basedir}/../agent/target/agent.classpath" todir="${program}/lib" failonerror="false" quiet="true"/>
                <!-- The launcher would take jars of other versions, too. -->
                <pathconvert refid="maven.runtime.classpath" property="current.libraries" pathsep=",">
                  <regexpmapper from="[^/]+$" to="lib/\0"/>
                </pathconvert>
                <delete dir="${program}" quiet="true" includes="assetmanagerd-*.jar,lib/*.jar"
                        excludes="**/assetmanagerd-*-${project.version}.jar,${current.libraries}"/>
              </target>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>properties-maven-plugin</artifactId>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-jar-plugin</artifactId>
        <configuration>
          <outputDirectory>${program}</outputDirectory>
          <forceCreation>true</forceCreation> <!-- a commit may change nothing but the version -->
          <archive>
            <manifest>
              <mainClass>dev.assetmanagerd.server.Main</mainClass>
              <addDefaultImplementationEntries>true</addDefaultImplementationEntries>
            </manifest>
            <manifestEntries>
              <Implementation-Version>${build.version}</Implementation-Version>
            </manifestEntries>
          </archive>
        </configuration>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-dependency-plugin</artifactId>
        <executions>
          <execution>
            <id>runtime-libraries</id>
            <phase>package</phase>
            <goals>
              <goal>copy-dependencies</goal>
            </goals>
            <configuration>
              <outputDirectory>${program}/lib</outputDirectory>
              <includeScope>runtime</includeScope>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <profile>
      <id>tests</id>
      <activation>
        <property>
          <name>!maven.test.skip</name>
        </property>
      </activation>
      <dependencies>
        <dependency>
          <groupId>dev.assetmanagerd</groupId>
          <artifactId>assetmanagerd-client</artifactId>
          <version>${project.version}</version>
          <type>test-jar</type>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>dev.assetmanagerd</groupId>
          <artifactId>assetmanagerd-daemon</artifactId>
          <version>${project.version}</version>
          <type>test-jar</type>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>dev.assetmanagerd</groupId>
          <artifactId>assetmanagerd-host</artifactId>
          <version>${project.version}</version>
          <type>test-jar</type>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>dev.assetmanagerd</groupId>
          <artifactId>assetmanagerd-api-server</artifactId>
          <version>${project.version}</version>
          <type>test-jar</type>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>com.code-intelligence</groupId>
          <artifactId>jazzer</artifactId> <!-- found on the class path by FuzzingTest, which starts it -->
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>com.code-intelligence</groupId>
          <artifactId>jazzer-api</artifactId>
          <scope>test</scope>
        </dependency>
        <dependency>
          <groupId>com.tngtech.archunit</groupId>
          <artifactId>archunit</artifactId>
          <scope>test</scope>
        </dependency>
      </dependencies>
    </profile>
    <profile>
      <id>full</id>
      <build>
        <plugins>
          <plugin>
            <artifactId>maven-surefire-plugin</artifactId>
            <executions>
              <execution>
                <id>default-test</id>
                <configuration>
                  <excludedGroups>slow,${excludedGroups}</excludedGroups>
                </configuration>
              </execution>
              <execution>
                <!-- One JVM loads and compiles the program once, and lives long enough for the optimising compiler to pay. -->
                <id>concurrent-classes</id>
                <goals>
                  <goal>test</goal>
                </goals>
                <configuration>
                  <excludedGroups>!slow,${excludedGroups}</excludedGroups>
                  <forkCount>1</forkCount>
                  <runOrder>alphabetical</runOrder>
                  <reportNameSuffix>concurrent</reportNameSuffix>
                  <argLine>"@${project.basedir}/src/test/concurrent-jvm.options" ${test.agent}</argLine>
                </configuration>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <groupId>org.cyclonedx</groupId>
            <artifactId>cyclonedx-maven-plugin</artifactId>
            <executions>
              <execution>
                <!-- Of what ships: the libraries beside the jar. -->
                <id>bill-of-materials</id>
                <phase>package</phase>
                <goals>
                  <goal>makeBom</goal>
                </goals>
                <configuration>
                  <outputDirectory>${program}</outputDirectory>
                  <outputFormat>json</outputFormat>
                  <outputName>assetmanagerd.cdx</outputName>
                  <projectType>application</projectType>
                  <includeBomSerialNumber>false</includeBomSerialNumber> <!-- it would differ in each build -->
                  <includeLicenseText>false</includeLicenseText>
                  <includeProvidedScope>false</includeProvidedScope>
                  <includeTestScope>false</includeTestScope>
                  <skipNotDeployed>false</skipNotDeployed>
                </configuration>
              </execution>
            </executions>
          </plugin>
          <plugin>
            <groupId>org.codehaus.mojo</groupId>
            <artifactId>license-maven-plugin</artifactId>
            <executions>
              <execution>
                <id>licences</id>
                <phase>package</phase>
                <goals>
                  <goal>add-third-party</goal>
                </goals>
                <configuration>
                  <includedScopes>compile,runtime</includedScopes>
                  <excludedGroups>^dev\.assetmanagerd$</excludedGroups>
                  <outputDirectory>${program}</outputDirectory>
                  <thirdPartyFilename>THIRD-PARTY.txt</thirdPartyFilename>
                  <failOnMissing>true</failOnMissing>
                  <failIfWarning>true</failIfWarning>
                  <licenseMerges>
                    <licenseMerge>Apache-2.0|Apache License, Version 2.0|The Apache Software License, Version 2.0|The Apache Software License, version 2.0|The Apache License, Version 2.0|Apache License 2.0|Apache 2.0</licenseMerge>
                    <licenseMerge>BSD-2-Clause|BSD 2-Clause License</licenseMerge>
                    <licenseMerge>MIT|MIT license</licenseMerge>
                  </licenseMerges>
                  <!-- A library under any other licence fails the build until somebody has looked at it. -->
                  <includedLicenses>
                    <includedLicense>0BSD</includedLicense>
                    <includedLicense>Apache-2.0</includedLicense>
                    <includedLicense>BSD-2-Clause</includedLicense>
                    <includedLicense>BSD-3-Clause</includedLicense>
                    <includedLicense>Bouncy Castle Licence</includedLicense>
                    <includedLicense>EPL-2.0</includedLicense>
                    <includedLicense>MIT</includedLicense>
                    <includedLicense>MIT-0</includedLicense>
                  </includedLicenses>
                  <failOnBlacklist>true</failOnBlacklist>
                </configuration>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
  </profiles>
</project>
