package ringpull;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.classfile.ClassFile;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** House rules that no other tool checks. */
class TidyTest {
    private static final Path ROOT = Path.of(System.getProperty("ringpull.root", "."));
    private static final Path SOURCES = ROOT.resolve("daemon/src/main/java");
    private static final Path CLASSES = ROOT.resolve("daemon/target/classes/ringpull");

    /** What is not written, and what is written in its place. */
    private static final Map<String, String> BANNED = Map.of(
            "new Thread(", "an executor, or Thread.ofPlatform().name(…)",
            ".printStackTrace(", "a log line",
            "throws Exception", "the exceptions that can happen",
            "TODO", "do it, or say in the docs that it is not done",
            "FIXME", "mend it");

    private static final Pattern SYSTEM_CLOCK = Pattern.compile(
            "System(\\.|::)(nanoTime|currentTimeMillis)|Instant(\\.|::)now|(InstantSource|Clock)\\.system");

    /** Packages whose classes get their clocks from whoever makes them. */
    private static final List<String> CLOCKS_PASSED_IN =
            List.of("cluster/blame", "cluster/ring", "cluster/swarm", "core/tls");

    /** Classes with a thread of their own, each of which names the system's clock once. */
    private static final Set<String> DRIVERS = Set.of("RingNode.java", "SwarmNode.java");

    private static final Set<String> SLEEPS =
            Set.of("Thread.sleep", "TimeUnit.sleep", "LockSupport.parkNanos", "LockSupport.parkUntil");

    /** A timed wait for an object that no other thread can signal. */
    private static final Pattern DISGUISED_SLEEP = Pattern.compile(
            "new (CountDownLatch|Semaphore|CompletableFuture|SynchronousQueue|Object)(<\\w*>)?\\(\\d*\\)\\s*\\.");

    /** The classes that may sleep, because no event exists that they could wait for. An interrupt ends each of these sleeps. */
    private static final Map<String, String> MAY_SLEEP = Map.ofEntries(
            Map.entry("ModelLookup", "polls another node"),
            Map.entry("Hints", "polls another node"),
            Map.entry("HubRecovery", "backs off between retries"),
            Map.entry("OriginWait", "waits for the end of an origin's pause"),
            Map.entry("RegistryTags", "waits for the end of an origin's pause"),
            Map.entry("Lookups", "lets callers gather for the next request"),
            Map.entry("TenantPull", "waits for the end of an origin's pause"),
            Map.entry("OriginRange", "waits for the end of an origin's pause"),
            Map.entry("ApiServer", "paces requests, and obeys Retry-After"),
            Map.entry("PublishedNames", "polls other nodes and their inventories"),
            Map.entry("BlobResolver", "polls the inventories of other nodes"),
            Map.entry("RemoteLink", "backs off between retries"),
            Map.entry("Reconnection", "polls for the next daemon"),
            Map.entry("OtherMembers", "polls whether this node has joined its ring"),
            Map.entry("HomeCalls", "backs off between retries"),
            Map.entry("S3Session", "polls a file that another program rewrites"),
            Map.entry("ShareFile", "waits until a file server's clock has advanced"),
            Map.entry("GracefulStop", "polls whether responses advance"),
            Map.entry("RegistryProtocol", "polls for a download slot, and for space in the store"),
            Map.entry("RateLimiter", "paces bytes"),
            Map.entry("HttpEnvironment", "backs off between retries"),
            Map.entry("StatementMaker", "paces signatures"),
            Map.entry("Prefetch", "runs once per configured period"),
            Map.entry("Turn", "polls the time of day and the load"),
            Map.entry("BuildTurn", "polls the ring's inventories"),
            Map.entry("ReadTurns", "reports progress periodically"),
            Map.entry("OpenFile", "reports a stalled server periodically"),
            Map.entry("FolderLock", "polls a shared file system"),
            Map.entry("StepFile", "polls a lock whose holder may be suspended"),
            Map.entry("ImageRun", "polls another process"),
            Map.entry("Mounts", "retries a busy unmount"),
            Map.entry("LocalDaemon", "polls another process"),
            Map.entry("DockerEngine", "polls another process"),
            Map.entry("Controllers", "polls sysfs"));

    /**
     * A string without spaces, so no message, that has the scheme of a name; or a test with the parser's constant. Servers have
     * addresses with http and https too, so those are allowed.
     */
    private static final Pattern SCHEME_OF_NAME = Pattern.compile(
            "(?<!\\\\)\"(?=[^\\s\"]*\"[,;)\\s])[^\\s\"]*\\b(hf|s3|ring|oci|docker)\\)?:[/)]|startsWith\\(Reference\\.");

    /** A search for a word in the message of an exception or of a gRPC status. */
    private static final Pattern READS_MESSAGE = Pattern.compile("(?:getMessage|getDescription)\\(\\)\\)*\\s*"
            + "\\.(?:contains|startsWith|endsWith|equals|matches|indexOf|replace\\w*)\\(\\s*\"[^\"]*[A-Za-z]{3}");

    private static final Map<String, String> MAY_READ_MESSAGES = Map.of(
            "TlsFailure", "the JDK has no types for a server without TLS and for alerts",
            "Remedy", "a failure passes between members as a Reason and a text, and TLS has no Reason of its own",
            "Database", "RocksDB has one code for all I/O errors",
            "LeasedContent", "containerd has no code of its own for a locked ingest");

    /** The number of a release before 0.9.0, or a phrase for such releases. */
    private static final Pattern OLD_RELEASE =
            Pattern.compile("(?i)(?<![\\w.-])0\\.[1-8]\\.0(?!\\.?\\d)|\\b(release|ringpull)"
                    + " 0\\.[1-8]\\b|(earlier|older)[\\s*/#]+release");

