package ringpull.cli.pull;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.ServerSocketChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.api.client.ControlClient;
import ringpull.api.client.PullStream;
import ringpull.api.control.TestDaemon;
import ringpull.api.control.TestImages;
import ringpull.api.control.TestImages.Entry;
import ringpull.cli.DaemonFixture;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.v1.Contents;
import ringpull.v1.FetchRequest;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.ResolveRequest;

/** {@code ringpull pull} against a daemon that really fetches. */
class PullTest extends DaemonFixture {
    @Test
    void plainLinesSayWhereEachBlobCameFrom() throws IOException {
        daemon.publish(config);
        daemon.publish("tag", TestImages.manifest(config, layer, otherLayer));
        Digest here = daemon.hold(layer);
        Digest fromNeighbour = daemon.giveTo(nodeB, otherLayer);

        Ran ran = ringpull("pull", IMAGE);

        assertThat(ran.exitCode()).as(ran.err()).isZero();
        assertThat(ran.err()).isEmpty();
        assertThat(ran.out())
                .containsPattern("manifest +sha256:\\w+  \\d+ B  done, from memory://origin")
                .containsPattern("config +" + Digest.of(config) + "  20 B  done, from memory://origin")
                .containsPattern("layer +" + here + "  2.9 KiB  already here")
                .containsPattern("layer +" + fromNeighbour + "  3.0 MiB  done, from node-b")
                .containsPattern(IMAGE + " is sha256:")
                .containsPattern("4 blobs in \\d+\\.\\d s: 3.0 MiB from other nodes, \\d+ B from the registry,"
                        + " 2.9 KiB already here")
                .doesNotContain("\u001b");
        assertThat(daemon.store.find(fromNeighbour)).isPresent();
    }

    /** Before anything is fetched. */
    @ParameterizedTest
    @CsvSource({
        "docker,            2, '--into takes containerd or containerd:NAMESPACE'",
        "containerd:,       2, '--into takes containerd or containerd:NAMESPACE'",
        "containerd:a b,    2, '--into takes containerd or containerd:NAMESPACE'",
        "containerd:k8s.io, 1, 'check that containerd is running'"
    })
    void reportsUnusableTargetFirst(String into, int exitCode, String why) {
        publish(layer);

        Ran ran = ringpull("pull", IMAGE, "--into", into, "--address", directory + "/none.sock");

        assertThat(ran.exitCode()).isEqualTo(exitCode);
        assertThat(ran.err()).contains(why);
        assertThat(daemon.origin.opens()).isZero();
    }

    /** Somebody has stopped it, and its socket is still there. */
    @Test
    void aSocketWhereNobodyAnswersIsNamed() throws IOException {
        Path socket = directory.resolve("dead.sock");
        ServerSocketChannel.open(StandardProtocolFamily.UNIX)
                .bind(UnixDomainSocketAddress.of(socket))
                .close();

        Ran ran = ringpull("pull", IMAGE, "--into", "containerd", "--address", socket.toString());

        assertThat(ran.exitCode()).isEqualTo(1);
        assertThat(ran.err()).contains("cannot connect to containerd's socket " + socket);
    }

    /** One that does not come keeps no other from coming. */
    @Test
    void severalNamesAndThoseOfAFileArePulled() throws IOException {
        publish(layer);
        daemon.publish("other", TestImages.manifest(config, otherLayer));
        daemon.publish(otherLayer);
        Path file = Files.writeString(
                directory.resolve("names"), "# for all nodes\n\n" + TestDaemon.REPOSITORY + ":other # newer\n");

        Ran ran = ringpull("pull", "--file", file.toString(), TestDaemon.REPOSITORY + ":none", IMAGE);

        assertThat(ran.exitCode()).isEqualTo(1);
        assertThat(ran.err()).contains(TestDaemon.REPOSITORY + ":none: ", "1 of 3 pulls failed");
        assertThat(daemon.store.find(Digest.of(layer))).isPresent();
        assertThat(daemon.store.find(Digest.of(otherLayer))).isPresent();
        assertThat(ringpull("pull").err()).contains("name an image or a model");
        Files.writeString(file, "# files\nhttps://" + TestDaemon.REPOSITORY + ":none\n");
        assertThat(ringpull("pull", "-f", file.toString()).err()).contains(file + ":2: ", "add --to or --sha256");
    }

