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

  <artifactId>assetmanagerd-api-server</artifactId>
  <name>assetmanagerd :: api-server</name>
  <description>A member of the cluster, with all its features</description>

  <properties>
    <test.forks>3</test.forks> <!-- these tests wait for a third of their time, and no other module is ready to run -->
  </properties>

  <dependencies>
    <dependency>
      <groupId>dev.assetmanagerd</groupId>
      <artifactId>assetmanagerd-raft-statemachine</artifactId>
    </dependency>
    <dependency>
      <groupId>dev.assetmanagerd</groupId>
      <artifactId>assetmanagerd-storage</artifactId>
    </dependency>
    <dependency>
      <groupId>dev.assetmanagerd</groupId>
      <artifactId>assetmanagerd-host</artifactId>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin> <!-- other modules use the fixtures of these tests -->
        <artifactId>maven-jar-plugin</artifactId>
        <executions>
          <execution>
            <goals>
              <goal>test-jar</goal>
            </goals>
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
