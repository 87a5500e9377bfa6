<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>dev.assetmanagerd</groupId>
    <artifactId>assetmanagerd-lib</artifactId>
    <version>0.6.0-SNAPSHOT</version>
  </parent>

  <artifactId>assetmanagerd-client</artifactId>
  <name>assetmanagerd :: lib :: client</name>
  <description>What servers and the command line share: calls to a cluster, errors, and the formats of sets, packs, archives and certificates</description>

  <properties>
    <test.forks>1</test.forks> <!-- starting more JVMs costs more than these few tests -->
  </properties>

  <dependencies>
    <dependency>
      <groupId>dev.assetmanagerd</groupId>
      <artifactId>assetmanagerd-runtime</artifactId>
    </dependency>
    <dependency>
      <groupId>dev.assetmanagerd</groupId>
      <artifactId>assetmanagerd-proto</artifactId>
    </dependency>
    <dependency>
      <groupId>dev.assetmanagerd</groupId>
      <artifactId>assetmanagerd-storage</artifactId>
      <exclusions>
        <exclusion> <!-- only nodes reach the store -->
          <groupId>software.amazon.awssdk</groupId>
          <artifactId>*</artifactId>
        </exclusion>
      </exclusions>
    </dependency>
    <dependency>
      <groupId>com.linecorp.armeria</groupId>
      <artifactId>armeria</artifactId>
    </dependency>
    <dependency> <!-- the tar archives that backups are -->
      <groupId>org.apache.commons</groupId>
      <artifactId>commons-compress</artifactId>
    </dependency>
    <dependency>
      <groupId>org.tukaani</groupId>
      <artifactId>xz</artifactId>
    </dependency>
    <dependency>
      <groupId>com.github.luben</groupId>
      <artifactId>zstd-jni</artifactId>
    </dependency>
    <dependency> <!-- a SHA-256 whose state can be kept, so that an upload is hashed on by another node -->
      <groupId>org.bouncycastle</groupId>
      <artifactId>bcprov-jdk18on</artifactId>
    </dependency>
    <dependency> <!-- messages and rules of the SPIFFE Workload API -->
      <groupId>io.spiffe</groupId>
      <artifactId>java-spiffe-core</artifactId>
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
</project>