    @Test
    void namesThatCannotBeListedDoNotStopTheOthers() throws IOException {
        publish(layer);
        String missing = "file://" + directory + "/none";
        String unshared = "file://" + Files.writeString(directory.resolve("unshared"), "a");

        assertThat(ringpull("pull", "--atomic", "--to=" + directory + "/to", missing, IMAGE)
                        .exitCode())
                .isEqualTo(5);
        assertThat(directory.resolve("to")).doesNotExist();
        Ran ran = ringpull("pull", missing, "file://relative", unshared, "A B", IMAGE);

        assertThat(ran.exitCode()).as(ran.err()).isEqualTo(1);
        assertThat(ran.err()).contains(missing + ": ", "file://relative: ", unshared + ": ", "4 of 5 pulls failed");
        assertThat(daemon.store.find(Digest.of(layer))).isPresent();
    }

    @Test
    void blobsThatResolvingDownloadsAreNotAlreadyHere() throws IOException {
        publish(otherLayer);
        Digest small = daemon.giveTo(nodeB, layer);

        assertThat(ringpull("pull", small.toString()).out()).contains("2.9 KiB from other nodes", " 0 B already here");
        assertThat(ringpull("pull", "--platform=linux/amd64", IMAGE).out()).contains(" 0 B already here");
    }

    @Test
    void secondPullAsksForNothing() {
        publish(layer);
        ringpull("pull", IMAGE);
        int opened = daemon.origin.opens();

        Ran again = ringpull("pull", IMAGE);

        assertThat(again.exitCode()).isZero();
        assertThat(again.out()).contains("0 B from other nodes, 0 B from the registry");
        assertThat(daemon.origin.opens()).isEqualTo(opened);
    }

    @Test
    void jsonHasEveryBlobAndTheSums() throws IOException {
        publish(layer, otherLayer);
        daemon.giveTo(nodeB, otherLayer);

        JsonNode json = ringpull("pull", IMAGE, "--json").json();

        assertThat(json.get("image").asText()).isEqualTo(IMAGE);
        assertThat(json.get("root").asText()).startsWith("sha256:");
        assertThat(json.get("failed").asInt()).isZero();
        assertThat(json.get("bytes_from_peers").asLong()).isEqualTo(otherLayer.length);
        assertThat(json.get("bytes_from_origin").asLong()).isGreaterThan(layer.length + config.length);
        assertThat(json.get("bytes_here").asLong()).isZero();
        assertThat(json.get("blobs"))
                .hasSize(4)
                .allSatisfy(blob -> assertThat(blob.get("state").asText()).isEqualTo("done"));
    }

    @Test
    void layerThatNobodyHasFailsThePullButNotTheOthers() {
        daemon.publish(config);
        daemon.publish(otherLayer);
        daemon.publish("tag", TestImages.manifest(config, layer, otherLayer));

        Ran ran = ringpull("pull", IMAGE);

        assertThat(ran.exitCode()).isEqualTo(1);
        assertThat(ran.err())
                .contains("1 of 4 blobs did not arrive")
                .contains("has no " + TestDaemon.REPOSITORY + "@" + Digest.of(layer));
        assertThat(ran.out()).containsPattern("layer +" + Digest.of(layer) + "  2.9 KiB  failed: ");
        assertThat(daemon.store.find(Digest.of(otherLayer))).isPresent();
    }

    @Test
    void layerLargerThanTheManifestSaysFails() {
        daemon.publish(config);
        Digest large = daemon.publish(otherLayer);
        daemon.publish(
                "tag",
                TestImages.manifest(
                        TestImages.descriptor(Digest.of(config), config.length, ""),
                        List.of(TestImages.descriptor(large, 7, ""))));

        Ran ran = ringpull("pull", IMAGE);

        assertThat(ran.exitCode()).isEqualTo(1);
        assertThat(ran.err()).contains("the manifest says 7 bytes");
    }

    @Test
    void fullStoreSaysWhichKeyToChange() {
        byte[] larger = TestImages.bytes((int) TestDaemon.QUOTA_BYTES + 1, 4);
        publish(larger);

        Ran ran = ringpull("pull", IMAGE);

        assertThat(ran.exitCode()).isEqualTo(1);
        assertThat(ran.err()).contains("not enough space").contains("[store] quota");
    }

