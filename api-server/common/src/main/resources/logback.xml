<configuration>
  <!-- Says nothing itself: standard error belongs to the program. -->
  <statusListener class="ch.qos.logback.core.status.NopStatusListener"/>
  <conversionRule conversionWord="call" class="dev.assetmanagerd.process.CallIds"/>
  <appender name="STDERR" class="ch.qos.logback.core.ConsoleAppender">
    <target>System.err</target>
    <encoder>
      <charset>UTF-8</charset>
      <pattern>%d{yyyy-MM-dd'T'HH:mm:ss.SSSXXX, UTC} %-5level %logger{0} - %msg%call%n</pattern>
    </encoder>
  </appender>
  <!-- A word, and names with values. -->
  <appender name="PAIRS" class="ch.qos.logback.core.ConsoleAppender">
    <target>System.err</target>
    <encoder>
      <charset>UTF-8</charset>
      <pattern>%d{yyyy-MM-dd'T'HH:mm:ss.SSSXXX, UTC} %-5level %logger{0} - %msg %kvp{DOUBLE}%call%n</pattern>
    </encoder>
  </appender>
  <!-- Who changed what, and who was refused. Whatever the level. -->
  <logger name="audit" level="INFO" additivity="false">
    <appender-ref ref="PAIRS"/>
  </logger>
  <!-- Single calls. -->
  <logger name="requests" additivity="false">
    <appender-ref ref="PAIRS"/>
  </logger>
  <!-- gRPC asks for an option of TCP at the Unix socket of the SPIFFE agent too, to no effect. -->
  <logger name="io.netty.bootstrap.Bootstrap" level="ERROR"/>
  <!-- On a host with only loopback, Netty names its connections at random, which is as good. -->
  <logger name="io.netty.util.internal.MacAddressUtil" level="ERROR"/>
  <logger name="org.apache.ratis.thirdparty.io.netty.util.internal.MacAddressUtil" level="ERROR"/>
  <!-- A command says what went wrong in its own words. A server replaces both levels by the configured one. -->
  <logger name="dev.assetmanagerd" level="WARN"/>
  <root level="OFF">
    <appender-ref ref="STDERR"/>
  </root>
</configuration>
