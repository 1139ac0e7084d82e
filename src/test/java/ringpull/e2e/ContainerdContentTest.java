package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.e2e.Cluster.IMAGE;
import static ringpull.e2e.Cluster.MIB;

import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.LongRun;
import ringpull.core.blob.Digest;
import ringpull.core.blob.NameMark;
import ringpull.core.config.Config;
import ringpull.core.tls.TestCertificates;
import ringpull.demo.Containerd;
import ringpull.demo.NodeConfig;
import ringpull.demo.NodeProcess;
import ringpull.demo.Programs;
import ringpull.demo.SampleImage;
import ringpull.demo.SampleImage.Compression;
import ringpull.demo.SampleImage.Layer;
import ringpull.transport.Await;

/** What a real containerd holds is shared as it lies there, through a real root helper. */
@NeedsRoot
@NeedsPrograms({"containerd", "ctr", "docker-registry"})
@BesideOthers
class ContainerdContentTest extends ClusterFixture {
    private SampleImage image;
    private SampleImage.Platform platform;
    private Process helper;

    @BeforeEach
    void push() throws IOException {
        image = cluster.push(List.of(
                new Layer(1000, Compression.GZIP),
                new Layer(6 * MIB, Compression.GZIP),
                new Layer(2 * MIB, Compression.NONE)));
        platform = image.platforms().getFirst();
    }

    @BeforeEach
    void startHelper() throws IOException {
        List<String> command = NodeProcess.command(List.of(
                "helper",
                "--socket",
                helperSocket().toString(),
                "--user",
                "root",
                "--containerd",
                temp.resolve("c1/c.sock").toString(),
                "--containerd-root",
                temp.resolve("c1/root").toString()));
        helper = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(temp.resolve("helper.log").toFile())
                .start();
    }

    @AfterEach
    void stopHelper() throws InterruptedException {
        helper.destroy();
        helper.waitFor();
    }

    private Path helperSocket() {
        return temp.resolve("h.sock");
    }

    /** A daemon that shares what the containerd {@code c1} has. */
    private NodeConfig sharing(String name, String share) {
        return cluster.config(name)
                .more("[helper]\nsocket = \"" + helperSocket()
                        + "\"\n[containerd]\nnamespaces = [\"default\"]\nshare = \"" + share + "\"\n");
    }

    private static Path heldFile(Containerd containerd, SampleImage.Blob blob) {
        return containerd.contentStore().resolve(blob.digest().hex());
    }

    private static boolean isOneFile(NodeProcess node, Containerd containerd, SampleImage.Blob blob)
            throws IOException {
        Path stored = Cluster.storedFile(node, blob);
        return Files.exists(stored) && Files.isSameFile(stored, heldFile(containerd, blob));
    }

    @Test
    void row25WhatContainerdHadBeforeComesToOtherNodesFromThere() throws IOException, InterruptedException {
        Containerd first = Containerd.start(temp.resolve("c1"));
        try (first) {
            first.direct(Cluster.REGISTRY, cluster.registry().url());
            first.pull(IMAGE);
            NodeProcess holder = cluster.start(sharing("n1", "known"));
            NodeProcess other = cluster.start(cluster.config("n2").joining(holder.control()));
            Cluster.awaitHolder(other, holder, image.contentOf(platform));
            long blobBytes = cluster.blobBytesRead();
            Containerd second =
                    cluster.containerd("c2", other.mirror(), cluster.registry().url());

            second.pull(IMAGE);

            Cluster.assertHas(second, image);
            assertThat(cluster.blobBytesRead()).as("not one byte more").isEqualTo(blobBytes);
            assertThat(Cluster.fromPeers(other)).isEqualTo(image.bytesOf(platform));
            for (SampleImage.Blob blob : image.contentOf(platform)) {
                assertThat(isOneFile(holder, first, blob))
                        .as("no second copy of " + blob)
                        .isTrue();
            }
        }
    }

    @Test
    @LongRun
    void containerdGetsTheLayersOfAnUnpackedPullLaterAndOneCopyIsLeft() throws IOException, InterruptedException {
        Files.createSymbolicLink(temp.resolve("c1"), temp.resolve("u/c"));
        cluster.withStandardTimeouts();
        NodeConfig plain = sharing("n1", "known");
        UnpackingNode node = new UnpackingNode(
                cluster, temp.resolve("u"), plain.more(plain.more().replace("default", "k8s.io")));

        node.pull(IMAGE);

        assertThat(node.layers("unpacked")).isEqualTo(platform.layers().size());
        SampleImage.Blob layer = largest(image);
        Await.until(
                "the layers",
                Duration.ofMinutes(3),
                () -> !node.downloaded(image).contains(false));
        Cluster.await("one copy of " + layer, () -> isOneFile(node.daemon, node.containerd, layer));
        node.collectGarbage();
        assertThat(node.downloaded(image)).containsOnly(true);
    }

