<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>ringpull</groupId><artifactId>ringpull</artifactId><version>0.4.0</version></parent>
  <artifactId>ringpull-bench</artifactId>
  <name>Ringpull benchmarks</name>

  <dependencies>
    <dependency><groupId>ringpull</groupId><artifactId>ringpull-daemon</artifactId><version>${project.version}</version></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <!-- The simulators and the soak are those that the daemon's tests use. -->
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>build-helper-maven-plugin</artifactId>
        <version>3.6.1</version>
        <executions>
          <execution>
            <id>simulator</id>
            <phase>generate-sources</phase>
            <goals><goal>add-source</goal></goals>
            <configuration><sources><source>${project.basedir}/../src/test/java</source></sources></configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <artifactId>maven-compiler-plugin</artifactId>
        <configuration>
          <includes>
            <include>ringpull/bench/**</include>
            <include>ringpull/cluster/swarm/sim/**</include>
            <include>ringpull/sim/**</include>
            <include>ringpull/store/sim/**</include>
            <include>ringpull/cluster/ring/wire/MessageSize.java</include>
            <include>ringpull/e2e/Soak*.java</include>
            <include>ringpull/inprocess/ComparingClient.java</include>
            <include>ringpull/inprocess/KnownBlob.java</include>
            <include>ringpull/inprocess/Valve.java</include>
            <include>ringpull/inprocess/BlobRegistry.java</include>
            <include>ringpull/e2e/CriClient.java</include>
            <include>ringpull/e2e/Podman.java</include>
            <include>ringpull/e2e/RegistriesConf.java</include>
            <include>ringpull/e2e/Skopeo.java</include>
            <include>ringpull/e2e/ScriptedMember.java</include>
            <include>ringpull/cli/TestKubelet.java</include>
            <include>ringpull/core/config/TestConfig.java</include>
            <include>ringpull/core/tls/TestCertificates.java</include>
            <include>ringpull/fetch/TestFetchers.java</include>
            <include>ringpull/fetch/TestSwarmClient.java</include>
            <include>ringpull/transport/Relay.java</include>
          </includes>
          <excludes>
            <exclude>ringpull/sim/*Test.java</exclude>
            <exclude>ringpull/store/sim/*Test.java</exclude>
            <exclude>ringpull/e2e/*Test.java</exclude>
          </excludes>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
