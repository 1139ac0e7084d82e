package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import ringpull.cli.Ran;
import ringpull.core.blob.Source;
import ringpull.core.limits.Timeouts;
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;
import ringpull.store.PartialBlob;
import ringpull.store.PinOwner;
import ringpull.store.TestBlob;
import ringpull.transport.Await;

/** A crash has damaged the index of a node with pins. */
class RebuiltIndexTest extends HubRingFixture {
    @Test
    void pinnedNamesResolveInAnOutageThatBeganBeforeTheStart() throws Exception {
        ring.useTimeouts(Timeouts.QUICK_RING);
        LocalNode before = grow(1).getFirst();
        KnownBlob layer = ring.blob(100_000);
        KnownBlob image = ring.image("v1", List.of(ring.blob(20), layer));
        before.ringpull("pin", NAME);
        before.ringpull("pin", LocalRing.REGISTRY + "/" + LocalRing.REPOSITORY + ":v1");
        before.kill();
        Files.writeString(before.config().directory().resolve("state/index/CURRENT"), "");
        hub.stop();
        ring.registry().stop();

        LocalNode node = ring.join(before.config());

        assertThat(node.config().directory().resolve("state/index.damaged")).exists();
        Await.until("the blobs are verified", () -> node.metric("ringpull_pins_incomplete", Map.of()) == 0);
        snapshot(node);
        assertThat(node.resolve("v1").body()).isEqualTo(image.bytes());
        node.pull(layer);
    }

    /** Leaves a pinned blob whole but not in the index, as a start does, until the media type is known. */
    private static void pinUnverified(FileBlobStore store, TestBlob blob, CompletableFuture<Optional<String>> type)
            throws Exception {
        try (PartialBlob file = store.receive(blob.digest(), blob.size())) {
            blob.deliver(file, 0);
        }
        NamedContent content = new NamedContent(
                "/added",
                NamedContent.Kind.FILES,
                blob.digest().toString(),
                List.of(new NamedContent.Part(blob.digest(), blob.size(), "", Source.RING_ONLY)),
                Instant.now());
        store.pins().pin(PinOwner.Kind.OPERATOR, content.id(), content);
        store.verifyUnindexed(_ -> type.join());
    }

    @Test
    void aDrainWaitsForPinnedBlobsThatAreNotVerifiedYet() throws Exception {
        List<LocalNode> nodes = grow(2);
        LocalNode node = nodes.getLast();
        TestBlob blob = TestBlob.of(1, 100_000);
        CompletableFuture<Optional<String>> type = new CompletableFuture<>();
        pinUnverified(node.store(), blob, type);

        Ran early = node.run("drain", "--timeout=1s");
        node.ringpull("resume");
        Future<Ran> patient = ring.inBackground(() -> node.ringpull("drain"));
        Await.until("the drain to begin", () -> node.ring().isDrained());
        type.complete(Optional.empty());

        assertThat(early.exitCode()).as(early.toString()).isNotZero();
        assertThat(early.toString()).contains("still verifying");
        LocalRing.outcomeOf(patient);
        assertThat(nodes.getFirst().storedFile(blob.digest())).hasBinaryContent(blob.bytes());
    }
}
