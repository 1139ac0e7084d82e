package ringpull.node;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.lang.reflect.Field;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.blob.PrivateNames;
import ringpull.core.limits.Timeouts;
import ringpull.fetch.points.SharedPoints;
import ringpull.inprocess.LocalNode;
import ringpull.inprocess.LocalRing;
import ringpull.store.StoredBlob;
import ringpull.transport.Await;

/** Restart points in a ring, without the unpacker, which needs root. */
class SharedPointsTest {
    private static final Digest LAYER = Digest.of(new byte[1]);

    @TempDir
    Path directory;

    private record Member(SharedPoints points, NodeContext context, PrivateNames names) {
        static Member of(LocalNode node) throws IOException, ReflectiveOperationException {
            FetchSide fetching = (FetchSide) field(field(field(node, "daemon"), "daemon"), "fetching");
            NodeContext context = (NodeContext) field(fetching, "node");
            PrivateNames names = FetchSide.privateNames(context.config());
            return new Member(
                    new SharedPoints(fetching.fetcher, context.store(), fetching.records, names, Timeouts.STRETCHED),
                    context,
                    names);
        }

        private static Object field(Object owner, String name) throws ReflectiveOperationException {
            Field field = owner.getClass().getDeclaredField(name);
            field.setAccessible(true);
            return field.get(owner);
        }

        void awaitPoints(Digest layer, Digest name) throws InterruptedException, IOException {
            Await.until(
                    "the points are found",
                    () -> points.find(layer).map(StoredBlob::digest).equals(Optional.of(name)));
            try (BlobFile file = context.store().open(name).orElseThrow()) {
                assertThat(Digest.of(file.read())).isEqualTo(name.content());
            }
        }
    }

    private Digest publish(Member member, Digest layer, int seed) throws IOException {
        byte[] points = new byte[1_500_000];
        new Random(seed).nextBytes(points);
        member.points.publish(layer, Files.write(directory.resolve("points" + seed), points));
        return Digest.of(points);
    }

    @Test
    void anotherMemberFindsThePointsAndReplacesWrongOnes() throws Exception {
        try (LocalRing ring = LocalRing.withSecret(directory)) {
            List<LocalNode> nodes = ring.grow(2);
            Member first = Member.of(nodes.get(0));
            Member second = Member.of(nodes.get(1));
            assertThat(second.points.find(LAYER)).isEmpty();
            second.awaitPoints(LAYER, publish(first, LAYER, 1));
            first.awaitPoints(LAYER, publish(second, LAYER, 2));
        }
    }

    @Test
    void thePointsOfAPrivateLayerArePrivate() throws Exception {
        try (LocalRing ring = LocalRing.withSecret(directory)) {
            List<LocalNode> nodes = ring.grow(2);
            Member first = Member.of(nodes.get(0));
            Member second = Member.of(nodes.get(1));
            Digest layer = first.names.name(LocalRing.REGISTRY, LAYER);
            Digest content = publish(first, layer, 1);
            second.awaitPoints(layer, second.names.name(LocalRing.REGISTRY, content));

            assertThat(second.points.find(LAYER)).isEmpty();
            assertThat(second.points.find(second.names.name("other.test", LAYER)))
                    .isEmpty();
            for (LocalNode node : nodes) {
                String path = "/v2/" + LocalRing.REPOSITORY + "/blobs/" + content + "?ns=" + LocalRing.REGISTRY;
                assertThat(node.send("GET", path).statusCode()).isEqualTo(404);
            }
        }
    }
}
