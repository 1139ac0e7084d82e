package ringpull.demo;

import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import picocli.CommandLine;
import ringpull.cli.pull.PullCommand;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.demo.SampleImage.Compression;
import ringpull.demo.SampleImage.Layer;

/**
 * The everyday pulls of the daemon that records an AOT cache. A class that is missing from the cache delays the first pull that needs
 * it, so that daemon takes each role here: it reads from a holder, is a holder, and is the home of tags and blobs. Homes are chosen by
 * a hash of random ids, so the other daemons are stopped one by one until it is the home of everything.
 */
final class Rehearsal {
    /** The mirror has extra steps for containerd. */
    private static final String AGENT = "containerd/v2 ringpull-demo";

    /** One layer has several chunks, one has a single chunk, and one is small enough for its home to fetch it. */
    private static final List<Layer> LAYERS = List.of(
            new Layer(2500 << 10, Compression.GZIP),
            new Layer(200 << 10, Compression.GZIP),
            new Layer(4 << 10, Compression.GZIP));

    /** With two daemons, one of them is the home of all these repositories in 1 of 32 recordings. */
    private static final int REPOSITORIES = 6;

    private final Path directory;
    private final DemoOrigin origin;
    private final DemoRing ring;
    private int images;

    /** @param origin must be a {@linkplain CountingRegistry#startHosted hosted} registry */
    Rehearsal(Path directory, DemoOrigin origin, DemoRing ring) {
        this.directory = directory;
        this.origin = origin;
        this.ring = ring;
    }

    /** Leaves only the last daemon running, which is the one that records. */
    void run() throws IOException, InterruptedException {
        DemoRing.Node recorded = ring.nodes().getLast();
        DemoRing.Node other = ring.nodes().getFirst();
        ring.stop(ring.nodes().get(1));
        inTurn(other, recorded, publish("team/theirs", image(LAYERS)));
        inTurn(recorded, other, publish("team/ours", image(LAYERS)));
        for (int i = 0; i < REPOSITORIES; i++) {
            ImageName tiny = publish("team/tiny-" + i, image(List.of(LAYERS.getLast())));
            var _ = pull(i % 2 == 0 ? other : recorded, tiny);
        }
        inTurn(other, recorded, publish(TokenGate.PRIVATE + "theirs", image(LAYERS)));

        ring.stop(other);
        var _ = pull(recorded, publish("team/alone", image(LAYERS)));
        var _ = pull(recorded, publish(TokenGate.PRIVATE + "alone", image(LAYERS)));
        command(recorded, publish("team/command", image(LAYERS)));
    }

    private SampleImage image(List<Layer> layers) throws IOException {
        images++;
        // Consecutive seeds would give two images the same layer.
        return SampleImage.write(directory.resolve(Integer.toString(images)), "v1", 100L * images, layers);
    }

    private ImageName publish(String repository, SampleImage image) {
        origin.counter().orElseThrow().add(repository, "v1", image);
        return ImageName.parse(origin.image().repository().registry() + "/" + repository + ":v1");
    }

    /** Pulls an image on one node from the registry, and then on another from that node. */
    private void inTurn(DemoRing.Node first, DemoRing.Node second, ImageName image)
            throws IOException, InterruptedException {
        Map<Digest, Long> content = pull(first, image);
        if (!isPrivate(image)) { // a private blob is not listed under its digest
            ring.awaitKnown(second, first, content.keySet());
        }
        var _ = pull(second, image);
    }

    private static boolean isPrivate(ImageName image) {
        return image.repository().path().startsWith(TokenGate.PRIVATE);
    }

    /** Pulls as containerd does: without a token first, and with one after the challenge. */
    private static Map<Digest, Long> pull(DemoRing.Node node, ImageName image)
            throws IOException, InterruptedException {
        try (BuiltinClient anonymous = new BuiltinClient(node.daemon().mirror(), Map.of("User-Agent", AGENT))) {
            return anonymous.pull(image);
        } catch (IOException e) {
            if (!isPrivate(image)) {
                throw e;
            }
        }
        try (BuiltinClient user = new BuiltinClient(
                node.daemon().mirror(), Map.of("User-Agent", AGENT, "Authorization", TokenGate.LOGIN))) {
            return user.pull(image);
        }
    }

    /** Runs {@code ringpull pull}, without the user's logins. */
    private static void command(DemoRing.Node node, ImageName image) throws IOException {
        StringWriter output = new StringWriter();
        int exitCode = new CommandLine(new PullCommand(false, Map.of()))
                .setOut(new PrintWriter(output))
                .setErr(new PrintWriter(output))
                .execute("--socket=" + node.daemon().socket(), image.toString());
        if (exitCode != 0) {
            throw new IOException("ringpull pull failed: " + output);
        }
    }
}