    @Test
    void staleRegistryAnswerIsUsedAndReported() {
        publish(layer);
        assertThat(ringpull("pull", IMAGE).exitCode()).isZero();
        daemon.origin.reachable(false);

        Ran ran = ringpull("pull", IMAGE);

        assertThat(ran.exitCode()).isZero();
        assertThat(ran.err()).contains("the tag may have moved").containsPattern("\\d+ s ago");
    }

    @Test
    void everyPlatformOfAnIndexIfAsked() {
        byte[] amd = TestImages.manifest(config, layer);
        byte[] arm = TestImages.manifest(config, otherLayer);
        for (byte[] bytes : List.of(config, layer, otherLayer, amd, arm)) {
            daemon.publish(bytes);
        }
        byte[] index = TestImages.index(List.of(Entry.of("linux/amd64", amd), Entry.of("linux/arm64", arm)));
        daemon.publish("tag", index);

        assertThat(ringpull("pull", IMAGE, "--platform", "linux/amd64").exitCode())
                .isZero();
        assertThat(daemon.store.find(Digest.of(layer))).isPresent();
        assertThat(daemon.store.find(Digest.of(otherLayer))).isEmpty();

        assertThat(ringpull("pull", IMAGE, "--platform", "all").exitCode()).isZero();
        assertThat(daemon.store.find(Digest.of(otherLayer))).isPresent();
    }

    private static ImagePullEvent.Blob running(char digit, long received, long sizeBytes) {
        return ImagePullEvent.Blob.newBuilder()
                .setDigest("sha256:" + Character.toString(digit).repeat(64))
                .setRole("layer")
                .setReceivedBytes(received)
                .setSizeBytes(sizeBytes)
                .setState(ImagePullEvent.State.RUNNING)
                .build();
    }

    @Test
    void onATerminalBarsMoveAndLeaveLines() {
        StringWriter written = new StringWriter();
        AtomicLong nanos = new AtomicLong();
        PullView view = new PullView(new PrintWriter(written), true, nanos::get);

        view.show(running('a', 1 << 20, 4 << 20));
        nanos.addAndGet(Duration.ofSeconds(2).toNanos());
        view.show(running('a', 2 << 20, 4 << 20));
        view.show(running('a', 4 << 20, 4 << 20).toBuilder()
                .setState(ImagePullEvent.State.DONE)
                .build());
        view.end();

        String wipe = "\u001b[1F\u001b[J";
        assertThat(written.toString().split("\\R"))
                .containsExactly(
                        "layer  aaaaaaaaaaaa [##........]  25 % of 4.0 MiB",
                        wipe + "layer  aaaaaaaaaaaa [#####.....]  50 % of 4.0 MiB  512.0 KiB/s  4 s left",
                        wipe + "layer  aaaaaaaaaaaa  4.0 MiB  done");
    }

    @Test
    void nothingOnATerminalIsWiderThanItIs() {
        StringWriter written = new StringWriter();
        AtomicLong nanos = new AtomicLong();
        PullView view = new PullView(new PrintWriter(written), true, nanos::get);
        long most = (1L << 40) - (1L << 30);

        view.show(running('b', 0, most));
        nanos.addAndGet(Duration.ofSeconds(110).toNanos());
        view.show(running('b', (110 * 1023L) << 20, most));
        view.show(running('b', most, most).toBuilder()
                .setState(ImagePullEvent.State.FAILED)
                .setNote("the registry " + "said many words about it, ".repeat(9))
                .build());
        view.line("registry.example/team/image:tag is sha256:" + "c".repeat(64));

        assertThat(written.toString().replaceAll("\u001b\\[[0-9]*[FJ]", "").lines())
                .anySatisfy(line -> assertThat(line).endsWith("1023.0 MiB/s  15 min left"))
                .contains("  sha256:" + "c".repeat(64))
                .allSatisfy(line -> assertThat(line.length()).isLessThanOrEqualTo(80));
    }

    @Test
    void interruptReportsWhatContinues() {
        StringWriter written = new StringWriter();
        PullView view = new PullView(new PrintWriter(written), true, () -> 0);
        view.show(running('a', 1, 9));
        view.show(running('b', 1, 9));

        assertThat(view.interrupt())
                .contains("the daemon finishes the downloads")
                .contains("2 blobs");

        int printedChars = written.getBuffer().length();
        view.show(running('a', 2, 9));
        assertThat(written.getBuffer().length()).as("no bar returns").isEqualTo(printedChars);
    }

