package ringpull.host.extract;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.FutureTask;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.LongRun;
import ringpull.core.blob.Digest;
import ringpull.core.layer.Declined;
import ringpull.core.layer.TestLayers;
import ringpull.core.tar.TestTar;
import ringpull.e2e.NeedsRoot;
import ringpull.host.os.Descriptor;
import ringpull.host.os.Libc;
import ringpull.transport.Await;

@NeedsRoot
class ExtractorTest {
    private static final Duration CEILING = Duration.ofMinutes(1);
    private static final int SIGCONT = 18;
    private static final int SIGSTOP = 19;
    private static final byte[] SMALL = new TestTar().file("a/f", "content").bytes();

    @TempDir
    Path directory;

    private Path staging() {
        return directory.resolve("staging");
    }

    private ExtractedLayer extract(Extractor extractor, byte[] tar) throws IOException, InterruptedException {
        return Trees.extract(extractor, directory, tar, tar, false);
    }

    private ProcessHandle process() throws IOException {
        Path root = staging().resolve("root").toRealPath();
        for (ProcessHandle child : ProcessHandle.current().children().toList()) {
            Path link = Path.of("/proc/" + child.pid() + "/root");
            try {
                if (Files.isSameFile(link, root)) {
                    return child;
                }
            } catch (IOException e) {
                // A process of another test has ended.
            }
        }
        throw new AssertionError("no process has the root " + root);
    }

    private static void assertDeclined(Declined.Kind kind, ThrowingCallable call) {
        assertThatThrownBy(call)
                .isInstanceOfSatisfying(
                        Declined.class, e -> assertThat(e.kind()).as("%s", e).isEqualTo(kind));
    }

    @Test
    void aLayerThatIsInflatedInParallelGivesTheSameTreeAndIsVerified() throws Exception {
        Random random = new Random(1);
        TestTar entries = new TestTar().file("large", TestLayers.records(random, 17 << 20));
        for (int i = 0; i < 1500; i++) {
            entries.file(i % 7 + "/" + i, TestLayers.text(random, i)).hardLink("link" + i, i % 7 + "/" + i);
        }
        byte[] tar = entries.bytes();
        try (Extractor extractor = Extractor.start(staging(), 0);
                Descriptor blob = Descriptor.open(Files.write(directory.resolve("blob"), TestLayers.gzip(tar)))) {
            ExtractedLayer first = extractor.extract(blob, Digest.of(tar), true);
            assertThat(first.tarBytes()).isEqualTo(tar.length);
            assertThat(first.folder().resolve("large"))
                    .hasBinaryContent(
                            TestLayers.records(new Random(1), 17 << 20).getBytes(ISO_8859_1));
            assertThat(first.wasParallel()).isEqualTo(TestLayers.canGuess());
            try (Descriptor plain = Descriptor.open(Files.write(directory.resolve("tar"), tar))) {
                assertThat(Trees.describe(first.folder()))
                        .isEqualTo(Trees.describe(
                                extractor.extract(plain, Digest.of(tar), true).folder()));
            }
            assertDeclined(Declined.Kind.MISMATCH, () -> extractor.extract(blob, Digest.of(SMALL), true));
            assertThat(staging().resolve("root")).isEmptyDirectory();
        }
        assertThat(staging()).doesNotExist();
    }