    /** The files that may name one, by the reason. */
    private static final Map<String, String> MAY_NAME_OLD_RELEASES = Map.of(
            "migrations of the store",
            "Migration StoredManifests LostWrites PrivateTail MarkerBlobs PointRecords AccessMigration DerivedNames",
            "migrations that need the hub's records or containerd",
            "OutageAnswers UnpackLoop KeptLease",
            "migrations of an installation, and their tests",
            "ImageVerifier preinstall postinstall test other-installations by-hand",
            "readers of users' folders",
            "FolderRecord FolderUpdate CopyRecord ShareWalk LinksAndFolders AtomicWriter  AtomicFolder",
            "a value in a stored format",
            "FolderManifest",
            "messages about a member of a supported release",
            "OtherMembers RoutedOrigin");

    @Test
    void onlyListedFilesNameOldReleases() throws IOException {
        List<String> allowed = MAY_NAME_OLD_RELEASES.values().stream()
                .flatMap(names -> Stream.of(names.split(" ")))
                .toList();
        Set<String> found = new TreeSet<>();
        for (String folder : List.of("daemon/src/main", "proto/ringpull", "systemd", "packaging")) {
            for (Path file : files(ROOT.resolve(folder), "")) {
                if (Files.isRegularFile(file)
                        && !file.toString().endsWith(".md")
                        && OLD_RELEASE
                                .matcher(Files.readString(file, StandardCharsets.ISO_8859_1))
                                .find()) {
                    found.add(className(file));
                }
            }
        }

        assertThat(found)
                .as("describe today's format, and convert an old one in a Migration")
                .isSubsetOf(allowed);
    }

    @Test
    void onlyListedClassesSleep() throws IOException {
        Set<String> sleeping = new TreeSet<>();
        for (Path file : files(CLASSES, ".class")) {
            if (ClassFile.of().parse(file).methods().stream()
                    .flatMap(method -> method.code().stream())
                    .flatMap(code -> code.elementStream().flatMap(TestMethod::targets))
                    .anyMatch(target -> SLEEPS.contains(target.toString()))) {
                sleeping.add(className(file));
            }
        }
        for (Path file : files(SOURCES, ".java")) {
            if (DISGUISED_SLEEP.matcher(Files.readString(file)).find()) {
                sleeping.add(className(file));
            }
        }
        assertThat(sleeping)
                .as("wait for a condition with a timeout, or explain in MAY_SLEEP why there is none")
                .containsExactlyInAnyOrderElementsOf(MAY_SLEEP.keySet());
    }

    /** {@code SafeText} cannot use the parser: it finds names in free text, also malformed ones, and the parser depends on it. */
    @Test
    void onlyTheParserKnowsTheSchemesOfNames() throws IOException {
        assertThat(classesWith(SCHEME_OF_NAME))
                .as("use Reference.parse, and add what is missing to Reference")
                .containsExactly("Reference", "SafeText");
    }

    @Test
    void noCodeDependsOnTheWordsOfAMessage() throws IOException {
        assertThat(classesWith(READS_MESSAGE))
                .as("use the exception's type or Reason, or explain in MAY_READ_MESSAGES why there is none")
                .isSubsetOf(MAY_READ_MESSAGES.keySet());
    }

    private static Set<String> classesWith(Pattern pattern) throws IOException {
        Set<String> found = new TreeSet<>();
        for (Path file : files(SOURCES, ".java")) {
            if (pattern.matcher(Files.readString(file)).find()) {
                found.add(className(file));
            }
        }
        return found;
    }

    private static String className(Path file) {
        return file.getFileName().toString().split("[.$]", -1)[0];
    }

    @Test
    void nothingBannedIsWritten() throws IOException {
        List<String> found = new ArrayList<>();
        for (Path file : files(SOURCES, ".java")) {
            String source = Files.readString(file);
            BANNED.forEach((text, instead) -> {
                if (source.contains(text)) {
                    found.add(SOURCES.relativize(file) + ": " + text + " (instead: " + instead + ")");
                }
            });
        }
        assertThat(found).isEmpty();
    }

    /** A class that reads the time by itself cannot be tested without waiting. */
    @Test
    void clocksArePassedIn() throws IOException {
        List<String> found = new ArrayList<>();
        for (String folder : CLOCKS_PASSED_IN) {
            for (Path file : files(SOURCES.resolve("ringpull").resolve(folder), ".java")) {
                boolean isDriver = DRIVERS.contains(file.getFileName().toString());
                long places =
                        SYSTEM_CLOCK.matcher(Files.readString(file)).results().count();
                if (places > (isDriver ? 1 : 0)) {
                    found.add(SOURCES.relativize(file) + " reads the system's clock in " + places + " places");
                }
            }
        }
        assertThat(found).isEmpty();
    }

    @Test
    void noTwoClassesShareAName() throws IOException {
        assertThat(files(SOURCES, ".java").stream()
                        .map(TidyTest::className)
                        .filter(name -> !name.equals("package-info")))
                .doesNotHaveDuplicates();
    }

    @Test
    void everyPackageSaysWhatItIs() throws IOException {
        List<Path> silent = new ArrayList<>();
        for (Path file : files(SOURCES, ".java")) {
            Path info = file.resolveSibling("package-info.java");
            if (!Files.exists(info) || !Files.readString(info).contains("@NullMarked")) {
                silent.add(SOURCES.relativize(file));
            }
        }
        assertThat(silent).isEmpty();
    }

    private static List<Path> files(Path folder, String ending) throws IOException {
        try (Stream<Path> tree = Files.walk(folder)) {
            return tree.filter(path -> path.toString().endsWith(ending)).toList();
        }
    }
}
