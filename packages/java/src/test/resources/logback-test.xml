<!-- Boot 3's spring-kafka-test brings Logback, which would print every debug message of Kafka's clients. -->
<configuration>
  <root level="OFF"/>
</configuration>