    @Test
    void aDeclinedLayerLeavesNothingAndTheNextOneWorks() throws Exception {
        try (Extractor extractor = Extractor.start(staging(), 0)) {
            assertDeclined(Declined.Kind.MISMATCH, () -> Trees.extract(extractor, directory, SMALL, new byte[1], true));
            assertDeclined(
                    Declined.Kind.MALFORMED,
                    () -> extract(extractor, "x".repeat(600).getBytes(ISO_8859_1)));
            for (TestTar odd : List.of(
                    new TestTar().device("other").set(329, "0000074"),
                    new TestTar().device("wraps").set(337, "0000403"),
                    new TestTar().device("block").set(156, "4"),
                    new TestTar().pax(Map.of("GNU.sparse.major", "1")).file("sparse", ""))) {
                assertDeclined(Declined.Kind.UNSUPPORTED, () -> extract(extractor, odd.bytes()));
            }
            assertDeclined(
                    Declined.Kind.LIMIT,
                    () -> extract(
                            extractor,
                            new TestTar().file("a/".repeat(1600) + "f", "").bytes()));
            byte[] huge = new TestTar()
                    .pax(Map.of("size", "9000000000000000"))
                    .file("f", "")
                    .bytes();
            assertDeclined(Declined.Kind.NO_SPACE, () -> extract(extractor, huge));
            try (Descriptor writable = Descriptor.openWritable(Files.write(directory.resolve("blob"), SMALL));
                    Descriptor folder = Descriptor.openFolder(directory)) {
                for (Descriptor unfit : List.of(writable, folder)) {
                    assertDeclined(Declined.Kind.FAILED, () -> extractor.extract(unfit, Digest.of(SMALL), true));
                }
            }
            try (Stream<Path> left = Files.walk(staging())) {
                assertThat(left.map(path -> staging().relativize(path).toString()))
                        .containsExactlyInAnyOrder("", "root", "log", "socket");
            }
            assertThat(extract(extractor, SMALL).folder().resolve("a/f")).hasContent("content");

            process().destroyForcibly();
            assertDeclined(Declined.Kind.FAILED, () -> extract(extractor, SMALL));
        }
        assertThat(staging()).doesNotExist();
    }

    @Test
    void aStoppedExtractorHangsOnlyWhileItHasAJobAndACancelledJobWritesLittle() throws Exception {
        byte[] tar = new TestTar().file("large", "\0".repeat(64 << 20)).bytes();
        Digest diffId = Digest.of(tar);
        try (Extractor extractor = Extractor.start(staging(), 0);
                Descriptor blob = Descriptor.open(Files.write(directory.resolve("blob"), TestLayers.gzip(tar)))) {
            int pid = (int) process().pid();
            Libc.LIBC.kill(pid, SIGSTOP);
            assertThat(extractor.isHealthy()).isTrue();
            FutureTask<ExtractedLayer> job = new FutureTask<>(() -> extractor.extract(blob, diffId, true));
            Thread thread = Thread.ofPlatform().start(job);
            Await.until("the hang", CEILING, () -> !extractor.isHealthy());

            job.cancel(true);
            thread.join();
            Libc.LIBC.kill(pid, SIGCONT);

            extractor.extract(blob, diffId, true);
            assertThat(staging().resolve("root/1/fs/large").toFile().length()).isLessThan(32 << 20);
        }
    }

    @Test
    void anExtractorThatComputesWithoutAReplyIsWorkingAndOneThatSleepsIsNot() throws Exception {
        try (Extractor extractor = Extractor.start(staging(), 0)) {
            Activity activity = new Activity(process().pid());
            extract(extractor, SMALL);
            Await.until("all threads to sleep", CEILING, () -> !activity.isWorking(0));

            extract(extractor, Arrays.copyOf(SMALL, 64 << 20));

            assertThat(activity.isWorking(0)).isTrue();
        }
    }

    @Test
    void aNoteMakesOnlyAStandardDeviceAndOnlyInPlaceOfAPipeOfTheLayer() throws Exception {
        Path layer = Files.createDirectory(directory.resolve("layer"));
        Path pipe = layer.resolve("pipe");
        assertThat(new ProcessBuilder("mkfifo", pipe.toString()).start().waitFor())
                .isZero();
        Files.createSymbolicLink(layer.resolve("link"), layer);
        Files.createFile(layer.resolve("file"));
        List<String> before = Trees.describe(layer);
        for (String path : List.of("/pipe", "/link/pipe", "/../layer/pipe", "/file", "/missing", "")) {
            Path file = directory.resolve("notes");
            Files.deleteIfExists(file);
            try (Completion.Notes notes = new Completion.Notes(file.toString())) {
                notes.addDevice(path, path.equals("/pipe") ? 0x3c00 : 0x103);
            }
            assertThatThrownBy(() -> new Completion(layer, List.of()).apply(file))
                    .isInstanceOf(Declined.class);
        }
        assertThat(Trees.describe(layer)).isEqualTo(before);
    }

