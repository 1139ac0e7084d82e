package ringpull;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Map;
import java.util.jar.Attributes;
import java.util.jar.JarEntry;
import java.util.jar.JarOutputStream;
import java.util.jar.Manifest;
import java.util.stream.Stream;
import javax.tools.JavaCompiler;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.demo.NodeProcess;

/** The launcher as it is installed: beside a jar, without sources. The jar is a small one of the test's own. */
class LauncherTest {
    private static final Path LAUNCHER = Path.of(System.getProperty("ringpull.root", "."), "ringpull");

    @TempDir
    private Path directory;

    private Path installed;

    @BeforeEach
    void install() throws IOException {
        installed = directory.resolve("with space");
        Files.createDirectories(installed.resolve("lib"));
        Files.copy(LAUNCHER, installed.resolve("ringpull"), StandardCopyOption.COPY_ATTRIBUTES);
        jar("first");
    }

    @Test
    void passesArgumentsAndExitCodeAndNothingElse() throws IOException, InterruptedException {
        Path link = Files.createSymbolicLink(directory.resolve("link"), installed.resolve("ringpull"));

        Launched ran = run(Map.of(), link, "a b", "", "--json");

        assertThat(ran).isEqualTo(new Launched(3, "first [a b, , --json]\n", ""));
    }

    @Test
    void onlyServicesTakeJavaOptionsFromTheEnvironment() throws IOException, InterruptedException {
        Map<String, String> job = Map.of(
                "JAVA_TOOL_OPTIONS",
                "-Da=1",
                "_JAVA_OPTIONS",
                "-Db=2",
                "JDK_JAVA_OPTIONS",
                "-Dc=3",
                "SHELLOPTS",
                "errexit:noglob");
        Path launcher = installed.resolve("ringpull");

        assertThat(run(job, launcher, "pull")).isEqualTo(new Launched(3, "first [pull]\n", ""));
        assertThat(run(job, launcher, "daemon").output()).contains("-Da=1", "-Db=2", "-Dc=3");
    }

    @Test
    void fileNamesAreUtf8InEveryLocale() throws IOException, InterruptedException {
        for (Map<String, String> locale : List.of(
                Map.of("LC_ALL", "POSIX"),
                Map.of("LC_ALL", "", "LC_CTYPE", "", "LANG", ""),
                Map.of("LC_ALL", "", "LANG", "C.UTF-8", "LC_TIME", "xx_XX.ISO-8859-1"))) {
            assertThat(run(locale, installed.resolve("ringpull"), "encoding").output())
                    .as(locale.toString())
                    .startsWith("UTF-8\n");
        }
    }

    @Test
    void boundsMemoryOfTheDaemon() throws IOException, InterruptedException {
        Path libraries = Path.of("native", System.getProperty("os.arch"));
        for (String library : List.of("libringpull.so", "libamazonCorrettoCryptoProvider.so")) {
            assertThat(daemon()).as("without " + library).contains("CompileThresholdScaling");
            Files.createDirectories(installed.resolve(libraries));
            Files.createFile(installed.resolve(libraries).resolve(library));
        }

        String flags = daemon();

        assertThat(flags).contains("-Xmx", "-XX:MaxDirectMemorySize=", "-XX:+ExitOnOutOfMemoryError", "-Dx=1, -Dy=2");
        assertThat(NodeProcess.command(List.of()))
                .as("daemons of demonstrations, tests and benchmarks are as those of the launcher")
                .filteredOn(LauncherTest::isTuning)
                .contains("-Dio.netty.leakDetection.level=disabled")
                .containsExactlyInAnyOrderElementsOf(Stream.of(flags.split("[\\s,\\[\\]]+", -1))
                        .filter(LauncherTest::isTuning)
                        .toList());
    }

