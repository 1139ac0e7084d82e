package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.e2e.Cluster.CEILING;
import static ringpull.e2e.Cluster.MIB;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.BesideOthers;
import ringpull.LongRun;
import ringpull.cli.Ran;
import ringpull.core.pki.RingSecret;
import ringpull.core.signature.TestSigner;
import ringpull.demo.NodeProcess;
import ringpull.demo.Programs;
import ringpull.demo.SampleImage;
import ringpull.host.setup.PyxisSetup;

/** Two users without root call the installed importer as pyxis does. A script that records its calls stands in for enroot. */
@NeedsRoot
@NeedsPrograms({"docker-registry", "setpriv", "unsquashfs"})
@BesideOthers
class ImporterTest {
    private static final int ADA = 64071;
    private static final int BOB = 64072;
    private static final String URI = "docker://" + Cluster.REGISTRY + "#team/app:v1";

    @TempDir
    private Path temp;

    private final AtomicInteger outputs = new AtomicInteger();
    private final AtomicInteger steps = new AtomicInteger();
    private final String job = "" + ProcessHandle.current().pid() + System.nanoTime();
    private final List<Step> started = new ArrayList<>();
    private final TokenServer tokens = new TokenServer();

    @SuppressWarnings("NullAway.Init") // each test starts these
    private Cluster cluster;

    @SuppressWarnings("NullAway.Init")
    private NodeProcess node;

    /** @param file as printed by the importer */
    private record Step(int user, int number, int exit, Path file, String errors) {}

    @BeforeEach
    void install() throws IOException, InterruptedException {
        Path root = Path.of(System.getProperty("ringpull.root", ".."));
        sh(0, """
            chmod 755 . && umask 022 && mkdir -p app bin etc/slurm etc/enroot && mkdir -m 1777 calls
            cp "$1/ringpull" app/ && cd "$1/daemon/target"
            cp -rl ringpull.jar lib native tests.aot "$OLDPWD/app/" 2> /dev/null || cp -a ringpull.jar lib native tests.aot "$OLDPWD/app/"
            cd "$OLDPWD"
            echo importer= > spank_pyxis.so
            echo "required $PWD/spank_pyxis.so" > etc/slurm/plugstack.conf
            echo 'ENROOT_CONFIG_PATH ${XDG_CONFIG_HOME}/enroot' > etc/enroot/enroot.conf
            mkdir etc/enroot/enroot.conf.d
            printf '%s\\n' 'ENROOT_DATA_PATH $HOME' 'ENROOT_CONFIG_PATH $ENROOT_DATA_PATH/enroot-$(id -u)' > etc/enroot/enroot.conf.d/site.conf
            printf '#!/bin/sh\\necho "$1 $4" >> %s/calls/$(id -u)\\ncase $4 in *missing*) exit 7; esac\\necho enroot > "$3"\\n' "$PWD" > bin/enroot
            chmod 755 bin/enroot
            ln -s "$(command -v unsquashfs)" bin/
            """, root.toAbsolutePath());
    }

    @AfterEach
    void close() throws IOException, InterruptedException {
        try (tokens;
                Cluster _ = cluster) {
            for (Step step : started) {
                release(step);
            }
        }
    }

    private void start(RealRegistry registry, String more) throws IOException, InterruptedException {
        cluster = new Cluster(temp, registry);
        push(1, 1);
        Path secret =
                Files.writeString(temp.resolve("secret"), RingSecret.create().text());
        Files.setAttribute(secret, "unix:mode", 0600);
        node = cluster.start(
                cluster.config("n1").peer("secret_file = \"" + secret + "\"").more("[users]\ngroups = ['*']\n" + more));
        Files.setAttribute(node.socket().resolveSibling(""), "unix:mode", 0755);
        setup();
    }

    private void start() throws IOException, InterruptedException {
        start(RealRegistry.plain(temp.resolve("registry")), "");
    }

