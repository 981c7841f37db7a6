<!-- The jars of a real Apache Kafka node, taken from Maven Central: see fetch.sh. -->
<project xmlns="http://maven.apache.org/POM/4.0.0"><modelVersion>4.0.0</modelVersion>
 <groupId>dev.highwater.hack</groupId><artifactId>kafka-peer</artifactId><version>1</version><packaging>pom</packaging>
 <properties>
  <kafka.version>4.1.2</kafka.version>
  <!-- The newest release of Kafka 4, with which kafka-diff and kafka-data compare. -->
  <oracle.version>4.4.0</oracle.version>
  <log4j.version>2.25.2</log4j.version>
 </properties>
 <dependencyManagement><dependencies>
  <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId><version>2.0.17</version></dependency>
 </dependencies></dependencyManagement>
 <dependencies>
  <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka_2.13</artifactId><version>${kafka.version}</version></dependency>
  <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-tools</artifactId><version>${kafka.version}</version></dependency>
  <!-- Remote storage plugins that store nothing, for kafka-diff. The test jar of 4.4 no longer has them. -->
  <dependency><groupId>org.apache.kafka</groupId><artifactId>kafka-storage-api</artifactId><version>4.1.2</version><classifier>test</classifier>
   <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions></dependency>
  <!-- Kafka's POMs leave the logging backend out, but the broker touches log4j2 classes. -->
  <dependency><groupId>org.apache.logging.log4j</groupId><artifactId>log4j-api</artifactId><version>${log4j.version}</version></dependency>
  <dependency><groupId>org.apache.logging.log4j</groupId><artifactId>log4j-core</artifactId><version>${log4j.version}</version></dependency>
  <dependency><groupId>org.apache.logging.log4j</groupId><artifactId>log4j-slf4j2-impl</artifactId><version>${log4j.version}</version></dependency>
 </dependencies>
</project>
