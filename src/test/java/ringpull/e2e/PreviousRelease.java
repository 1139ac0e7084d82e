package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.common.io.MoreFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import ringpull.demo.NodeConfig;
import ringpull.demo.NodeProcess;
import ringpull.demo.Programs;

/** The previous release, unpacked from the package that {@code packaging/previous-release} builds. */
final class PreviousRelease {
    private static final String IS_IN_HISTORY = "git cat-file -e \"$(packaging/previous-release --commit)\"";
    private static final String UNPACK = "deb=$(packaging/previous-release) && dpkg-deb -x \"$deb\" \"$1\"";

    /** Replaces a command line for the current jar with one for the release's launcher, which has its own JVM flags. Other commands stay. */
    private static final String SWAP = """
        launcher=$1
        [[ $2 == */java ]] || exec "${@:2}"
        while [[ $1 != -jar ]]; do
          [[ $1 != -Djava.io.tmpdir=* ]] || export RINGPULL_JAVA_OPTS=$1
          shift
        done
        exec "$launcher" "${@:3}"
        """;

    private static @Nullable PreviousRelease shared;

    private final Path folder;
    private final String launcher;

    /**
     * The first call on a machine builds the package, which takes minutes. In a shallow clone, which lacks the commit, it skips the test, or
     * fails it in CI.
     */
    static synchronized PreviousRelease get() throws IOException, InterruptedException {
        if (shared == null) {
            Path folder = Files.createTempDirectory("previous-release");
            Runtime.getRuntime().addShutdownHook(Thread.ofPlatform().unstarted(() -> delete(folder)));
            shared = new PreviousRelease(folder);
        }
        return shared;
    }

    private static void delete(Path folder) {
        try {
            MoreFiles.deleteRecursively(folder);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private PreviousRelease(Path folder) throws IOException, InterruptedException {
        this.folder = folder;
        launcher = folder + "/usr/lib/ringpull/ringpull";
        assumeTrue(
                "true".equals(System.getenv("CI")) || inClone(IS_IN_HISTORY).exit() == 0,
                "this clone lacks the previous release");
        Programs.Outcome unpacked = inClone(UNPACK);
        assertThat(unpacked.exit()).as(unpacked.output()).isZero();
    }

    private Programs.Outcome inClone(String script) throws IOException, InterruptedException {
        List<String> command =
                List.of("env", "-C", System.getProperty("ringpull.root"), "bash", "-c", script, "-", folder.toString());
        return Programs.run(folder.resolve("script.log"), Cluster.CEILING.multipliedBy(15), command);
    }

    /** Runs the release's own command, which must succeed. */
    void ringpull(NodeProcess node, String... arguments) throws IOException, InterruptedException {
        Programs.Outcome outcome = run(node, arguments);
        assertThat(outcome.exit()).as(outcome.output()).isZero();
    }

    /** Like {@link #ringpull}, for a command that may fail. */
    Programs.Outcome run(NodeProcess node, String... arguments) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of(launcher));
        command.addAll(List.of(arguments));
        command.addAll(List.of("--socket", node.socket().toString()));
        return Programs.run(node.config().directory().resolve("command.out"), Cluster.CEILING, command);
    }

    NodeProcess start(Cluster cluster, NodeConfig config) throws IOException, InterruptedException {
        NodeProcess node = NodeProcess.start(config, List.of("bash", "-c", SWAP, "-", launcher), List.of());
        cluster.atEnd(node::close);
        return node;
    }
}