    @Test
    void theRateIsThatOfTheLastSeconds() {
        TransferRate rate = new TransferRate(0, 0);
        long second = Duration.ofSeconds(1).toNanos();
        assertThat(rate.text(100)).isEmpty();
        for (int i = 1; i <= 60; i++) {
            rate.add(i * second, Math.min(i, 30) * 1024L);
            assertThat(rate.bytesPerSecond())
                    .hasValue(i <= 30 ? 1024 : rate.bytesPerSecond().orElseThrow());
        }
        assertThat(rate.text(60 * 1024)).isEqualTo("stalled");
    }

    @Test
    void aLinkThatCompletesAChunkNowAndThenIsNotStalled() {
        TransferRate rate = new TransferRate(0, 0);
        for (int second = 1; second <= 120; second++) {
            rate.add(Duration.ofSeconds(second).toNanos(), (1 + second / 15L) << 20);
            assertThat(rate.text(100 << 20)).as("after %d s", second).endsWith(" left");
        }
    }

    @Test
    void elsewhereALongTransferGetsALineNowAndThen() {
        StringWriter written = new StringWriter();
        AtomicLong nanos = new AtomicLong();
        PullView view = new PullView(new PrintWriter(written), false, nanos::get);
        ImagePullEvent.Blob blob = ImagePullEvent.Blob.newBuilder()
                .setDigest("sha256:" + "a".repeat(64))
                .setRole("layer")
                .setSizeBytes(4 << 20)
                .setReceivedBytes(1 << 20)
                .setState(ImagePullEvent.State.RUNNING)
                .build();

        for (int second = 0; second <= 25; second++) {
            view.show(blob);
            nanos.addAndGet(Duration.ofSeconds(1).toNanos());
        }

        assertThat(written.toString().lines())
                .hasSize(2)
                .allSatisfy(line -> assertThat(line).endsWith("1.0 MiB of 4.0 MiB"));
    }

    @Test
    void whoWaitsForOtherPullsHearsOfItNowAndThen() {
        StringWriter written = new StringWriter();
        AtomicLong nanos = new AtomicLong();
        PullView view = new PullView(new PrintWriter(new StringWriter()), false, nanos::get);

        for (int ahead = 15; ahead >= 0; ahead--) {
            view.waits(ImagePullEvent.Queued.newBuilder().setAhead(ahead).build(), new PrintWriter(written));
            nanos.addAndGet(Duration.ofSeconds(1).toNanos());
        }

        assertThat(written.toString().lines())
                .containsExactly(
                        "ringpull: waits until another pull has ended; 15 begin before this one",
                        "ringpull: waits until another pull has ended; 5 begin before this one");
    }

    @Test
    void aBatchFailsIfABlobLeavesTheStoreBeforeItsEnd() throws Exception {
        daemon.publish("tag", TestImages.manifest(config, layer, otherLayer));
        Digest lost = daemon.hold(layer);
        daemon.origin.holdFrom(1 << 20);
        Set<String> here = new HashSet<>();
        try (ControlClient client = ControlClient.open(daemon.socket)) {
            Contents contents = client.resolve(
                    ResolveRequest.newBuilder().setName(IMAGE).setCopy(true).build(), _ -> {});
            FetchRequest both = FetchRequest.newBuilder()
                    .setBlob(FetchRequest.Blob.newBuilder()
                            .setRepository(contents.getRepository())
                            .setDigest(lost.toString()))
                    .addMoreDigests(daemon.publish(otherLayer).toString())
                    .build();
            try (PullStream call =
                    client.fetch(both, event -> here.add(event.getBlob().getDigest()))) {
                while (!here.contains(lost.toString())) {
                    assertThat(call.awaitBlob()).isTrue();
                }
                assertThat(daemon.store.remove(lost)).isTrue();
                daemon.origin.holdFrom(Long.MAX_VALUE);

                assertThatThrownBy(call::checkArrived).hasMessageContaining(lost + " is no longer in the store");
            }
        }
    }

    @Test
    void aPathWithoutASchemeIsShownWithIt() {
        String folder = String.valueOf(daemon.socket.getParent());

        assertThat(ringpull("pull", folder).err()).containsIgnoringWhitespaces("write file://" + folder);
        assertThat(ringpull("pull", folder + "/missing").err()).doesNotContain("file://");
    }
}
