<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>

  <groupId>ringpull</groupId>
  <artifactId>ringpull</artifactId>
  <version>0.10.0</version>
  <packaging>pom</packaging>
  <name>Ringpull</name>

  <modules>
    <module>proto</module>
    <module>native</module>
    <module>daemon</module>
    <module>bench</module>
  </modules>

  <properties>
    <maven.compiler.release>25</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
    <project.build.outputTimestamp>2026-01-01T00:00:00Z</project.build.outputTimestamp>
    <!-- Only the daemon module has tests, so -Dtest matches nothing in the others. -->
    <surefire.failIfNoSpecifiedTests>false</surefire.failIfNoSpecifiedTests>

    <!-- Natives lag behind their jars in Maven Central: these five were seen to resolve and to work together. -->
    <grpc.version>1.85.0</grpc.version>
    <grpc.codegen.version>1.83.1</grpc.codegen.version>
    <protobuf.version>4.36.2</protobuf.version>
    <!-- 4.2.21 corrupts the C heap when an io_uring event loop shuts down. LeaksTest then aborts. -->
    <netty.version>4.2.20.Final</netty.version>
    <tcnative.version>2.0.85.Final</tcnative.version>

    <rocksdb.version>11.8.1</rocksdb.version>
    <jnr.version>2.3.3</jnr.version>
    <jffi.version>1.4.3</jffi.version>
    <disni.version>2.1</disni.version>
    <micrometer.version>1.17.2</micrometer.version>
    <picocli.version>4.7.7</picocli.version>
    <jackson.version>2.22.4</jackson.version>
    <tomlj.version>2.2.0</tomlj.version>
    <snakeyaml.version>3.2</snakeyaml.version>
    <httpclient.version>5.6.5</httpclient.version>
    <aws.version>2.59.7</aws.version>
    <zstd.version>1.5.7-23</zstd.version>
    <accp.version>2.5.0</accp.version>
    <bouncycastle.version>1.87</bouncycastle.version>
    <sigstore.version>2.0.0</sigstore.version>
    <canonical.json.version>1.1</canonical.json.version>
    <google.http.version>2.2.0</google.http.version>
    <google.auth.version>1.58.0</google.auth.version>
    <google.api.version>2.74.0</google.api.version>
    <opencensus.version>0.31.1</opencensus.version>
    <immutables.version>2.10.1</immutables.version>
    <slf4j.version>2.0.20</slf4j.version>
    <jspecify.version>1.0.1</jspecify.version>
    <guava.version>33.6.0-jre</guava.version>

    <errorprone.version>2.52.0</errorprone.version>
    <nullaway.version>0.14.3</nullaway.version>
    <palantir.format.version>2.103.0</palantir.format.version>
    <junit.version>5.14.4</junit.version>
    <assertj.version>3.27.7</assertj.version>
    <jmh.version>1.37</jmh.version>
  </properties>

  <dependencyManagement>
    <dependencies>
      <dependency><groupId>io.grpc</groupId><artifactId>grpc-bom</artifactId><version>${grpc.version}</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>com.google.protobuf</groupId><artifactId>protobuf-bom</artifactId><version>${protobuf.version}</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>io.netty</groupId><artifactId>netty-bom</artifactId><version>${netty.version}</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>com.fasterxml.jackson</groupId><artifactId>jackson-bom</artifactId><version>${jackson.version}</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>org.junit</groupId><artifactId>junit-bom</artifactId><version>${junit.version}</version><type>pom</type><scope>import</scope></dependency>
      <dependency><groupId>com.google.guava</groupId><artifactId>guava</artifactId><version>${guava.version}</version></dependency>
      <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId><version>${slf4j.version}</version></dependency>
      <dependency><groupId>org.jspecify</groupId><artifactId>jspecify</artifactId><version>${jspecify.version}</version></dependency>
      <dependency><groupId>com.google.errorprone</groupId><artifactId>error_prone_annotations</artifactId><version>${errorprone.version}</version></dependency>
    </dependencies>
  </dependencyManagement>

  <build>
    <pluginManagement>
      <plugins>
        <plugin><artifactId>maven-resources-plugin</artifactId><version>3.3.1</version></plugin>
        <plugin><artifactId>maven-jar-plugin</artifactId><version>3.4.2</version></plugin>
        <plugin><artifactId>maven-dependency-plugin</artifactId><version>3.8.1</version></plugin>
        <plugin><artifactId>maven-clean-plugin</artifactId><version>3.4.1</version></plugin>
        <plugin><artifactId>maven-install-plugin</artifactId><version>3.1.4</version></plugin>
        <plugin><artifactId>maven-deploy-plugin</artifactId><version>3.1.4</version></plugin>
        <plugin><groupId>org.codehaus.mojo</groupId><artifactId>exec-maven-plugin</artifactId><version>3.6.2</version></plugin>
        <plugin><artifactId>maven-surefire-plugin</artifactId><version>3.5.4</version></plugin>
        <plugin>
          <artifactId>maven-compiler-plugin</artifactId>
          <version>3.14.1</version>
        </plugin>
      </plugins>
    </pluginManagement>
    <plugins>
      <plugin>
        <artifactId>maven-enforcer-plugin</artifactId>
        <version>3.6.2</version>
        <executions>
          <execution>
            <id>maven</id>
            <goals><goal>enforce</goal></goals>
            <configuration>
              <rules>
                <requireMavenVersion><version>[3.8.7,)</version></requireMavenVersion>
                <bannedDependencies>
                  <excludes>
                    <exclude>io.grpc:grpc-netty-shaded</exclude>
                    <exclude>log4j:log4j</exclude>
                  </excludes>
                </bannedDependencies>
              </rules>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <!-- Maven itself may run on an older Java: the compiler and the tests run on the newest installed JDK from 25 on. -->
        <artifactId>maven-toolchains-plugin</artifactId>
        <version>3.2.0</version>
        <executions>
          <execution>
            <id>jdk-25-or-newer</id>
            <phase>validate</phase>
            <goals><goal>select-jdk-toolchain</goal></goals>
            <configuration><version>[25,)</version></configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
