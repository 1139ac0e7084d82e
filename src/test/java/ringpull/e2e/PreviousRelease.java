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

/**
 * The daemon of the previous release, compiled from this clone's history with its own {@code .proto} files. Its other libraries are
 * those of the current build.
 */
final class PreviousRelease {
    /** The commit of 0.9.0. {@code packaging/previous-release} names it too. */
    private static final String COMMIT = "e7fc307b";

    private static final String BUILD = """
        set -e
        root=$1 commit=$2 jdk=$3 current=$4 old=$5
        cd "$(dirname "$old")"
        git -C "$root" archive "$commit" pom.xml proto daemon/src/main | tar -x
        cp -r "${current%/*}/lib" "${current%/*}/native" .
        JAVA_HOME=${jdk%/*} MAVEN_OPTS=-XX:TieredStopAtLevel=1 mvn -B -q -ntp -f proto/pom.xml process-classes
        # The current jar's manifest names the library.
        "$jdk/jar" -c -0 -f lib/ringpull-proto-*.jar -C proto/target/classes .
        find daemon -name '*.java' > sources
        "$jdk/javac" -J-XX:TieredStopAtLevel=1 -nowarn -proc:none -parameters -cp 'lib/*' -d classes @sources
        "$jdk/jar" -x -f "$current" META-INF/MANIFEST.MF
        version=$(grep -om 1 '<version>[0-9.]*' pom.xml)
        sed -i "/^Implementation-Version:/s/ [0-9.]*/ ${version#*>}/" META-INF/MANIFEST.MF
        "$jdk/jar" -c -0 -f "$old" -m META-INF/MANIFEST.MF -C classes . -C daemon/src/main/resources .
        """;

    /** Runs a command with the old jar in place of the current one, and without the current one's AOT cache. */
    private static final String SWAP = """
        current=$1 old=$2 command=()
        for word in "${@:3}"; do
          [[ $word == -XX:AOTCache=* ]] || command+=("${word/#"$current"/$old}")
        done
        exec "${command[@]}"
        """;

    private static @Nullable PreviousRelease shared;

    private final String current = System.getProperty("ringpull.daemon.jar");
    private final String old;

    /** The first call compiles it, which takes minutes. In a shallow clone, which lacks the commit, it skips the test, or fails it in CI. */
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
        old = folder.resolve("ringpull.jar").toString();
        assumeTrue(
                "true".equals(System.getenv("CI")) || isInHistory(folder.resolve("git.log")),
                "this clone lacks the previous release");
        String jdk = Path.of(System.getProperty("java.home"), "bin").toString();
        List<String> build =
                List.of("bash", "-c", BUILD, "-", System.getProperty("ringpull.root"), COMMIT, jdk, current, old);
        Programs.Outcome built = Programs.run(folder.resolve("build.log"), Cluster.CEILING.multipliedBy(8), build);
        assertThat(built.exit()).as(built.output()).isZero();
    }

    /** Whether this clone has the release's commit. */
    private static boolean isInHistory(Path output) throws IOException, InterruptedException {
        List<String> find = List.of("git", "-C", System.getProperty("ringpull.root"), "cat-file", "-e", COMMIT);
        return Programs.run(output, Cluster.CEILING, find).exit() == 0;
    }

    /** Runs the release's own command, which must succeed. */
    void ringpull(NodeProcess node, String... arguments) throws IOException, InterruptedException {
        Programs.Outcome outcome = run(node, arguments);
        assertThat(outcome.exit()).as(outcome.output()).isZero();
    }

    /** Like {@link #ringpull}, for a command that may fail. */
    Programs.Outcome run(NodeProcess node, String... arguments) throws IOException, InterruptedException {
        List<String> words = new ArrayList<>(List.of(arguments));
        words.addAll(List.of("--socket", node.socket().toString()));
        List<String> command = new ArrayList<>(List.of("bash", "-c", SWAP, "-", current, old));
        command.addAll(NodeProcess.command(words));
        return Programs.run(node.config().directory().resolve("command.out"), Cluster.CEILING, command);
    }

    NodeProcess start(Cluster cluster, NodeConfig config) throws IOException, InterruptedException {
        NodeProcess node = NodeProcess.start(config, List.of("bash", "-c", SWAP, "-", current, old), List.of());
        cluster.atEnd(node::close);
        return node;
    }
}
