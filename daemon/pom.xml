<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance" xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent><groupId>ringpull</groupId><artifactId>ringpull</artifactId><version>0.10.0</version></parent>
  <artifactId>ringpull-daemon</artifactId>
  <name>Ringpull daemon and command line</name>

  <dependencies>
    <dependency><groupId>ringpull</groupId><artifactId>ringpull-proto</artifactId><version>${project.version}</version></dependency>
    <dependency><groupId>ringpull</groupId><artifactId>ringpull-native</artifactId><version>${project.version}</version><type>pom</type><scope>provided</scope></dependency>

    <dependency><groupId>io.grpc</groupId><artifactId>grpc-netty</artifactId></dependency>
    <dependency><groupId>io.grpc</groupId><artifactId>grpc-stub</artifactId></dependency>
    <dependency><groupId>io.grpc</groupId><artifactId>grpc-util</artifactId></dependency>
    <dependency><groupId>io.grpc</groupId><artifactId>grpc-protobuf</artifactId></dependency>
    <dependency><groupId>com.google.protobuf</groupId><artifactId>protobuf-java</artifactId></dependency>

    <dependency><groupId>io.netty</groupId><artifactId>netty-codec-http</artifactId></dependency>
    <dependency><groupId>io.netty</groupId><artifactId>netty-handler</artifactId></dependency>
    <dependency><groupId>io.netty</groupId><artifactId>netty-transport-classes-epoll</artifactId></dependency>
    <dependency><groupId>io.netty</groupId><artifactId>netty-transport-classes-io_uring</artifactId></dependency>
    <dependency><groupId>io.netty</groupId><artifactId>netty-transport-native-epoll</artifactId><classifier>linux-x86_64</classifier></dependency>
    <dependency><groupId>io.netty</groupId><artifactId>netty-transport-native-epoll</artifactId><classifier>linux-aarch_64</classifier></dependency>
    <dependency><groupId>io.netty</groupId><artifactId>netty-transport-native-epoll</artifactId><classifier>linux-riscv64</classifier></dependency>
    <dependency><groupId>io.netty</groupId><artifactId>netty-transport-native-io_uring</artifactId><classifier>linux-x86_64</classifier></dependency>
    <dependency><groupId>io.netty</groupId><artifactId>netty-transport-native-io_uring</artifactId><classifier>linux-aarch_64</classifier></dependency>
    <dependency><groupId>io.netty</groupId><artifactId>netty-transport-native-io_uring</artifactId><classifier>linux-riscv64</classifier></dependency>
    <dependency><groupId>io.netty</groupId><artifactId>netty-tcnative-classes</artifactId><version>${tcnative.version}</version></dependency>
    <dependency><groupId>io.netty</groupId><artifactId>netty-tcnative-boringssl-static</artifactId><version>${tcnative.version}</version><classifier>linux-x86_64</classifier></dependency>
    <dependency><groupId>io.netty</groupId><artifactId>netty-tcnative-boringssl-static</artifactId><version>${tcnative.version}</version><classifier>linux-aarch_64</classifier></dependency>

    <dependency><groupId>org.rocksdb</groupId><artifactId>rocksdbjni</artifactId><version>${rocksdb.version}</version></dependency>
    <dependency><groupId>com.github.jnr</groupId><artifactId>jnr-ffi</artifactId><version>${jnr.version}</version></dependency>
    <dependency><groupId>com.github.jnr</groupId><artifactId>jffi</artifactId><version>${jffi.version}</version></dependency>
    <dependency><groupId>com.github.jnr</groupId><artifactId>jffi</artifactId><version>${jffi.version}</version><classifier>native</classifier></dependency>

    <!-- Its verbs and connection classes; the library under them is ours (native/disni). -->
    <dependency>
      <groupId>com.ibm.disni</groupId><artifactId>disni</artifactId><version>${disni.version}</version>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>

    <dependency><groupId>org.apache.httpcomponents.client5</groupId><artifactId>httpclient5</artifactId><version>${httpclient.version}</version></dependency>
    <!-- For certificates that we make, and for keys that are not PKCS#8; the daemon loads none of it otherwise. -->
    <dependency><groupId>org.bouncycastle</groupId><artifactId>bcpkix-jdk18on</artifactId><version>${bouncycastle.version}</version></dependency>
    <!-- For keyless signatures, with the three libraries that its verifier needs. Loaded only if a policy has a trusted_root. -->
    <dependency>
      <groupId>dev.sigstore</groupId><artifactId>sigstore-java</artifactId><version>${sigstore.version}</version>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <dependency>
      <groupId>com.google.protobuf</groupId><artifactId>protobuf-java-util</artifactId><scope>runtime</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <dependency>
      <groupId>io.github.erdtman</groupId><artifactId>java-json-canonicalization</artifactId><version>${canonical.json.version}</version><scope>runtime</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <dependency>
      <groupId>com.google.http-client</groupId><artifactId>google-http-client</artifactId><version>${google.http.version}</version>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <!-- The compiler warns without the annotations of sigstore-java's classes. -->
    <dependency>
      <groupId>org.immutables</groupId><artifactId>value-annotations</artifactId><version>${immutables.version}</version><scope>provided</scope>
    </dependency>
    <!-- The classes are the same for all processors; the native code of each is unpacked below. -->
    <dependency><groupId>software.amazon.cryptools</groupId><artifactId>AmazonCorrettoCryptoProvider</artifactId><version>${accp.version}</version><classifier>linux-x86_64</classifier></dependency>
    <dependency><groupId>com.fasterxml.jackson.core</groupId><artifactId>jackson-databind</artifactId></dependency>
    <!-- For s3:// (sts: the credentials of roles and of Pods), and for archives in artifacts. -->
    <dependency>
      <groupId>software.amazon.awssdk</groupId><artifactId>s3</artifactId><version>${aws.version}</version>
      <exclusions>
        <exclusion><groupId>*</groupId><artifactId>apache5-client</artifactId></exclusion>
        <exclusion><groupId>*</groupId><artifactId>netty-nio-client</artifactId></exclusion>
      </exclusions>
    </dependency>
    <dependency>
      <groupId>software.amazon.awssdk</groupId><artifactId>sts</artifactId><version>${aws.version}</version>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <!-- For gs://: Google's credentials, with the libraries that they need. -->
    <dependency>
      <groupId>com.google.auth</groupId><artifactId>google-auth-library-oauth2-http</artifactId><version>${google.auth.version}</version>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <dependency>
      <groupId>com.google.auth</groupId><artifactId>google-auth-library-credentials</artifactId><version>${google.auth.version}</version>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <dependency>
      <groupId>com.google.api</groupId><artifactId>api-common</artifactId><version>${google.api.version}</version>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <dependency>
      <groupId>com.google.http-client</groupId><artifactId>google-http-client-gson</artifactId><version>${google.http.version}</version><scope>runtime</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <dependency>
      <groupId>io.opencensus</groupId><artifactId>opencensus-api</artifactId><version>${opencensus.version}</version><scope>runtime</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <dependency>
      <groupId>io.opencensus</groupId><artifactId>opencensus-contrib-http-util</artifactId><version>${opencensus.version}</version><scope>runtime</scope>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <dependency><groupId>com.github.luben</groupId><artifactId>zstd-jni</artifactId><version>${zstd.version}</version></dependency>

    <dependency><groupId>com.google.guava</groupId><artifactId>guava</artifactId></dependency>
    <dependency><groupId>org.tomlj</groupId><artifactId>tomlj</artifactId><version>${tomlj.version}</version></dependency>
    <!-- For podman's registries.d. -->
    <dependency><groupId>org.snakeyaml</groupId><artifactId>snakeyaml-engine</artifactId><version>${snakeyaml.version}</version></dependency>
    <dependency><groupId>info.picocli</groupId><artifactId>picocli</artifactId><version>${picocli.version}</version></dependency>
    <dependency><groupId>io.micrometer</groupId><artifactId>micrometer-core</artifactId><version>${micrometer.version}</version></dependency>
    <dependency><groupId>io.micrometer</groupId><artifactId>micrometer-registry-prometheus</artifactId><version>${micrometer.version}</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-api</artifactId></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>jul-to-slf4j</artifactId><version>${slf4j.version}</version></dependency>
    <dependency><groupId>org.slf4j</groupId><artifactId>slf4j-simple</artifactId><version>${slf4j.version}</version></dependency>
    <dependency><groupId>org.jspecify</groupId><artifactId>jspecify</artifactId></dependency>
    <dependency><groupId>com.google.errorprone</groupId><artifactId>error_prone_annotations</artifactId></dependency>

    <dependency><groupId>org.junit.jupiter</groupId><artifactId>junit-jupiter</artifactId><scope>test</scope></dependency>
    <!-- Runs tests again inside a guest whose kernel has RDMA. -->
    <dependency><groupId>org.junit.platform</groupId><artifactId>junit-platform-launcher</artifactId><scope>test</scope></dependency>
    <dependency><groupId>org.assertj</groupId><artifactId>assertj-core</artifactId><version>${assertj.version}</version><scope>test</scope></dependency>
    <dependency><groupId>com.palantir.javaformat</groupId><artifactId>palantir-java-format</artifactId><version>${palantir.format.version}</version><scope>test</scope></dependency>
  </dependencies>

  <build>
    <finalName>ringpull</finalName>
    <testSourceDirectory>${project.basedir}/../src/test/java</testSourceDirectory>
    <testResources><testResource><directory>${project.basedir}/../src/test/resources</directory></testResource></testResources>
    <plugins>
      <plugin>
        <artifactId>maven-compiler-plugin</artifactId>
        <configuration>
          <fork>true</fork>
          <showWarnings>true</showWarnings>
          <parameters>true</parameters>
          <compilerArgs>
            <arg>-Xlint:all,-processing,-serial,-restricted</arg>
            <arg>-Werror</arg>
            <!-- The compiler ends before C2's optimizations pay for themselves. -->
            <arg>-J-XX:TieredStopAtLevel=1</arg>
            <arg>-J-XX:+UseParallelGC</arg>
          </compilerArgs>
        </configuration>
      </plugin>
      <plugin>
        <!-- In native/PROCESSOR beside the jar, and beside the classes for tests: there the daemon looks for them. -->
        <artifactId>maven-resources-plugin</artifactId>
        <executions>
          <execution>
            <id>native-libraries</id>
            <phase>process-resources</phase>
            <goals><goal>copy-resources</goal></goals>
            <configuration>
              <outputDirectory>${project.build.directory}/native</outputDirectory>
              <resources><resource><directory>${project.basedir}/../native/target</directory><includes><include>*/lib*.so</include></includes></resource></resources>
            </configuration>
          </execution>
          <execution>
            <id>rdma-drop-in</id>
            <phase>process-resources</phase>
            <goals><goal>copy-resources</goal></goals>
            <configuration>
              <outputDirectory>${project.build.outputDirectory}/ringpull/cli/join</outputDirectory>
              <resources><resource><directory>${project.basedir}/../systemd</directory><includes><include>ringpull-rdma.conf</include></includes></resource></resources>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <!-- Early, with its libraries: the daemons that tests start run the jars that ship. -->
        <artifactId>maven-jar-plugin</artifactId>
        <executions>
          <execution><id>default-jar</id><phase>process-classes</phase></execution>
          <execution><id>for-benchmarks</id><goals><goal>test-jar</goal></goals></execution>
        </executions>
        <configuration>
          <archive>
            <manifest>
              <mainClass>ringpull.Main</mainClass>
              <addClasspath>true</addClasspath>
              <classpathPrefix>lib/</classpathPrefix>
              <addDefaultImplementationEntries>true</addDefaultImplementationEntries>
            </manifest>
            <manifestEntries>
              <!-- In the manifest, not on the command line: there it would spoil the AOT cache. -->
              <Enable-Native-Access>ALL-UNNAMED</Enable-Native-Access>
              <!-- DiSNI asks there for the addresses of buffers, and FileVersion for the descriptors of files. -->
              <Add-Opens>java.base/sun.nio.ch</Add-Opens>
            </manifestEntries>
          </archive>
        </configuration>
      </plugin>
      <plugin>
        <artifactId>maven-dependency-plugin</artifactId>
        <configuration><silent>true</silent></configuration>
        <executions>
          <execution>
            <id>libraries</id>
            <phase>process-classes</phase>
            <goals><goal>copy-dependencies</goal></goals>
            <configuration>
              <includeScope>runtime</includeScope>
              <outputDirectory>${project.build.directory}/lib</outputDirectory>
            </configuration>
          </execution>
          <!-- Commands load these from the library path. An ordinary user may have no folder that allows both writing and executing. -->
          <execution>
            <id>native-code-of-commands</id>
            <phase>process-classes</phase>
            <goals><goal>unpack</goal></goals>
            <configuration>
              <outputDirectory>${project.build.directory}/native</outputDirectory>
              <artifactItems>
                <artifactItem>
                  <groupId>com.github.jnr</groupId><artifactId>jffi</artifactId><version>${jffi.version}</version><classifier>native</classifier>
                  <includes>jni/x86_64-Linux/*.so,jni/aarch64-Linux/*.so,jni/riscv64-Linux/*.so</includes>
                  <fileMappers>
                    <fileMapper implementation="org.codehaus.plexus.components.io.filemappers.RegExpFileMapper"><pattern>jni/(.*)-Linux</pattern><replacement>$1</replacement></fileMapper>
                    <fileMapper implementation="org.codehaus.plexus.components.io.filemappers.RegExpFileMapper"><pattern>x86_64</pattern><replacement>amd64</replacement></fileMapper>
                  </fileMappers>
                </artifactItem>
                <artifactItem>
                  <groupId>com.github.luben</groupId><artifactId>zstd-jni</artifactId><version>${zstd.version}</version>
                  <includes>linux/amd64/*.so,linux/aarch64/*.so,linux/riscv64/*.so</includes>
                  <fileMappers>
                    <fileMapper implementation="org.codehaus.plexus.components.io.filemappers.RegExpFileMapper"><pattern>linux/(.*)</pattern><replacement>$1</replacement></fileMapper>
                  </fileMappers>
                </artifactItem>
              </artifactItems>
            </configuration>
          </execution>
          <execution>
            <id>native-ciphers</id>
            <phase>process-classes</phase>
            <goals><goal>unpack</goal></goals>
            <configuration>
              <includes>**/*.so</includes>
              <artifactItems>
                <artifactItem><groupId>software.amazon.cryptools</groupId><artifactId>AmazonCorrettoCryptoProvider</artifactId><version>${accp.version}</version><classifier>linux-x86_64</classifier><outputDirectory>${project.build.directory}/native/amd64</outputDirectory><fileMappers><fileMapper implementation="org.codehaus.plexus.components.io.filemappers.FlattenFileMapper" /></fileMappers></artifactItem>
                <artifactItem><groupId>software.amazon.cryptools</groupId><artifactId>AmazonCorrettoCryptoProvider</artifactId><version>${accp.version}</version><classifier>linux-aarch_64</classifier><outputDirectory>${project.build.directory}/native/aarch64</outputDirectory><fileMappers><fileMapper implementation="org.codehaus.plexus.components.io.filemappers.FlattenFileMapper" /></fileMappers></artifactItem>
              </artifactItems>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>exec-maven-plugin</artifactId>
        <executions>
          <execution>
            <id>cacheable-libraries</id>
            <phase>process-classes</phase>
            <goals><goal>exec</goal></goals>
            <configuration>
              <executable>${java25}</executable>
              <arguments>
                <argument>-XX:TieredStopAtLevel=1</argument>
                <argument>-cp</argument>
                <argument>${project.build.directory}/lib/*</argument>
                <argument>${project.basedir}/../packaging/CacheableJars.java</argument>
                <argument>${project.build.directory}/lib</argument>
              </arguments>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <artifactId>maven-surefire-plugin</artifactId>
        <configuration>
          <argLine>${tests.jvm} ${tests.compilers}</argLine>
          <systemPropertyVariables>
            <ringpull.root>${project.basedir}/..</ringpull.root>
            <ringpull.test.logs>${project.build.directory}/test-logs</ringpull.test.logs>
            <ringpull.daemon.jar>${project.build.directory}/ringpull.jar</ringpull.daemon.jar>
            <io.netty.customResourceLeakDetector>ringpull.transport.tcp.LeakRecorder</io.netty.customResourceLeakDetector>
            <org.slf4j.simpleLogger.defaultLogLevel>warn</org.slf4j.simpleLogger.defaultLogLevel>
          </systemPropertyVariables>
          <!-- Each daemon would parse every file in these directories at its start. -->
          <excludedEnvironmentVariables>SSL_CERT_DIR</excludedEnvironmentVariables>
          <groups>${tests.tags}</groups>
          <trimStackTrace>false</trimStackTrace>
          <!-- RunLog prints the progress and the failures. Surefire would add two lines for each class. -->
          <statelessTestsetInfoReporter><disable>true</disable></statelessTestsetInfoReporter>
          <properties>
            <configurationParameters>
              junit.jupiter.execution.parallel.enabled = true
              junit.jupiter.execution.parallel.config.strategy = fixed
              junit.jupiter.execution.parallel.mode.classes.default = ${tests.classes}
              junit.jupiter.execution.parallel.config.fixed.parallelism = ${tests.threads}
              junit.jupiter.execution.parallel.config.fixed.max-pool-size = ${tests.threads}
            </configurationParameters>
          </properties>
        </configuration>
      </plugin>
    </plugins>
  </build>

  <properties>
    <!-- Where Maven's own Java is too old, the toolchain finds this. -->
    <java25>java</java25>
    <surefire.failIfNoSpecifiedTests>true</surefire.failIfNoSpecifiedTests>
    <!-- The profiles below select a tier. By default one class runs at a time, plus one that has @BesideOthers. -->
    <tests.tags>none()</tests.tags>
    <tests.classes>same_thread</tests.classes>
    <tests.threads>2</tests.threads>
    <tests.heap>2g</tests.heap>
    <!-- The daemons of all running tests share the carrier threads, and disk and native calls pin them.
         They also share the heap. Its size is fixed, because each of them starts a full collection when it grows: see IdleHeap. -->
    <tests.jvm>--enable-native-access=ALL-UNNAMED -da:org.tomlj...
      -Xms${tests.heap} -Xmx${tests.heap} -XX:+UseParallelGC -XX:-UseAdaptiveSizePolicy -XX:+UseTransparentHugePages
      -Djdk.virtualThreadScheduler.parallelism=16
      -XX:+UnlockDiagnosticVMOptions -XX:-DisplayVMOutput
      "-Djava.library.path=${project.build.directory}/native/${os.arch}"
      --add-opens=java.base/sun.nio.ch=ALL-UNNAMED
      --add-exports=jdk.compiler/com.sun.tools.javac.api=ALL-UNNAMED
      --add-opens=jdk.compiler/com.sun.tools.javac.code=ALL-UNNAMED
      --add-opens=jdk.compiler/com.sun.tools.javac.comp=ALL-UNNAMED
      --add-exports=jdk.compiler/com.sun.tools.javac.file=ALL-UNNAMED
      --add-exports=jdk.compiler/com.sun.tools.javac.main=ALL-UNNAMED
      --add-exports=jdk.compiler/com.sun.tools.javac.model=ALL-UNNAMED
      --add-exports=jdk.compiler/com.sun.tools.javac.parser=ALL-UNNAMED
      --add-exports=jdk.compiler/com.sun.tools.javac.processing=ALL-UNNAMED
      --add-exports=jdk.compiler/com.sun.tools.javac.tree=ALL-UNNAMED
      --add-exports=jdk.compiler/com.sun.tools.javac.util=ALL-UNNAMED</tests.jvm>
    <!-- C2 compiles only the few methods that the file names, so profiles for it would slow down all other code in vain. -->
    <tests.compilers>"-XX:CompilerDirectivesFile=${project.build.testOutputDirectory}/compiler-directives.json"
      -XX:-C1ProfileCalls -XX:-C1ProfileVirtualCalls -XX:-C1ProfileInlinedCalls -XX:-C1ProfileBranches -XX:-C1ProfileCheckcasts
      -XX:TypeProfileLevel=0</tests.compilers>
  </properties>
  <profiles>
    <profile>
      <id>fast</id>
      <activation><property><name>!tier</name></property></activation>
      <properties>
        <tests.classes>concurrent</tests.classes>
        <!-- More than the cores of a small machine, because many tests wait. -->
        <tests.threads>4</tests.threads>
      </properties>
    </profile>
    <profile>
      <id>slow</id>
      <activation><property><name>tier</name><value>slow</value></property></activation>
      <properties>
        <tests.tags>slow &amp; !e2e &amp; !guest &amp; !long</tests.tags>
        <tests.classes>concurrent</tests.classes>
        <tests.threads>4</tests.threads>
      </properties>
    </profile>
    <profile>
      <id>simulations</id>
      <activation><property><name>tier</name><value>simulations</value></property></activation>
      <properties>
        <tests.tags>simulation &amp; !long</tests.tags>
        <tests.classes>concurrent</tests.classes>
        <tests.threads>4</tests.threads>
        <tests.compilers>-XX:+TieredCompilation</tests.compilers>
      </properties>
    </profile>
    <profile>
      <id>e2e</id>
      <activation><property><name>tier</name><value>e2e</value></property></activation>
      <properties>
        <tests.tags>e2e &amp; !guest &amp; !long</tests.tags>
        <tests.threads>3</tests.threads>
      </properties>
    </profile>
    <profile>
      <id>guest</id>
      <activation><property><name>tier</name><value>guest</value></property></activation>
      <properties><tests.tags>guest &amp; !long</tests.tags></properties>
    </profile>
    <profile>
      <id>long</id>
      <activation><property><name>tier</name><value>long</value></property></activation>
      <properties><tests.tags>long</tests.tags></properties>
    </profile>
    <profile>
      <id>lint</id>
      <activation><property><name>tier</name><value>lint</value></property></activation>
      <properties>
        <tests.tags>lint</tests.tags>
        <tests.classes>concurrent</tests.classes>
        <tests.heap>4g</tests.heap>
        <!-- javac runs the same code for minutes, so C2 pays off. -->
        <tests.compilers>-XX:+TieredCompilation</tests.compilers>
      </properties>
      <build>
        <plugins>
          <plugin>
            <artifactId>maven-surefire-plugin</artifactId>
            <configuration>
              <!-- For ErrorProneTest. -->
              <additionalClasspathDependencies>
                <dependency><groupId>com.google.errorprone</groupId><artifactId>error_prone_core</artifactId><version>${errorprone.version}</version></dependency>
                <dependency><groupId>com.uber.nullaway</groupId><artifactId>nullaway</artifactId><version>${nullaway.version}</version></dependency>
              </additionalClasspathDependencies>
            </configuration>
          </plugin>
        </plugins>
      </build>
    </profile>
    <profile>
      <!-- Tests that -Dtest names run whatever their tier. -->
      <id>named-tests</id>
      <activation><property><name>test</name></property></activation>
      <properties>
        <tests.tags>any() | none()</tests.tags>
        <tests.classes>same_thread</tests.classes>
        <tests.threads>2</tests.threads>
      </properties>
    </profile>
    <profile>
      <id>maven-on-java-25</id>
      <activation><jdk>[25,)</jdk></activation>
      <properties><java25>${java.home}/bin/java</java25></properties>
    </profile>
  </profiles>
</project>
