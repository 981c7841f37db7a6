<!-- The jars of the Spring application. Spring Kafka selects its own version of Kafka's client. -->
<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>
 <groupId>dev.highwater.test</groupId><artifactId>compat-spring</artifactId><version>1</version><packaging>pom</packaging>
 <dependencies>
  <dependency><groupId>org.springframework.kafka</groupId><artifactId>spring-kafka</artifactId><version>4.2.0</version></dependency>
 </dependencies>
</project>
