package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.host.os.Descriptor;
import ringpull.host.os.Mounts;
import ringpull.transport.Await;

/** {@code pull --to --atomic}. */
class AtomicPullTest extends FolderFixture {
    private static Map<String, String> step(int number) {
        return Map.of("frozen", "same", "a", "a" + number, "sub/b", "b" + number);
    }

    /** Returns the folder of the new version. */
    private Path update(int number, String... more) throws IOException {
        publish(step(number));
        pull(Stream.concat(Stream.of(POLICY, "--atomic"), Stream.of(more)).toArray(String[]::new));
        assertThat(content(to)).isEqualTo(step(number));
        return to.toRealPath();
    }

    private List<Path> versions() throws IOException {
        try (Stream<Path> all = Files.list(to.resolveSibling(".policy.versions"))) {
            return all.filter(Files::isDirectory).toList();
        }
    }

    @Test
    void ranksSwitchTheLinkOnceAndAReaderSeesOneVersion() throws Exception {
        Files.createDirectories(to);
        update(0);
        Object frozen = inode(to.resolve("frozen"));
        for (int number = 1; number <= 3; number++) {
            List<Map<String, String>> allowed = List.of(step(number - 1), step(number));
            Path previous = to.toRealPath();
            AtomicBoolean isDone = new AtomicBoolean();
            Future<Boolean> reader = ring.inBackground(() -> {
                Await.until("the ranks", () -> {
                    assertThat(content(to)).isIn(allowed);
                    return isDone.get();
                });
                return true;
            });
            publish(step(number));
            pullAsRanks(POLICY, "--atomic");
            isDone.set(true);

            assertThat(LocalRing.outcomeOf(reader)).isTrue();
            assertThat(content(to)).isEqualTo(step(number));
            assertThat(versions()).containsExactlyInAnyOrder(previous, to.toRealPath());
        }
        assertThat(inode(to.resolve("frozen"))).isEqualTo(frozen);
        assertThat(Files.readSymbolicLink(to)).isRelative();
    }

    @Test
    void anOldVersionStaysWhileItIsInUseAndSoDoFilesOfTheUser() throws Exception {
        Path open = update(1);
        Path locked = update(2);
        try (InputStream _ = Files.newInputStream(open.resolve("a"));
                Descriptor folder = Descriptor.openFolder(locked)) {
            Mounts.lock(folder);
            update(3);
            update(4);
            assertThat(content(open)).isEqualTo(step(1));
            assertThat(content(locked)).isEqualTo(step(2));
        }
        Files.writeString(locked.resolve("notes"), "the user's");

        update(5, "--keep", "3");

        assertThat(open).doesNotExist();
        assertThat(content(locked)).containsOnlyKeys("notes");
        assertThat(versions()).hasSize(4);
    }

    @Test
    void aFailedPullChangesNothingAndTheNextOneResumes() throws Exception {
        Path first = update(1);
        publish(step(2));
        Files.delete(node.storedFile(Digest.of("b2".getBytes(UTF_8))));

        assertThat(tryPull(POLICY, "--atomic").exitCode()).isOne();
        assertThat(to.toRealPath()).isEqualTo(first);
        assertThat(content(to)).isEqualTo(step(1));

        Path partial = versions().stream()
                .filter(path -> !path.equals(first))
                .findAny()
                .orElseThrow();
        Object written = inode(partial.resolve("a"));
        node.ringpull("rm", POLICY);
        update(2, "--wait");
        assertThat(inode(to.resolve("a"))).isEqualTo(written);
        assertThat(versions()).hasSize(2);
    }

    @Test
    void aChangedFileIsRestoredInANewVersion() throws Exception {
        Path first = update(1);
        assertThat(update(1)).isEqualTo(first);
        Files.writeString(to.resolve("a"), "xx");

        assertThat(update(1)).isNotEqualTo(first);
        assertThat(first.resolve("a")).hasContent("xx");
    }

    @Test
    void waitReturnsWithTheNextVersion() throws Exception {
        update(1);
        StringWriter err = new StringWriter();
        Future<Ran> waiting = ring.inBackground(
                () -> Ran.against(node.socket(), err, "pull", POLICY, "--wait", "--atomic", "--to=" + to));
        Await.until("the wait", () -> err.toString().contains("waiting for"));

        publish(step(2));

        assertThat(LocalRing.outcomeOf(waiting).exitCode()).isZero();
        assertThat(content(to)).isEqualTo(step(2));
    }

    @Test
    void anySourceCanFollowAnotherAndSeveralNamesAreOneVersion() throws Exception {
        String extra = add(write(temp.resolve("extra"), Map.of("extra", "1")));
        pull(NAME, "--atomic", "--include=config.json");
        Object config = inode(to.resolve("config.json"));

        pullAsRanks(NAME, extra, "--atomic");
        assertThat(to.toFile().list()).containsExactlyInAnyOrder("config.json", "weights", "extra");
        assertThat(inode(to.resolve("config.json"))).isEqualTo(config);
        assertThat(to.toRealPath().getFileName().toString()).startsWith("000000002-");

        Path both = to.toRealPath();
        assertThat(tryPull("ring://unknown", extra, "--atomic").exitCode()).isOne();
        assertThat(to.toRealPath()).isEqualTo(both);
    }

    @Test
    void nothingOfTheUserIsReplacedByTheLink() throws Exception {
        update(1);
        assertThat(tryPull(POLICY).exitCode()).isEqualTo(2);
        assertThat(tryPull(POLICY, "--atomic", "--keep=1").exitCode()).isEqualTo(2);
        assertThat(node.run("pull", POLICY, "--atomic").exitCode()).isEqualTo(2);

        Path folder = write(temp.resolve("mine"), Map.of("notes", "1"));
        for (Path mine :
                List.of(folder, folder.resolve("notes"), Files.createSymbolicLink(temp.resolve("link"), folder))) {
            to = mine;
            assertThat(tryPull(POLICY, "--atomic").exitCode()).isOne();
        }
        assertThat(content(to)).containsOnlyKeys("notes");
    }
}
