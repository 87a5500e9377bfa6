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

  <artifactId>assetmanagerd-agent</artifactId>
  <name>assetmanagerd :: agent</name>
  <description>The process on each VM host</description>

  <properties>
    <test.forks>1</test.forks> <!-- starting more JVMs costs more than it saves -->
  </properties>

  <dependencies>
    <dependency>
      <groupId>dev.assetmanagerd</groupId>
      <artifactId>assetmanagerd-host</artifactId>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <artifactId>maven-dependency-plugin</artifactId>
        <executions>
          <execution>
            <!-- The launcher gives an agent only these libraries. -->
            <id>class-path</id>
            <phase>package</phase>
            <goals>
              <goal>build-classpath</goal>
            </goals>
            <configuration>
              <outputFile>${project.build.directory}/agent.classpath</outputFile>
              <prefix>lib</prefix>
              <includeScope>runtime</includeScope>
              <excludeClassifiers>osx-aarch_64,osx-x86_64,windows-x86_64</excludeClassifiers>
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
      </dependencies>
    </profile>
  </profiles>
</project>