    /** Java would size it from the host's memory, so an idle service on a large node would grow for hours. */
    @Test
    void boundsTheYoungGenerationOfEveryProcess() throws IOException, InterruptedException {
        Path launcher = installed.resolve("ringpull");
        for (String service : List.of("helper", "unpacker", "csi", "untaint")) {
            assertThat(run(Map.of(), launcher, service).output()).contains("-Xmn2m", "-XX:TrimNativeHeapInterval=");
        }
        assertThat(run(Map.of(), launcher, "mount").output()).contains("-Xmn32m");
    }

    private static boolean isTuning(String flag) {
        return flag.matches("-Xm.*|-XX:(?!AOTCache=).*|-Dio\\.netty\\..*");
    }

    private String daemon() throws IOException, InterruptedException {
        return run(Map.of("RINGPULL_JAVA_OPTS", "-Dx=1 -Dy=2"), installed.resolve("ringpull"), "daemon")
                .output();
    }

    /** A JVM that has a cache records none. */
    @Test
    @LongRun
    void daemonsOfADemonstrationHaveTheCacheUnlessTheyRecordOne() throws IOException, InterruptedException {
        Path launcher = installed.resolve("ringpull");
        run(Map.of(), launcher, "train");
        for (Path cache : caches()) {
            Files.writeString(cache, "not empty");
        }

        assertThat(run(Map.of(), launcher, "unpacker").output()).contains("-Dringpull.extractor.cache=");
        assertThat(run(Map.of(), launcher, "demo", "--json").output()).contains("-Dringpull.daemon.cache=");
        for (List<String> record : List.of(List.of("--record", "x.aot"), List.of("--json", "--record=x.aot"))) {
            String[] arguments =
                    Stream.concat(Stream.of("demo"), record.stream()).toArray(String[]::new);
            assertThat(run(Map.of(), launcher, arguments).output())
                    .startsWith("first [demo")
                    .doesNotContain("-Dringpull.daemon.cache=");
        }
    }

    /** The JVM itself would run the old classes out of the cache. */
    @Slow
    @Test
    void neverRunsOldClassesOutOfACache() throws IOException, InterruptedException {
        Path launcher = installed.resolve("ringpull");
        for (String failing : List.of("daemon", "extractor")) {
            assertThat(run(Map.of("FAIL", failing), launcher, "train"))
                    .as(failing)
                    .satisfies(ran -> assertThat(ran.exit()).isEqualTo(1))
                    .satisfies(ran -> assertThat(ran.errors()).contains("could not record"));
        }
        assertThat(run(Map.of(), launcher, "train").exit()).isZero();
        assertThat(caches()).hasSize(3).allSatisfy(cache -> assertThat(cache).isNotEmptyFile());
        assertThat(run(Map.of(), launcher, "x").output()).startsWith("first");

        jar("second");

        assertThat(run(Map.of(), launcher, "x")).isEqualTo(new Launched(3, "second [x]\n", ""));
    }

    @Slow
    @Test
    void staysSilentOverADamagedCache() throws IOException, InterruptedException {
        Path launcher = installed.resolve("ringpull");
        run(Map.of(), launcher, "train");
        for (Path cache : caches()) {
            Files.writeString(cache, "damaged");
        }

        assertThat(run(Map.of(), launcher, "x")).isEqualTo(new Launched(3, "first [x]\n", ""));
    }

    @Test
    void refusesAnOlderJava() throws IOException, InterruptedException {
        Path old = directory.resolve("jdk-17");
        Files.createDirectories(old.resolve("bin"));
        Files.writeString(old.resolve("release"), "JAVA_RUNTIME_VERSION=\"17.0.1+2\"\n");
        Files.createFile(old.resolve("bin/java")).toFile().setExecutable(true);

        Launched ran = run(Map.of("RINGPULL_JAVA", old.toString()), installed.resolve("ringpull"));

        assertThat(ran).isEqualTo(new Launched(1, "", "ringpull: RINGPULL_JAVA=" + old + " is not Java 25 or newer\n"));
    }

    @Test
    void prefersTheJavaThatItIsGivenAndPassesAnOldOneBy() throws IOException, InterruptedException {
        Path launcher = installed.resolve("ringpull");
        String home = System.getProperty("java.home");

        assertThat(run(Map.of("RINGPULL_JAVA", home + "/bin/java"), launcher).exit())
                .isEqualTo(3);
        assertThat(run(Map.of("JAVA_HOME", "/nonexistent"), launcher).exit()).isEqualTo(3);
    }

