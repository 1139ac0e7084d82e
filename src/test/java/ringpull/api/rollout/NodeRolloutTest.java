package ringpull.api.rollout;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.api.control.TestDaemon;
import ringpull.api.control.TestImages;
import ringpull.core.blob.Digest;
import ringpull.store.NamedContent;
import ringpull.v1.RolloutRequest;
import ringpull.v1.TakeRecordsRequest;
import ringpull.v1.TaskOptions;
import ringpull.v1.TaskPoll;
import ringpull.v1.TaskState;

/** Nodes of other platforms and releases. A dry run selects the same blobs as a copy. */
class NodeRolloutTest {
    private TestDaemon daemon;

    @BeforeEach
    void start(@TempDir Path temp) throws IOException {
        daemon = new TestDaemon(temp);
    }

    @AfterEach
    void stop() {
        daemon.close();
    }

    @Test
    void eachNodeGetsTheImageOfItsPlatformAlthoughTheCallerHasNone() throws Exception {
        byte[] first = image(1);
        byte[] second = image(2);
        byte[] index = TestImages.index(
                List.of(TestImages.Entry.of("linux/s390x", first), TestImages.Entry.of("linux/ppc64le", second)));
        try (RolloutContent content = resolve("v1", index, false)) {
            assertThat(blobs(content, "linux/s390x")).contains(layer(1)).doesNotContain(layer(2));
            assertThat(blobs(content, "linux/ppc64le")).contains(layer(2)).doesNotContain(layer(1));
            assertThatThrownBy(() -> blobs(content, "linux/mips64")).hasMessageContaining("not made for linux/mips64");
        }
    }

    @Test
    void aNodeThatIgnoresUnpackIsNamedOnlyIfThereIsAnImage() throws Exception {
        try (RolloutContent image = resolve("image", image(1), true);
                RolloutContent artifact = resolve("artifact", TestImages.manifest(new byte[2], new byte[3]), true)) {
            assertThatThrownBy(() -> blobs(image, "")).hasMessageContaining("does not know --unpack: update it");
            assertThat(blobs(artifact, "")).hasSize(3);
        }
    }

    private static Digest layer(int seed) {
        return Digest.of(TestImages.bytes(100, seed));
    }

    private byte[] image(int seed) {
        byte[] manifest = TestImages.manifest(
                TestImages.descriptor(layer(0), 100, "").replace("layer.v1.tar", "config.v1+json"),
                List.of(TestImages.descriptor(layer(seed), 100, "")));
        var _ = daemon.publish(manifest);
        return manifest;
    }

    @SuppressWarnings("NullAway") // planning a dry run needs no ring
    private RolloutContent resolve(String tag, byte[] manifest, boolean unpack) throws Exception {
        var _ = daemon.publish(tag, manifest);
        TaskRunner runner = new TaskRunner(
                daemon.store,
                daemon.catalog,
                daemon.pulls,
                Optional.empty(),
                null,
                null,
                null,
                null,
                InstantSource.system());
        RolloutContent content = new RolloutContent(
                runner,
                TaskOptions.newBuilder().setDryRun(true).setUnpack(unpack).build(),
                new Relay(runner));
        content.resolve(
                RolloutRequest.Name.newBuilder()
                        .setName(TestDaemon.REPOSITORY + ":" + tag)
                        .build(),
                "");
        return content;
    }

    private List<Digest> blobs(RolloutContent content, String platform) throws Exception {
        SentTask sent = new NodeRollout(new Finished("gpu", true, true, platform), content, 1).download();
        return daemon.store.names().decode(sent.task().getChecks(0)).parts().stream()
                .map(NamedContent.Part::digest)
                .toList();
    }

    /** A node that finishes each task at once, and unpacks nothing. */
    private record Finished(String name, boolean hasAnswered, boolean isSelected, String platform) implements TaskLink {
        @Override
        public TaskState start(SentTask task) {
            return poll(TaskPoll.getDefaultInstance());
        }

        @Override
        public TaskState poll(TaskPoll poll) {
            return TaskState.newBuilder().setPhase(TaskState.Phase.DONE).build();
        }

        @Override
        public void send(Supplier<TakeRecordsRequest> records) {}
    }
}
