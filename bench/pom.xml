<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>ringpull</groupId><artifactId>ringpull</artifactId><version>0.10.0</version></parent>
  <artifactId>ringpull-bench</artifactId>
  <name>Ringpull benchmarks</name>

  <dependencies>
    <dependency><groupId>ringpull</groupId><artifactId>ringpull-daemon</artifactId><version>${project.version}</version></dependency>
    <!-- The simulators, the soak and some clients are those of the tests. They must work without JUnit and AssertJ. -->
    <dependency><groupId>ringpull</groupId><artifactId>ringpull-daemon</artifactId><version>${project.version}</version><type>test-jar</type></dependency>
  </dependencies>
</project>