    @Test
    void prefersTheRuntimeOfItsPackage() throws IOException, InterruptedException {
        Path runtime = installed.resolve("runtime");
        Files.createDirectories(runtime.resolve("bin"));
        Files.writeString(runtime.resolve("release"), "JAVA_RUNTIME_VERSION=\"25.0.1+2\"\n");
        Files.writeString(runtime.resolve("bin/java"), "#!/bin/sh\necho own\n")
                .toFile()
                .setExecutable(true);
        Path launcher = installed.resolve("ringpull");
        String other = System.getProperty("java.home");

        assertThat(run(Map.of("JAVA_HOME", other), launcher).output()).isEqualTo("own\n");
        assertThat(run(Map.of("RINGPULL_JAVA", other), launcher).output()).startsWith("first");
    }

    @Test
    void saysThatTheJarIsMissing() throws IOException, InterruptedException {
        Files.delete(installed.resolve("ringpull.jar"));

        Launched ran = run(Map.of(), installed.resolve("ringpull"));

        assertThat(ran.exit()).isEqualTo(1);
        assertThat(ran.errors()).contains("no ringpull.jar in " + installed);
    }

    private List<Path> caches() throws IOException {
        try (Stream<Path> files = Files.list(installed)) {
            return files.filter(file -> file.toString().endsWith(".aot")).toList();
        }
    }

    private Launched run(Map<String, String> environment, Path launcher, String... arguments)
            throws IOException, InterruptedException {
        return Launched.run(directory, environment, launcher, arguments);
    }

    private void jar(String word) throws IOException {
        Path source = Files.writeString(directory.resolve("Main.java"), """
            import java.lang.management.ManagementFactory;
            import java.util.Arrays;
            class Main {
                public static void main(String[] arguments) throws Exception {
                    if (arguments.length == 5 && arguments[3].equals("--record") && !"daemon".equals(System.getenv("FAIL"))) {
                        java.nio.file.Files.writeString(java.nio.file.Path.of(arguments[4]), "recorded");
                    }
                    if (arguments.length > 0 && arguments[0].equals("encoding")) {
                        System.out.println(System.getProperty("sun.jnu.encoding"));
                    }
                    System.out.println("%s " + Arrays.toString(arguments));
                    if (arguments.length > 0 && arguments[0].matches("daemon|demo|helper|unpacker|csi|untaint|mount")) {
                        System.out.println(ManagementFactory.getRuntimeMXBean().getInputArguments());
                    }
                    System.exit(3);
                }
            }
            """.formatted(word));
        Path recorder = Files.writeString(directory.resolve("ExtractorCache.java"), """
            package ringpull.host.extract;
            class ExtractorCache {
                public static void main(String[] arguments) throws Exception {
                    if (!"extractor".equals(System.getenv("FAIL"))) {
                        java.nio.file.Files.writeString(java.nio.file.Path.of(arguments[1]), "recorded");
                    }
                }
            }
            """);
        JavaCompiler compiler = ToolProvider.getSystemJavaCompiler();
        assertThat(compiler.run(null, null, null, "-d", directory.toString(), source.toString(), recorder.toString()))
                .isZero();
        Manifest manifest = new Manifest();
        manifest.getMainAttributes().put(Attributes.Name.MANIFEST_VERSION, "1.0");
        manifest.getMainAttributes().put(Attributes.Name.MAIN_CLASS, "Main");
        try (OutputStream file = Files.newOutputStream(installed.resolve("ringpull.jar"));
                JarOutputStream jar = new JarOutputStream(file, manifest)) {
            for (String name : List.of("Main.class", "ringpull/host/extract/ExtractorCache.class")) {
                jar.putNextEntry(new JarEntry(name));
                jar.write(Files.readAllBytes(directory.resolve(name)));
            }
        }
    }
}
