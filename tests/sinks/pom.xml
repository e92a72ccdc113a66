<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>rill</groupId>
  <artifactId>sinks-tests</artifactId>
  <version>1</version>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>kafka_2.13</artifactId>
      <!-- Kafka 4 refuses the SCRAM of Debian 12's librdkafka. -->
      <version>3.9.1</version>
    </dependency>
  </dependencies>
</project>
