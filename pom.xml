<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <groupId>dev.assetmanagerd</groupId>
  <artifactId>assetmanagerd</artifactId>
  <version>0.2.0-SNAPSHOT</version>
  <packaging>pom</packaging>
  <name>assetmanagerd</name>
  <description>Replicated asset manager for Firecracker hosts</description>
  <licenses>
    <license>
      <name>Apache-2.0</name>
    </license>
  </licenses>

  <modules>
    <module>proto</module>
    <module>storage/base</module>
    <module>raft-statemachine</module>
    <module>storage/s3-server</module>
    <module>storage</module>
    <module>api-server</module>
    <module>cluster-tests</module>
  </modules>

  <properties>
    <maven.compiler.release>17</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <!-- Fixed, so that two builds of one commit are the same bytes. -->
    <project.build.outputTimestamp>2026-11-01T00:00:00Z</project.build.outputTimestamp>

    <!-- Versions: the one place where they are written. -->
    <archunit.version>1.5.0</archunit.version>
    <armeria.version>1.40.0</armeria.version>
    <assertj.version>3.27.7</assertj.version>
    <axe-core.version>4.11.1</axe-core.version>
    <aws-sdk.version>2.57.8</aws-sdk.version>
    <awaitility.version>4.3.0</awaitility.version>
    <bouncycastle.version>1.87</bouncycastle.version>
    <commons-compress.version>1.28.0</commons-compress.version>
    <xz.version>1.12</xz.version>
    <zstd.version>1.5.7-28</zstd.version>
    <commons-lang3.version>3.21.0</commons-lang3.version>
    <common-protos.version>2.81.0</common-protos.version>
    <errorprone.version>2.42.0</errorprone.version> <!-- 2.43 and newer need JDK 21 to run -->
    <google-java-format.version>1.28.0</google-java-format.version> <!-- the last that runs on JDK 17 -->
    <google-http-client.version>1.47.1</google-http-client.version> <!-- what sigstore-java was built with -->
    <grpc.version>1.85.1</grpc.version>
    <gson.version>2.14.0</gson.version>
    <guava.version>33.8.0-jre</guava.version>
    <hdrhistogram.version>2.2.2</hdrhistogram.version>
    <httpclient.version>5.6.5</httpclient.version>
    <java-spiffe.version>0.8.17</java-spiffe.version>
    <jazzer.version>0.30.0</jazzer.version>
    <jna.version>5.18.1</jna.version>
    <jspecify.version>1.0.1</jspecify.version>
    <junit.version>6.1.3</junit.version>
    <logback.version>1.6.6</logback.version>
    <micrometer.version>1.17.2</micrometer.version>
    <netty.version>4.2.17.Final</netty.version> <!-- newer ones are not published with every native library that armeria asks for -->
    <nullaway.version>0.14.3</nullaway.version>
    <opentelemetry.version>1.68.0</opentelemetry.version>
    <opentelemetry-proto.version>1.7.0-alpha</opentelemetry-proto.version>
    <picocli.version>4.7.7</picocli.version>
    <protobuf.version>4.36.2</protobuf.version>
    <protoc-gen-grpc-java.version>1.83.1</protoc-gen-grpc-java.version> <!-- the newest published for Linux -->
    <ratis.version>3.3.0</ratis.version>
    <ratis-thirdparty.version>1.1.0</ratis-thirdparty.version>
    <s3mock.version>5.2.0</s3mock.version>
    <s3mock.logback.version>1.5.38</s3mock.logback.version> <!-- what the S3 server for tests was built with -->
    <s3mock.slf4j.version>2.0.18</s3mock.slf4j.version> <!-- likewise; it does not start with newer ones -->
    <selenium.version>4.53.0</selenium.version>
    <sigstore-java.version>2.0.0</sigstore-java.version>
    <slf4j.version>2.0.20</slf4j.version>
    <snakeyaml.version>2.6</snakeyaml.version>
    <sqlite-jdbc.version>3.54.1.0</sqlite-jdbc.version>

    <cyclonedx-maven-plugin.version>2.9.3</cyclonedx-maven-plugin.version>
    <exec-maven-plugin.version>3.6.4</exec-maven-plugin.version> <!-- newer ones need Maven 3.9 -->
    <jdeb.version>1.15</jdeb.version>
    <license-maven-plugin.version>2.7.1</license-maven-plugin.version> <!-- newer ones need Maven 3.9 -->
    <maven-antrun-plugin.version>3.2.0</maven-antrun-plugin.version>
    <maven-artifact-plugin.version>3.7.0</maven-artifact-plugin.version>
    <maven-assembly-plugin.version>3.8.0</maven-assembly-plugin.version>
    <maven-clean-plugin.version>3.5.0</maven-clean-plugin.version>
    <maven-compiler-plugin.version>3.16.0</maven-compiler-plugin.version>
    <maven-dependency-plugin.version>3.11.0</maven-dependency-plugin.version>
    <maven-deploy-plugin.version>3.2.0</maven-deploy-plugin.version>
    <maven-enforcer-plugin.version>3.7.0</maven-enforcer-plugin.version>
    <maven-install-plugin.version>3.2.0</maven-install-plugin.version>
    <maven-jar-plugin.version>3.5.1</maven-jar-plugin.version>
    <maven-resources-plugin.version>3.5.0</maven-resources-plugin.version>
    <maven-site-plugin.version>3.22.0</maven-site-plugin.version>
    <maven-surefire-plugin.version>3.6.1</maven-surefire-plugin.version>
    <properties-maven-plugin.version>1.2.1</properties-maven-plugin.version>
    <protobuf-maven-plugin.version>3.10.3</protobuf-maven-plugin.version> <!-- 4 and newer need Maven 3.9 -->
    <spotless.version>3.11.0</spotless.version>

    <!-- Each check of Error Prone looks at every node of every file. These are for libraries that the project does not use. -->
    <errorprone.unused>
      -Xep:AndroidInjectionBeforeSuper:OFF -Xep:BundleDeserializationCast:OFF -Xep:FragmentInjection:OFF -Xep:FragmentNotInstantiable:OFF
      -Xep:IsLoggableTagLength:OFF -Xep:MislabeledAndroidString:OFF -Xep:ParcelableCreator:OFF -Xep:RectIntersectReturnValueIgnored:OFF
      -Xep:RobolectricShadowDirectlyOn:OFF -Xep:WakelockReleasedDangerously:OFF -Xep:AutoValueBoxedValues:OFF
      -Xep:AutoValueBuilderDefaultsInConstructor:OFF -Xep:AutoValueConstructorOrderChecker:OFF -Xep:AutoValueFinalMethods:OFF
      -Xep:AutoValueImmutableFields:OFF -Xep:AutoValueSubclassLeaked:OFF -Xep:AssistedInjectAndInjectOnSameConstructor:OFF -Xep:CloseableProvides:OFF
      -Xep:DaggerProvidesNull:OFF -Xep:EmptySetMultibindingContributions:OFF -Xep:GuiceAssistedInjectScoping:OFF -Xep:GuiceAssistedParameters:OFF
      -Xep:GuiceInjectOnFinalField:OFF -Xep:GuiceNestedCombine:OFF -Xep:InjectInvalidTargetingOnScopingAnnotation:OFF
      -Xep:InjectMoreThanOneScopeAnnotationOnClass:OFF -Xep:InjectOnConstructorOfAbstractClass:OFF -Xep:InjectOnMemberAndConstructor:OFF
      -Xep:InjectScopeAnnotationOnInterfaceOrAbstractClass:OFF -Xep:InjectedConstructorAnnotations:OFF -Xep:JavaxInjectOnAbstractMethod:OFF
      -Xep:JavaxInjectOnFinalField:OFF -Xep:MisplacedScopeAnnotations:OFF -Xep:MoreThanOneInjectableConstructor:OFF
      -Xep:OverlappingQualifierAndScopeAnnotation:OFF -Xep:OverridesGuiceInjectableMethod:OFF -Xep:OverridesJavaxInjectableMethod:OFF
      -Xep:ProvidesMethodOutsideOfModule:OFF -Xep:QualifierOrScopeOnInjectMethod:OFF -Xep:UnnecessaryQualifier:OFF -Xep:UseBinds:OFF
      -Xep:FloggerArgumentToString:OFF -Xep:FloggerFormatString:OFF -Xep:FloggerLogString:OFF -Xep:FloggerLogVarargs:OFF
      -Xep:FloggerPerWithoutRateLimit:OFF -Xep:FloggerSplitLogStatement:OFF -Xep:FloggerStringConcatenation:OFF -Xep:JodaConstructors:OFF
      -Xep:JodaDateTimeConstants:OFF -Xep:JodaDurationWithMillis:OFF -Xep:JodaInstantWithMillis:OFF -Xep:JodaNewPeriod:OFF -Xep:JodaPlusMinusLong:OFF
      -Xep:JodaTimeConverterManager:OFF -Xep:JodaToSelf:OFF -Xep:JodaWithDurationAddedLong:OFF -Xep:ExtendingJUnitAssert:OFF
      -Xep:JUnit3FloatingPointComparisonWithoutDelta:OFF -Xep:JUnit3TestNotRun:OFF -Xep:JUnit4ClassAnnotationNonStatic:OFF
      -Xep:JUnit4ClassUsedInJUnit3:OFF -Xep:JUnit4EmptyMethods:OFF -Xep:JUnit4SetUpNotRun:OFF -Xep:JUnit4TearDownNotRun:OFF -Xep:JUnit4TestNotRun:OFF
      -Xep:JUnit4TestsNotRunWithinEnclosed:OFF -Xep:JUnitAmbiguousTestClass:OFF -Xep:JUnitParameterMethodNotFound:OFF
      -Xep:ParametersButNotParameterized:OFF -Xep:RuleNotRun:OFF -Xep:TestParametersNotInitialized:OFF -Xep:TheoryButNoTheories:OFF
      -Xep:DirectInvocationOnMock:OFF -Xep:DoNotMock:OFF -Xep:DoNotMockAutoValue:OFF -Xep:MockIllegalThrows:OFF -Xep:MockNotUsedInProduction:OFF
      -Xep:MockitoUsage:OFF -Xep:StaticMockMember:OFF -Xep:ChainedAssertionLosesContext:OFF -Xep:ProtoTruthMixedDescriptors:OFF
      -Xep:ShouldHaveEvenArgs:OFF -Xep:TruthAssertExpected:OFF -Xep:TruthConstantAsserts:OFF -Xep:TruthGetOrDefault:OFF -Xep:TruthIncompatibleType:OFF
      -Xep:OutlineNone:OFF -Xep:PrivateSecurityContractProtoAccess:OFF -Xep:RxReturnValueIgnored:OFF -Xep:SwigMemoryLeak:OFF -Xep:LiteEnumValueOf:OFF
      -Xep:LiteProtoToString:OFF -Xep:ASTHelpersSuggestions:OFF -Xep:BugPatternNaming:OFF -Xep:InjectOnBugCheckers:OFF
      -Xep:MemoizeConstantVisitorStateLookups:OFF -Xep:MisformattedTestData:OFF -Xep:MissingRefasterAnnotation:OFF -Xep:MissingTestCall:OFF
      -Xep:PreferInstanceofOverGetKind:OFF -Xep:TreeToString:OFF -Xep:TypeEquals:OFF -Xep:UnnecessaryMethodInvocationMatcher:OFF
    </errorprone.unused>

    <!-- Tests that start nodes, kill processes or wait for time to pass have the tag "slow": -Pfull runs them too. -->
    <excludedGroups>slow</excludedGroups>
    <groups/>
    <histories.count>40</histories.count>
    <test.forks>3</test.forks>
    <test.jvm.args/>
    <!-- Tests print to target/surefire-reports. OutputOfFailures shows that for those that fail. -->
    <maven.test.redirectTestOutputToFile>true</maven.test.redirectTestOutputToFile>
  </properties>

  <dependencyManagement>
    <dependencies>
      <dependency>
        <groupId>software.amazon.awssdk</groupId>
        <artifactId>bom</artifactId>
        <version>${aws-sdk.version}</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
      <dependency>
        <groupId>io.netty</groupId>
        <artifactId>netty-bom</artifactId>
        <version>${netty.version}</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
      <dependency>
        <groupId>com.google.protobuf</groupId>
        <artifactId>protobuf-bom</artifactId>
        <version>${protobuf.version}</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
      <dependency>
        <groupId>io.grpc</groupId>
        <artifactId>grpc-bom</artifactId>
        <version>${grpc.version}</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
      <dependency>
        <groupId>io.micrometer</groupId>
        <artifactId>micrometer-bom</artifactId>
        <version>${micrometer.version}</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
      <dependency>
        <groupId>io.opentelemetry</groupId>
        <artifactId>opentelemetry-bom</artifactId>
        <version>${opentelemetry.version}</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>
      <dependency>
        <groupId>io.opentelemetry.proto</groupId>
        <artifactId>opentelemetry-proto</artifactId>
        <version>${opentelemetry-proto.version}</version>
      </dependency>
      <dependency>
        <groupId>org.junit</groupId>
        <artifactId>junit-bom</artifactId>
        <version>${junit.version}</version>
        <type>pom</type>
        <scope>import</scope>
      </dependency>

      <dependency>
        <groupId>dev.assetmanagerd</groupId>
        <artifactId>assetmanagerd-base</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>dev.assetmanagerd</groupId>
        <artifactId>assetmanagerd-proto</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>dev.assetmanagerd</groupId>
        <artifactId>assetmanagerd-raft-statemachine</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>dev.assetmanagerd</groupId>
        <artifactId>assetmanagerd-storage</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>dev.assetmanagerd</groupId>
        <artifactId>assetmanagerd-s3-server</artifactId>
        <version>${project.version}</version>
      </dependency>
      <dependency>
        <groupId>dev.assetmanagerd</groupId>
        <artifactId>assetmanagerd-api-server</artifactId>
        <version>${project.version}</version>
      </dependency>

      <dependency>
        <groupId>com.code-intelligence</groupId>
        <artifactId>jazzer</artifactId>
        <version>${jazzer.version}</version>
      </dependency>
      <dependency>
        <groupId>com.code-intelligence</groupId>
        <artifactId>jazzer-api</artifactId>
        <version>${jazzer.version}</version>
      </dependency>
      <dependency>
        <groupId>com.linecorp.armeria</groupId>
        <artifactId>armeria</artifactId>
        <version>${armeria.version}</version>
      </dependency>
      <dependency>
        <groupId>com.google.api.grpc</groupId>
        <artifactId>proto-google-common-protos</artifactId>
        <version>${common-protos.version}</version>
      </dependency>
      <dependency>
        <groupId>com.google.code.gson</groupId>
        <artifactId>gson</artifactId>
        <version>${gson.version}</version>
      </dependency>
      <dependency>
        <groupId>org.apache.commons</groupId>
        <artifactId>commons-compress</artifactId>
        <version>${commons-compress.version}</version>
      </dependency>
      <dependency>
        <groupId>org.tukaani</groupId>
        <artifactId>xz</artifactId>
        <version>${xz.version}</version>
      </dependency>
      <dependency>
        <groupId>com.github.luben</groupId>
        <artifactId>zstd-jni</artifactId>
        <version>${zstd.version}</version>
      </dependency>
      <dependency> <!-- two libraries ask for different ones -->
        <groupId>org.apache.commons</groupId>
        <artifactId>commons-lang3</artifactId>
        <version>${commons-lang3.version}</version>
      </dependency>
      <dependency>
        <groupId>io.spiffe</groupId>
        <artifactId>java-spiffe-core</artifactId>
        <version>${java-spiffe.version}</version>
        <exclusions>
          <exclusion> <!-- for JWTs alone -->
            <groupId>com.nimbusds</groupId>
            <artifactId>nimbus-jose-jwt</artifactId>
          </exclusion>
          <exclusion> <!-- for its own transport alone -->
            <groupId>commons-validator</groupId>
            <artifactId>commons-validator</artifactId>
          </exclusion>
        </exclusions>
      </dependency>
      <dependency>
        <groupId>org.bouncycastle</groupId>
        <artifactId>bcprov-jdk18on</artifactId>
        <version>${bouncycastle.version}</version>
      </dependency>
      <dependency>
        <groupId>org.bouncycastle</groupId>
        <artifactId>bcpkix-jdk18on</artifactId>
        <version>${bouncycastle.version}</version>
      </dependency>
      <dependency>
        <groupId>org.bouncycastle</groupId>
        <artifactId>bcutil-jdk18on</artifactId>
        <version>${bouncycastle.version}</version>
      </dependency>
      <dependency>
        <groupId>dev.sigstore</groupId>
        <artifactId>sigstore-java</artifactId>
        <version>${sigstore-java.version}</version>
        <exclusions>
          <exclusion> <!-- these four are for signing and for the network alone -->
            <groupId>com.google.http-client</groupId>
            <artifactId>*</artifactId>
          </exclusion>
          <exclusion>
            <groupId>com.google.oauth-client</groupId>
            <artifactId>*</artifactId>
          </exclusion>
          <exclusion>
            <groupId>io.grpc</groupId>
            <artifactId>*</artifactId>
          </exclusion>
          <exclusion>
            <groupId>commons-codec</groupId>
            <artifactId>commons-codec</artifactId>
          </exclusion>
        </exclusions>
      </dependency>
      <dependency>
        <groupId>com.google.http-client</groupId>
        <artifactId>google-http-client</artifactId>
        <version>${google-http-client.version}</version>
        <exclusions>
          <exclusion>
            <groupId>*</groupId>
            <artifactId>*</artifactId>
          </exclusion>
        </exclusions>
      </dependency>
      <dependency>
        <groupId>com.google.guava</groupId>
        <artifactId>guava</artifactId>
        <version>${guava.version}</version>
      </dependency>
      <dependency>
        <groupId>org.apache.httpcomponents.client5</groupId>
        <artifactId>httpclient5</artifactId>
        <version>${httpclient.version}</version>
      </dependency>
      <dependency>
        <groupId>org.apache.ratis</groupId>
        <artifactId>ratis-server</artifactId>
        <version>${ratis.version}</version>
      </dependency>
      <dependency>
        <groupId>org.apache.ratis</groupId>
        <artifactId>ratis-grpc</artifactId>
        <version>${ratis.version}</version>
      </dependency>
      <dependency>
        <groupId>org.apache.ratis</groupId>
        <artifactId>ratis-client</artifactId>
        <version>${ratis.version}</version>
      </dependency>
      <dependency>
        <groupId>org.apache.ratis</groupId>
        <artifactId>ratis-metrics-default</artifactId>
        <version>${ratis.version}</version>
      </dependency>
      <dependency>
        <groupId>org.apache.ratis</groupId>
        <artifactId>ratis-thirdparty-misc</artifactId>
        <version>${ratis-thirdparty.version}</version>
      </dependency>
      <dependency>
        <groupId>org.xerial</groupId>
        <artifactId>sqlite-jdbc</artifactId>
        <version>${sqlite-jdbc.version}</version>
      </dependency>
      <dependency>
        <groupId>net.java.dev.jna</groupId>
        <artifactId>jna</artifactId>
        <version>${jna.version}</version>
      </dependency>
      <dependency>
        <groupId>org.yaml</groupId>
        <artifactId>snakeyaml</artifactId>
        <version>${snakeyaml.version}</version>
      </dependency>
      <dependency>
        <groupId>info.picocli</groupId>
        <artifactId>picocli</artifactId>
        <version>${picocli.version}</version>
      </dependency>
      <dependency>
        <groupId>org.slf4j</groupId>
        <artifactId>slf4j-api</artifactId>
        <version>${slf4j.version}</version>
      </dependency>
      <dependency>
        <groupId>org.slf4j</groupId>
        <artifactId>jul-to-slf4j</artifactId>
        <version>${slf4j.version}</version>
      </dependency>
      <dependency>
        <groupId>ch.qos.logback</groupId>
        <artifactId>logback-classic</artifactId>
        <version>${logback.version}</version>
      </dependency>
      <dependency>
        <groupId>org.jspecify</groupId>
        <artifactId>jspecify</artifactId>
        <version>${jspecify.version}</version>
      </dependency>
      <dependency>
        <groupId>com.google.errorprone</groupId>
        <artifactId>error_prone_annotations</artifactId>
        <version>${errorprone.version}</version>
      </dependency>
      <dependency>
        <groupId>org.hdrhistogram</groupId>
        <artifactId>HdrHistogram</artifactId>
        <version>${hdrhistogram.version}</version>
      </dependency>
      <dependency>
        <groupId>org.assertj</groupId>
        <artifactId>assertj-core</artifactId>
        <version>${assertj.version}</version>
      </dependency>
      <dependency>
        <groupId>org.awaitility</groupId>
        <artifactId>awaitility</artifactId>
        <version>${awaitility.version}</version>
      </dependency>
      <dependency>
        <groupId>com.adobe.testing</groupId>
        <artifactId>s3mock</artifactId>
        <version>${s3mock.version}</version>
      </dependency>
      <dependency>
        <groupId>com.tngtech.archunit</groupId>
        <artifactId>archunit</artifactId>
        <version>${archunit.version}</version>
      </dependency>
    </dependencies>
  </dependencyManagement>

  <dependencies>
    <dependency>
      <groupId>org.junit.jupiter</groupId>
      <artifactId>junit-jupiter</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.assertj</groupId>
      <artifactId>assertj-core</artifactId>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>org.awaitility</groupId>
      <artifactId>awaitility</artifactId>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <pluginManagement>
      <plugins>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-antrun-plugin</artifactId>
          <version>${maven-antrun-plugin.version}</version>
        </plugin>
        <plugin>
          <!-- Reads build.version, in the modules that have deploy/package/version write it. -->
          <groupId>org.codehaus.mojo</groupId>
          <artifactId>properties-maven-plugin</artifactId>
          <version>${properties-maven-plugin.version}</version>
          <executions>
            <execution>
              <id>build-version</id>
              <phase>generate-resources</phase>
              <goals>
                <goal>read-project-properties</goal>
              </goals>
              <configuration>
                <files>
                  <file>${project.build.directory}/version.properties</file>
                </files>
              </configuration>
            </execution>
          </executions>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-artifact-plugin</artifactId>
          <version>${maven-artifact-plugin.version}</version>
        </plugin>
        <plugin>
          <groupId>org.cyclonedx</groupId>
          <artifactId>cyclonedx-maven-plugin</artifactId>
          <version>${cyclonedx-maven-plugin.version}</version>
        </plugin>
        <plugin>
          <groupId>org.codehaus.mojo</groupId>
          <artifactId>license-maven-plugin</artifactId>
          <version>${license-maven-plugin.version}</version>
        </plugin>
        <plugin>
          <groupId>org.codehaus.mojo</groupId>
          <artifactId>exec-maven-plugin</artifactId>
          <version>${exec-maven-plugin.version}</version>
        </plugin>
        <plugin>
          <groupId>org.vafer</groupId>
          <artifactId>jdeb</artifactId>
          <version>${jdeb.version}</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-assembly-plugin</artifactId>
          <version>${maven-assembly-plugin.version}</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-clean-plugin</artifactId>
          <version>${maven-clean-plugin.version}</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-dependency-plugin</artifactId>
          <version>${maven-dependency-plugin.version}</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-deploy-plugin</artifactId>
          <version>${maven-deploy-plugin.version}</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-install-plugin</artifactId>
          <version>${maven-install-plugin.version}</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-resources-plugin</artifactId>
          <version>${maven-resources-plugin.version}</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-site-plugin</artifactId>
          <version>${maven-site-plugin.version}</version>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-jar-plugin</artifactId>
          <version>${maven-jar-plugin.version}</version>
        </plugin>
        <plugin>
          <groupId>io.github.ascopes</groupId>
          <artifactId>protobuf-maven-plugin</artifactId>
          <version>${protobuf-maven-plugin.version}</version>
          <configuration>
            <protocVersion>${protobuf.version}</protocVersion>
            <binaryMavenPlugins>
              <binaryMavenPlugin>
                <groupId>io.grpc</groupId>
                <artifactId>protoc-gen-grpc-java</artifactId>
                <version>${protoc-gen-grpc-java.version}</version>
                <options>@generated=omit</options>
              </binaryMavenPlugin>
            </binaryMavenPlugins>
          </configuration>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-compiler-plugin</artifactId>
          <version>${maven-compiler-plugin.version}</version>
          <configuration>
            <showWarnings>true</showWarnings>
            <parameters>true</parameters>
            <proc>none</proc>
          </configuration>
        </plugin>
        <plugin>
          <groupId>org.apache.maven.plugins</groupId>
          <artifactId>maven-surefire-plugin</artifactId>
          <version>${maven-surefire-plugin.version}</version>
          <configuration>
            <groups>${groups}</groups>
            <excludedGroups>${excludedGroups}</excludedGroups>
            <trimStackTrace>false</trimStackTrace>
            <forkCount>${test.forks}</forkCount>
            <argLine>-Xmx1g "@${maven.multiModuleProjectDirectory}/storage/s3-server/src/main/resources/test-jvm.options" ${test.jvm.args}</argLine>
            <!-- By default a test JVM ends itself when Maven is silent for 30 s, which also happens on machines that stand still. -->
            <enableProcessChecker>native</enableProcessChecker>
            <properties>
              <!-- A test that waits for a socket or a lock cannot be interrupted: only from a thread beside it does it have a limit. -->
              <configurationParameters>
                junit.jupiter.execution.timeout.default=20 m
                junit.jupiter.execution.timeout.thread.mode.default=SEPARATE_THREAD
                junit.jupiter.extensions.autodetection.enabled=true
                junit.jupiter.extensions.autodetection.include=dev.assetmanagerd.*
              </configurationParameters>
            </properties>
          </configuration>
        </plugin>
        <plugin>
          <groupId>com.diffplug.spotless</groupId>
          <artifactId>spotless-maven-plugin</artifactId>
          <version>${spotless.version}</version>
          <configuration>
            <java>
              <includes>
                <include>src/*/java/**/*.java</include>
              </includes>
              <googleJavaFormat>
                <version>${google-java-format.version}</version>
              </googleJavaFormat>
              <removeUnusedImports/>
            </java>
          </configuration>
        </plugin>
      </plugins>
    </pluginManagement>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-enforcer-plugin</artifactId>
        <version>${maven-enforcer-plugin.version}</version>
        <executions>
          <execution>
            <id>enforce</id>
            <goals>
              <goal>enforce</goal>
            </goals>
            <configuration>
              <rules>
                <requireMavenVersion>
                  <version>[3.8.7,)</version>
                </requireMavenVersion>
                <requireJavaVersion>
                  <version>[17,)</version>
                </requireJavaVersion>
                <dependencyConvergence/>
                <banDuplicatePomDependencyVersions/>
                <bannedDependencies>
                  <excludes>
                    <exclude>commons-logging:*</exclude>
                    <exclude>log4j:*</exclude>
                    <exclude>org.slf4j:slf4j-simple</exclude>
                    <exclude>junit:junit</exclude>
                  </excludes>
                </bannedDependencies>
              </rules>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>

  <profiles>
    <profile>
      <!-- All tests, the packages, the licences and the bill of materials. -->
      <id>full</id>
      <modules>
        <module>deploy/package</module>
      </modules>
      <properties>
        <excludedGroups/>
        <histories.count>1000</histories.count>
        <test.forks>4</test.forks> <!-- slow tests wait more than they compute -->
      </properties>
    </profile>
    <profile>
      <!-- The formatter's check, compiler warnings, Error Prone and NullAway. The formatter runs on JDKs 17 to 21. -->
      <id>lint</id>
      <build>
        <pluginManagement>
          <plugins>
            <plugin>
              <artifactId>maven-compiler-plugin</artifactId>
              <configuration>
                <compilerArgs>
                  <arg>-Xlint:all,-processing,-classfile,-serial</arg>
                  <arg>-Werror</arg>
                  <arg>-XDcompilePolicy=simple</arg>
                  <arg>--should-stop=ifError=FLOW</arg>
                  <arg>-Xplugin:ErrorProne -XepDisableWarningsInGeneratedCode -XepExcludedPaths:.*/target/generated.*/.* ${errorprone.unused} -Xep:NullAway:ERROR -XepOpt:NullAway:OnlyNullMarked=true</arg>
                </compilerArgs>
                <annotationProcessorPaths>
                  <path>
                    <groupId>com.google.errorprone</groupId>
                    <artifactId>error_prone_core</artifactId>
                    <version>${errorprone.version}</version>
                  </path>
                  <path>
                    <groupId>com.uber.nullaway</groupId>
                    <artifactId>nullaway</artifactId>
                    <version>${nullaway.version}</version>
                  </path>
                </annotationProcessorPaths>
              </configuration>
              <executions>
                <execution>
                  <!-- Tests pass null on purpose, and fail by themselves where it is wrong. -->
                  <id>default-testCompile</id>
                  <configuration>
                    <compilerArgs combine.self="override">
                      <arg>-Xlint:all,-processing,-classfile,-serial</arg>
                      <arg>-Werror</arg>
                      <arg>-XDcompilePolicy=simple</arg>
                      <arg>--should-stop=ifError=FLOW</arg>
                      <arg>-Xplugin:ErrorProne -XepDisableWarningsInGeneratedCode -XepExcludedPaths:.*/target/generated.*/.* ${errorprone.unused} -Xep:NullAway:OFF</arg>
                    </compilerArgs>
                  </configuration>
                </execution>
              </executions>
            </plugin>
          </plugins>
        </pluginManagement>
        <plugins>
          <plugin>
            <groupId>com.diffplug.spotless</groupId>
            <artifactId>spotless-maven-plugin</artifactId>
            <executions>
              <execution>
                <id>format-check</id>
                <phase>process-sources</phase>
                <goals>
                  <goal>check</goal>
                </goals>
              </execution>
            </executions>
          </plugin>
        </plugins>
      </build>
    </profile>
    <profile>
      <id>jdk-with-native-access-warnings</id>
      <activation>
        <jdk>[24,)</jdk>
      </activation>
      <properties>
        <test.jvm.args>--enable-native-access=ALL-UNNAMED --sun-misc-unsafe-memory-access=allow</test.jvm.args>
      </properties>
    </profile>
  </profiles>
</project>