    @Test
    void row24OfWhatIsPulledThroughTheMirrorOneCopyIsLeft() throws IOException, InterruptedException {
        try (Containerd containerd = Containerd.start(temp.resolve("c1"))) {
            NodeProcess node = cluster.start(sharing("n1", "known"));
            containerd.mirror(Cluster.REGISTRY, node.mirror(), Cluster.NOBODY);
            containerd.pull(IMAGE);
            SampleImage.Blob layer = largest(image);
            Cluster.awaitIdle(node);
            try (FileChannel reader = FileChannel.open(Cluster.storedFile(node, layer))) {
                for (SampleImage.Blob blob : image.contentOf(platform)) {
                    Cluster.await("one copy of " + blob, () -> isOneFile(node, containerd, blob));
                }

                byte[] read = Channels.newInputStream(reader).readAllBytes();

                assertThat(Digest.of(read)).as("who has the old file goes on").isEqualTo(layer.digest());
            }
            assertThat(Cluster.fetch(node, layer.digest())).isEqualTo(layer.bytes());
            Cluster.assertHas(containerd, image);
        }
    }

    @Test
    void row24WhatContainerdDeletesGoesWhenRunningAnswersHaveEnded() throws IOException, InterruptedException {
        image = cluster.pushAnother(2, List.of(new Layer(40 * MIB, Compression.NONE)));
        platform = image.platforms().getFirst();
        SampleImage.Blob layer = largest(image);
        try (Containerd containerd = Containerd.start(temp.resolve("c1"))) {
            containerd.direct(Cluster.REGISTRY, cluster.registry().url());
            containerd.pull(IMAGE);
            NodeProcess node = cluster.start(sharing("n1", "known"));
            Cluster.await("the layer to be shared", () -> isOneFile(node, containerd, layer));
            URI url = node.mirror().resolve("/v2/team/app/blobs/" + layer.digest() + "?ns=" + Cluster.REGISTRY);
            try (InputStream answer = url.toURL().openStream()) {
                byte[] begin = answer.readNBytes(1);

                assertThat(containerd
                                .ctr(Cluster.CEILING, "images", "rm", "--sync", IMAGE.toString())
                                .exit())
                        .isZero();

                for (SampleImage.Blob blob : image.contentOf(platform)) {
                    Cluster.await(blob + " to go", () -> !Files.exists(Cluster.storedFile(node, blob)));
                }
                MessageDigest hash = Digest.hasher();
                hash.update(begin);
                hash.update(answer.readAllBytes());
                assertThat(Digest.ofBytes(hash.digest())).isEqualTo(layer.digest());
            }
            assertThat(Cluster.ringpull(node, "status")).doesNotContain("not shared");
        }
    }

    /** Nobody but containerd says what the image's tag means, as no registry can be reached. */
    @Test
    @LongRun
    void importedImagesAreSharedOnlyWhereAllIs() throws IOException, InterruptedException {
        TestCertificates authority = new TestCertificates(temp, "ring");
        try (Containerd containerd = Containerd.start(temp.resolve("c1"))) {
            importImage(containerd);
            NodeProcess known = cluster.start(sharing("n1", "known"));
            NodeProcess all = cluster.start(certified(sharing("n2", "all"), authority));
            NodeProcess other =
                    cluster.start(certified(cluster.config("n3", Cluster.NOBODY).joining(all.control()), authority));
            Cluster.awaitAllEligible(List.of(all, other));
            Cluster.awaitHolder(other, all, image.contentOf(platform));
            Cluster.awaitHolder(other, all.name(), NameMark.digest(IMAGE));
            Containerd second = cluster.containerd("c2", other.mirror(), Cluster.NOBODY);

            second.pull(IMAGE);

            Cluster.assertHas(second, image);
            assertThat(cluster.blobBytesRead()).isZero();
            assertThat(Files.exists(Cluster.storedFile(known, largest(image))))
                    .as("nobody knows who may read it")
                    .isFalse();

            assertThat(all.stop()).isZero();
            cluster.start(certified(sharing("n2", "known"), authority));

            Cluster.await(
                    "the image to be shared no more", () -> !Files.exists(Cluster.storedFile(all, largest(image))));
        }
    }

    private static NodeConfig certified(NodeConfig config, TestCertificates authority) throws IOException {
        Config.Tls files = authority.member("demo", config.name(), Instant.now());
        return config.certificates(files.cert(), files.key(), files.ca());
    }

    /** As from a file that somebody has brought: containerd learns no registry that has it. */
    private void importImage(Containerd containerd) throws IOException, InterruptedException {
        Path file = temp.resolve("image.tar");
        List<String> tar = List.of("tar", "-C", image.layout().toString(), "-cf", file.toString(), ".");
        assertThat(Programs.run(temp.resolve("tar.out"), Cluster.CEILING, tar).exit())
                .isZero();
        Programs.Outcome imported = containerd.ctr(
                Cluster.CEILING,
                "images",
                "import",
                "--base-name",
                IMAGE.repository().toString(),
                "--no-unpack",
                file.toString());
        assertThat(imported.exit()).as(imported.output()).isZero();
    }

    private static SampleImage.Blob largest(SampleImage image) {
        return image.platforms().getFirst().blobs().stream()
                .max(Comparator.comparingLong(SampleImage.Blob::bytes))
                .orElseThrow();
    }
}