    @Test
    void theFreeSpaceIsKept() throws Exception {
        try (Extractor extractor =
                Extractor.start(staging(), Files.getFileStore(directory).getTotalSpace())) {
            assertDeclined(Declined.Kind.NO_SPACE, () -> extract(extractor, SMALL));
        }
    }

    @Test
    @LongRun
    void tooManyNamesAreDeclinedBeforeTheMemoryRunsOut() throws Exception {
        String folder = ("d".repeat(249) + "/").repeat(12);
        TestTar entries = new TestTar();
        for (int i = 0; i < 34_000; i++) {
            entries.file(folder + i, "");
        }
        try (Extractor extractor = Extractor.start(staging(), 0)) {
            assertDeclined(Declined.Kind.LIMIT, () -> extract(extractor, entries.bytes()));
            assertThat(extract(extractor, SMALL).folder().resolve("a/f")).hasContent("content");
            String status = Files.readString(Path.of("/proc/" + process().pid() + "/status"));
            long peakKib = Long.parseLong(status.replaceFirst("(?s).*VmHWM:\\s*(\\d+).*", "$1"));
            // The rest of 512 MiB is for the buffers of a large node, and for zstd.
            assertThat(peakKib >> 10).isLessThan(512 - 146 - 96);
        }
    }

    @Test
    void everyThreadIsConfinedAlsoWithTheRecordedCache() throws Exception {
        Path cache = directory.resolve("extractor.aot");
        ExtractorCache.record(Files.write(directory.resolve("rehearsed.tar"), SMALL), cache);
        assertThat(directory.resolve("rehearsal/root/1/fs/a/f")).hasContent("content");
        System.setProperty(Extractor.CACHE_PROPERTY, cache.toString());
        try (Extractor extractor = Extractor.start(staging(), 0)) {
            assertThat(extract(extractor, SMALL).folder().resolve("a/f")).hasContent("content");
            Path process = Path.of("/proc/" + process().pid());
            assertThat(Files.readAllLines(process.resolve("maps")))
                    .filteredOn(mapping -> mapping.endsWith("extractor.aot"))
                    .isNotEmpty()
                    .as("the cache is private, and not at its preferred address, 0x800000000")
                    .allMatch(mapping -> mapping.matches("(?!800\\p{XDigit}{6}-)\\S+ ...p .*"));
            List<String> statuses = new ArrayList<>();
            try (Stream<Path> threads = Files.list(process.resolve("task"))) {
                for (Path thread : threads.toList()) {
                    try {
                        statuses.add(Files.readString(thread.resolve("status")));
                    } catch (IOException e) {
                        // An idle thread has ended.
                    }
                }
            }
            assertThat(statuses)
                    .hasSizeGreaterThan(5)
                    .allSatisfy(status ->
                            assertThat(status).contains("CapPrm:\t000000008004001b", "NoNewPrivs:\t1", "Seccomp:\t2"));
            assertThat(Files.getPosixFilePermissions(staging())).hasSize(3);

            byte[] damaged = Files.readAllBytes(cache);
            Arrays.fill(damaged, 1 << 20, damaged.length, (byte) 0);
            System.setProperty(
                    Extractor.CACHE_PROPERTY,
                    Files.write(directory.resolve("damaged.aot"), damaged).toString());
            try (Extractor second = Extractor.start(directory.resolve("second"), 0)) {
                assertThat(extract(second, SMALL).folder().resolve("a/f")).hasContent("content");
            }
        } finally {
            System.clearProperty(Extractor.CACHE_PROPERTY);
        }
    }

    @Test
    void theCallerKeepsItsCapabilities() throws Exception {
        Path own = Path.of("/proc/thread-self/status");
        List<String> before = privileges(Files.readString(own));
        String child = output(Capabilities.start(new ProcessBuilder("cat", "/proc/self/status")));
        assertThat(privileges(child))
                .containsExactly(
                        "CapInh:\t0000000000000000",
                        "CapPrm:\t000000008004001b",
                        "CapEff:\t000000008004001b",
                        "CapAmb:\t0000000000000000",
                        "NoNewPrivs:\t1");
        assertThat(privileges(Files.readString(own))).isEqualTo(before).isNotEqualTo(privileges(child));
    }