    /** Moves the tag, and returns the URI with the new image's digest. */
    private String push(int number, long mib) throws IOException {
        return URI + "@"
                + cluster.pushAnother(number, List.of(new SampleImage.Layer(mib * MIB, SampleImage.Compression.GZIP)))
                        .index()
                        .digest();
    }

    private void setup(String... options) throws IOException {
        Path config = Files.writeString(temp.resolve("ringpull.toml"), "[users]\ngroups = ['*']\n");
        Ran ran = Ran.against(
                node.socket(),
                Stream.concat(
                                Stream.of(
                                        "setup",
                                        "pyxis",
                                        "--root=" + temp,
                                        "--config=" + config,
                                        "--program=" + temp + "/app/ringpull"),
                                Stream.of(options))
                        .toArray(String[]::new));
        assertThat(ran.exitCode()).as(ran.toString()).isZero();
    }

    private Programs.Outcome as(int user, String script, Object... arguments) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of(
                "setpriv",
                "--reuid=" + user,
                "--regid=" + user,
                "--clear-groups",
                "env",
                "-i",
                "-C",
                temp.toString(),
                "HOME=" + temp,
                "PATH=" + temp + "/bin:" + System.getenv("PATH"),
                "RINGPULL_JAVA=" + System.getProperty("java.home"),
                "RINGPULL_JAVA_OPTS=-XX:AOTCache=" + temp
                        + "/app/tests.aot -Djava.io.tmpdir=/proc", // as useless as one with noexec
                "JAVA_TOOL_OPTIONS=-XX:+OptionOfTheJob",
                "SLURM_JOB_ID=" + job,
                "PYXIS_RUNTIME_PATH=" + temp + "/runtime",
                "TOKEN=right",
                "sh",
                "-c",
                script,
                "sh"));
        Stream.of(arguments).map(String::valueOf).forEach(command::add);
        return Programs.run(temp.resolve("output-" + outputs.incrementAndGet()), CEILING, command);
    }

    private String sh(int user, String script, Object... arguments) throws IOException, InterruptedException {
        Programs.Outcome outcome = as(user, "set -e\n" + script, arguments);
        assertThat(outcome.exit()).as(outcome.output()).isZero();
        return outcome.output();
    }

    private Step get(int user, String uri) throws IOException, InterruptedException {
        int number = steps.incrementAndGet();
        Programs.Outcome outcome =
                as(user, "SLURM_STEP_ID=$1 usr/local/libexec/ringpull-importer get \"$2\" > calls/out-$1", number, uri);
        Path file =
                Path.of(Files.readString(temp.resolve("calls/out-" + number)).strip());
        Step step = new Step(user, number, outcome.exit(), file, outcome.output());
        synchronized (started) {
            started.add(step);
        }
        return step;
    }

    private void release(Step step) throws IOException, InterruptedException {
        assertThat(sh(step.user, "SLURM_STEP_ID=$1 usr/local/libexec/ringpull-importer release", step.number))
                .isEmpty();
    }

    private Step imports(int user, String uri) throws IOException, InterruptedException {
        Step step = get(user, uri);
        assertThat(step.errors).isEmpty();
        assertThat(sh(user, "unsquashfs -l \"$1\"", step.file)).contains("/etc/rc");
        return step;
    }

    /** Imports and releases. Returns the file in the cache. */
    private Path caches(int user, String uri) throws IOException, InterruptedException {
        Step step = imports(user, uri);
        Path cached = cached(step);
        release(step);
        return cached;
    }

    private Step fallsBack(int user, String uri, String why) throws IOException, InterruptedException {
        Files.deleteIfExists(temp.resolve("calls/" + user));
        Step step = get(user, uri);
        assertThat(step.errors)
                .startsWith("ringpull-importer: using enroot import")
                .contains(why)
                .hasLineCount(1);
        assertThat(step.exit).isZero();
        assertThat(step.file).hasContent("enroot");
        assertThat(temp.resolve("calls/" + user)).hasContent("import " + uri);
        return step;
    }

    private void refuses(String uri, String why) throws IOException, InterruptedException {
        Files.deleteIfExists(temp.resolve("calls/" + ADA));
        Step step = get(ADA, uri);
        assertThat(step.errors)
                .startsWith("ringpull-importer: refusing")
                .contains(why)
                .hasLineCount(1);
        assertThat(step.exit).isOne();
        assertThat(temp.resolve("calls/" + ADA)).doesNotExist();
    }

    private List<Path> cache() throws IOException {
        try (Stream<Path> files = Files.list(temp.resolve("var/cache/ringpull/pyxis-shared"))) {
            return files.toList();
        }
    }

    private Path cached(Step step) throws IOException {
        for (Path file : cache()) {
            if (Files.isSameFile(file, step.file)) {
                return file;
            }
        }
        throw new AssertionError(step + " is not in the cache");
    }

    @Test
    void stepsShareOneFileUntilTheTagMoves() throws IOException, InterruptedException {
        start();

        List<Step> together = cluster.atOnce(IntStream.range(0, 3)
                .<Callable<Step>>mapToObj(_ -> () -> imports(ADA, URI))
                .toList());

        Path first = cached(together.getFirst());
        assertThat(cache()).containsExactly(first);
        release(together.getFirst());
        release(together.getFirst());
        assertThat(together.getFirst().file.getParent()).doesNotExist();
        assertThat(cached(together.getLast())).isEqualTo(first);

        push(2, 1);
        assertThat(cached(imports(ADA, URI))).isNotEqualTo(first);
        assertThat(PyxisSetup.problems(temp, Instant.now())).isEmpty();

        setup("--cache=" + temp + "/moved");
        assertThat(first.getParent()).doesNotExist();
        assertThat(together.getLast().file).isNotEmptyFile();
        release(together.getLast());
        assertThat(together.getLast().file).doesNotExist();
    }

    @Test
    void theRegistryDecidesForEachUserAndStep() throws IOException, InterruptedException {
        tokens.allow("ada", "right", "team/app");
        start(RealRegistry.tlsWithTokens(temp.resolve("registry"), tokens), "");
        Files.writeString(
                Files.createDirectory(temp.resolve("enroot-" + ADA)).resolve(".credentials"),
                "machine " + Cluster.REGISTRY + " login ada password $TOKEN\n");

        Step step = imports(ADA, URI);

        assertThat(as(BOB, "cat \"$1\" \"$2\"", step.file, cached(step))
                        .output()
                        .lines())
                .hasSize(2)
                .allMatch(line -> line.endsWith("Permission denied"));
        assertThat(fallsBack(BOB, URI.replace("://", "://bob:secret@"), URI + ": ").errors)
                .doesNotContain("secret");
        tokens.allow("ada", "changed", "team/app");
        fallsBack(ADA, URI, "401");
    }

    @Test
    void noOtherUserCanChangeWhatAStepRunsFrom() throws IOException, InterruptedException {
        start();
        sh(BOB, "cd var/cache/ringpull/pyxis-private; mkdir -m 777 $1.0; ln -s $1.0 $1.1", ADA);
        String other = push(2, 1);
        Path otherFile = caches(ADA, other);
        String uri = push(3, 1);
        Step running = imports(ADA, uri);
        byte[] content = Files.readAllBytes(running.file);
        assertThat(running.file.getParent()).hasParent(temp.resolve("var/cache/ringpull/pyxis-private/" + ADA + ".2"));

        assertThat(as(BOB, "mv \"$1\" \"$1.x\"", running.file.resolve("../..").normalize())
                        .exit())
                .isOne();
        sh(BOB, "mv -f \"$1\" \"$2\"", otherFile, cached(running));
        Step next = imports(ADA, uri);
        sh(BOB, "rm -f \"$1\"; echo forged > \"$1\"; chmod 666 \"$1\"", cached(next));

        assertThat(List.of(running, next, imports(ADA, uri)))
                .allSatisfy(step -> assertThat(step.file).hasBinaryContent(content));
    }

    @Test
    @LongRun
    void limitsEvictTheOldestUnusedFilesOfAnyUser() throws IOException, InterruptedException {
        start();
        setup("--limit=3.5MiB", "--user-limit=2.5MiB");
        List<String> small = List.of(push(2, 1), push(3, 1), push(4, 1));

        Step running = imports(ADA, small.get(0));
        Path evicted = caches(ADA, small.get(1));
        Path adas = caches(ADA, small.get(2));
        assertThat(cache()).as("the limit for a user").containsOnly(cached(running), adas);
        assertThat(evicted).doesNotExist();

        Path bobs = caches(BOB, small.get(0));
        Step large = imports(BOB, push(5, 4));
        assertThat(cache()).as("a file beyond the limits").containsOnly(cached(running), adas, bobs, cached(large));
        release(large);
        assertThat(cache()).containsOnly(cached(running), adas, bobs);

        Path newest = caches(BOB, small.get(1));
        assertThat(cache()).as("the limit for the node").containsOnly(cached(running), bobs, newest);
    }

    @Test
    void aFullDiskEvictsUnusedFilesAndThenFallsBackElsewhere() throws IOException, InterruptedException {
        start();
        sh(0, "mkdir disk; mount -t tmpfs -o size=5m,mode=755 tmpfs disk");
        try {
            setup("--cache=" + temp + "/disk", "--limit=100%", "--user-limit=100%");
            release(imports(BOB, push(2, 3)));
            imports(ADA, push(3, 3));

            Step step = fallsBack(BOB, push(4, 3), "No space left on device");

            assertThat(step.file).startsWithRaw(Path.of("/var/tmp"));
            release(step);
            assertThat(step.file.getParent()).doesNotExist();
        } finally {
            sh(0, "umount -l disk");
        }
    }

    @Test
    void evictionAlsoFreesTheReserveOfALargeDisk() throws IOException, InterruptedException {
        start();
        sh(0, "mkdir disk; mount -t tmpfs -o size=600m,mode=755 tmpfs disk");
        try {
            setup("--cache=" + temp + "/disk");
            release(imports(BOB, push(2, 3)));
            sh(0, "fallocate -l 565M disk/other"); // leaves 32 MiB, of which 30 must stay free

            imports(ADA, push(3, 3));

            assertThat(sh(0, "stat -c %u disk/pyxis-shared/*")).isEqualTo(ADA + "\n");
        } finally {
            sh(0, "umount -l disk");
        }
    }

    private Step importsInto(String prefix) throws IOException, InterruptedException {
        Step step = get(ADA, URI);
        assertThat(step.errors).contains("ringpull setup pyxis").hasLineCount(1);
        assertThat(step.file.toString()).startsWith(prefix).endsWith("/image.sqsh");
        assertThat(as(BOB, "cat \"$1\"", step.file).output()).contains("Permission denied");
        return step;
    }

    @Test
    void aNewScratchDiskNeedsNoSetupAndTrustsNoOtherUser() throws IOException, InterruptedException {
        start();
        setup("--cache=" + temp + "/scratch/cache");
        sh(0, "rm -r scratch; mkdir -m 3777 scratch");
        sh(BOB, "cd scratch; mkdir -p -m 1777 cache/pyxis-private cache/pyxis-shared ringpull-user-$1.0", ADA);

        String own = temp + "/scratch/ringpull-user-" + ADA + ".1/";
        Step first = importsInto(own);
        assertThat(Files.isSameFile(importsInto(own).file, first.file)).isTrue();

        sh(0, "rm -r scratch/cache");
        setup();
        release(first);
        assertThat(first.file).doesNotExist();

        sh(0, "chmod -t scratch"); // any user can now replace the cache
        Step temporary = importsInto("/var/tmp/");
        release(temporary);
        assertThat(temporary.file.resolve("../..").normalize()).doesNotExist();
    }

    @Test
    void theTemporaryFoldersMayBelongToTheJob() throws IOException, InterruptedException {
        start();
        sh(0, "unshare -m sh -exc \"$1\" sh $2", """
            rm -r var/cache/ringpull
            install -d -m 700 -o $1 job
            mkdir -p "job/${PWD#/tmp/}"
            mount --bind . "job/${PWD#/tmp/}"
            mount --rbind job /tmp
            importer="setpriv --reuid=$1 --regid=$1 --clear-groups env SLURM_STEP_ID=0 usr/local/libexec/ringpull-importer"
            for owner_and_place in $1:/var/tmp 0:/tmp; do
              mount -t tmpfs -o mode=700,uid=${owner_and_place%:*} tmpfs /var/tmp
              file=$($importer get 'URI')
              case $file in "${owner_and_place#*:}"/ringpull-importer.*/image.sqsh) ;; *) exit 1; esac
              $importer release
              test ! -e "${file%/*/*}"
            done
            """.replace("URI", URI), ADA);
    }

    @Test
    void theFallbackUsesARuntimePathWithMoreSpace() throws IOException, InterruptedException {
        start();
        sh(0, "mkdir runtime; mount -t tmpfs -o size=1p,mode=755 tmpfs runtime");
        try {
            sh(0, "install -d -m 700 -o $1 runtime/$1", ADA);
            Path own = temp.resolve("runtime/" + ADA);

            Step step = fallsBack(ADA, "dockerd://app", "only from registries");

            assertThat(step.file).startsWithRaw(own);
            release(step);
            assertThat(own).isEmptyDirectory();
        } finally {
            sh(0, "umount -l runtime");
        }
    }

    @Test
    void aPolicyAppliesToACachedFileAndWithoutACache() throws Exception {
        Path key = new TestSigner().writePublicKey(temp.resolve("key.pub"));
        start(
                RealRegistry.plain(temp.resolve("registry")),
                "[[policy]]\nimages = ['*']\nmode = 'warn'\nkeys = ['" + key + "']");
        Step warned = get(ADA, URI);
        assertThat(warned.errors).contains("signature").hasLineCount(1);
        assertThat(cached(warned)).exists();

        node.stop();
        node = cluster.start(cluster.config("n1")
                .more("[users]\ngroups = ['*']\n[[policy]]\nimages = ['*']\nkeys = ['" + key + "']"));

        refuses(URI, "the signature policy refuses");
        sh(0, "rm -r var/cache/ringpull");
        refuses(URI, "the signature policy refuses");
    }

    @Test
    void everyOtherFailureRunsEnrootOnce() throws IOException, InterruptedException {
        start();
        setup("--when-down=refuse");
        fallsBack(ADA, "dockerd://app", "only from registries");
        Step missing = get(BOB, URI + "missing");
        assertThat(missing.exit).isEqualTo(7);
        assertThat(temp.resolve("calls/" + BOB)).content().hasLineCount(1);
        assertThat(PyxisSetup.problems(temp, Instant.now())).isEmpty();

        refuses("docker://" + Cluster.REGISTRY + "#Upper", "does not have the form");
        fallsBack(ADA, URI + "unknown", "v1unknown");
        assertThat(PyxisSetup.problems(temp, Instant.now()))
                .singleElement()
                .asString()
                .contains("journalctl");
        assertThat(PyxisSetup.problems(temp, Instant.now().plus(Duration.ofHours(2))))
                .isEmpty();

        sh(0, "rm app/ringpull.jar; echo broken > app/ringpull.jar");
        refuses(URI, "--when-down=refuse");
        setup("--when-down=allow");
        fallsBack(ADA, URI, "no signature was checked");
        sh(0, "rm -r app");
        fallsBack(ADA, URI, "exited with code 127");
        setup("--undo");
        fallsBack(ADA, URI, "not set up");
    }

    @Test
    @LongRun
    void aHangingOrStoppedDaemonFollowsTheVerifier() throws IOException, InterruptedException {
        start();
        sh(0, "kill -STOP $1", node.pid());
        fallsBack(ADA, URI, "the daemon did not answer");
        node.kill();
        fallsBack(ADA, URI, "no signature was checked: no daemon");

        sh(0, "mkdir -p $1; echo when_down=refuse > $1/ringpull", "opt/containerd/image-verifier/bin");
        refuses(URI, "no daemon");
    }
}
