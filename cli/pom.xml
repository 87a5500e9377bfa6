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

  <artifactId>assetmanagerd-cli</artifactId>
  <name>assetmanagerd :: cli</name>
  <description>The commands that call a cluster</description>

  <properties>
    <test.forks>1</test.forks> <!-- starting more JVMs costs more than these few tests -->
  </properties>

  <dependencies>
    <dependency>
      <groupId>dev.assetmanagerd</groupId>
      <artifactId>assetmanagerd-client</artifactId>
    </dependency>
    <dependency>
      <groupId>info.picocli</groupId>
      <artifactId>picocli</artifactId>
    </dependency>
    <dependency>
      <groupId>org.yaml</groupId>
      <artifactId>snakeyaml</artifactId>
    </dependency>
    <dependency>
      <groupId>org.xerial</groupId>
      <artifactId>sqlite-jdbc</artifactId>
    </dependency>
  </dependencies>
</project>