    private static List<String> privileges(String status) {
        return status.lines()
                .filter(line -> line.matches("(Cap(?!Bnd)|NoNewPrivs).*"))
                .toList();
    }

    @Test
    void theSandboxRefusesWhatLeadsOutside() throws Exception {
        Files.createDirectories(staging().resolve("root"));
        Path outside = Files.createDirectory(directory.resolve("outside"));
        Files.writeString(outside.resolve("f"), "unchanged");
        List<String> before = Trees.describe(outside);
        String classPath = Extractor.jar() + ":" + Extractor.jar().resolveSibling("test-classes");
        ProcessBuilder probe = Extractor.command(staging(), List.of("-cp", classPath), Probe.class, outside.toString());
        assertThat(output(Capabilities.start(probe)))
                .as(Files.readString(staging().resolve("log")))
                .isEqualTo("inside;");
        assertThat(Trees.describe(outside)).isEqualTo(before);

        // With all capabilities, it must not go on.
        assertThat(output(probe.start())).isEmpty();
    }

    private static String output(Process process) throws IOException, InterruptedException {
        String output = new String(process.getInputStream().readAllBytes(), ISO_8859_1);
        process.waitFor();
        return output;
    }

    /** Enters the sandbox, and prints the calls that succeed. */
    static final class Probe {
        public static void main(String[] arguments) throws IOException {
            var libc = Libc.LIBC;
            int here = Libc.AT_FDCWD;
            byte[] file = Kernel.c(arguments[0] + "/f");
            int openFile = libc.openat(here, file, 0, 0);
            int openFolder = libc.openat(here, Kernel.c(arguments[0]), 0, 0);
            int pid = (int) ProcessHandle.current().pid();
            Sandbox.enter();
            report("inside", libc.mkdirat(here, Kernel.c("inside"), 0700));
            report("absolute", libc.fchmodat(here, file, 0, 0));
            report("upwards", libc.openat(here, Kernel.c("../../outside/f"), 1, 0));
            report("folder", libc.unlinkat(openFolder, Kernel.c("f"), 0));
            report("link", libc.linkat(openFolder, Kernel.c("f"), here, Kernel.c("link"), 0));
            report("fchown", libc.fchownat(openFile, Kernel.c(""), 1, 1, 0x1000));
            report("fchmod", libc.syscall(SystemCall.IS_AMD64 ? 91 : 52, openFile, 0, 0));
            report("socket", libc.syscall(SystemCall.IS_AMD64 ? 41 : 198, 1, 1, 0));
            report("chroot", libc.chroot(Kernel.c("inside")));
            report("device", libc.syscall(SystemCall.MKNODAT.number(), here, Kernel.c("null"), 0020000, 0x103));
            report("trusted", libc.lsetxattr(Kernel.c("inside"), Kernel.c("trusted.a"), new byte[1], 1, 0));
            report("signal", libc.kill(pid, 0));
            System.out.flush();
            Runtime.getRuntime().halt(0);
        }

        private static void report(String call, long result) {
            if (result >= 0) {
                System.out.print(call + ";");
            }
        }
    }

    @Test
    void notesThatLeadOutsideTheLayerAreDeclined() throws Exception {
        Path layer = Files.createDirectory(directory.resolve("layer"));
        Path outside = directory.resolve("outside");
        Files.createDirectories(outside.resolve("d"));
        Files.createSymbolicLink(layer.resolve("link"), outside);
        List<String> before = Trees.describe(outside);
        for (String path : List.of("/link", "/link/d", "/../outside", "/link\0", "-other", "/missing")) {
            Path file = directory.resolve("notes");
            Files.deleteIfExists(file);
            try (Completion.Notes notes = new Completion.Notes(file.toString())) {
                notes.add(Completion.Step.MARK_OPAQUE, path);
            }
            assertThatThrownBy(() -> new Completion(layer, List.of()).apply(file))
                    .isInstanceOf(Declined.class);
        }
        assertThat(Trees.describe(outside)).isEqualTo(before);
    }
}
