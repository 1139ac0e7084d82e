package ringpull.bench;

import com.google.common.base.Suppliers;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.function.Supplier;
import java.util.stream.Stream;
import ringpull.bench.EverydayNode.Way;
import ringpull.bench.FarRegistry.Image;
import ringpull.bench.Timeline.Pull;
import ringpull.core.blob.Digest;
import ringpull.core.pki.RingSecret;
import ringpull.demo.NodeConfig;
import ringpull.demo.NodeProcess;

/** A ring of five nodes with a distant origin, and the pulls of each row of {@link Everyday}. */
final class EverydayRing {
    static final List<String> ROWS = List.of(
            "small",
            "ordinary",
            "ordinary-held",
            "private",
            "private-held",
            "large",
            "small-model",
            "shards",
            "beside-model",
            "new-daemon",
            "joined-daemon");

    /** The suffix of a row that compares the guide's installation with the mirror alone. */
    private static final String INSTALLED = "-installed";

    private static final int NODES = 5;
    private static final int HOLDERS = 3;
    private static final int MB = 1_000_000;
    static final List<Integer> SMALL = List.of(3_600_000, 1_400_000, 600);
    static final List<Integer> ORDINARY = List.of(
            29 * MB, 100, 3_500_000, 100 * MB, 600, 1_000, 12 * MB, 250, 400_000, 24 * MB, 1_400, 90_000, 6 * MB, 2_000,
            1_200_000);
    static final List<Integer> LARGE = List.of(1_000 * MB);
    private static final List<Integer> BESIDE_MODEL = List.of(3_600_000, 1_400_000, 600, 900, 30_000, 250, 300_000);
    private static final List<Integer> WARM_UP = List.of(20 * MB, 2 * MB, 100, 300, 500, 700, 900, 100_000);
    private static final long HOLDER_MBIT = 400;

    /** The ring reuses a tag's resolution for a second, which would spare a pull its round trips. */
    static final Duration TAG_EXPIRY = Duration.ofMillis(1_200);

    /**
     * A pull, and the pull by which its time is divided.
     *
     * @param unpacked the pull's layers that the unpacker took
     */
    record Comparison(Pull baseline, Pull pull, double unpacked) {
        Comparison(Pull baseline, Pull pull) {
            this(baseline, pull, 0);
        }
    }

    private final Run run;
    private final List<String> rows;
    private final FarRegistry registry = new FarRegistry();
    private final FarHub hub = new FarHub();

    /** It only keeps the holder's link busy, so all rounds use the same one. */
    private final Supplier<String> largeModel = Suppliers.memoize(() -> "hf://" + hub.publish(4, 96 * MB));

    private final EverydayNode.Setup setup;
    private final List<EverydayNode> nodes = new ArrayList<>();

    /** Pulls the images and models that are new to the ring, and is a holder in the other rows. */
    private final EverydayNode first;

    /** Pulls from other nodes. */
    private final EverydayNode last;

    /** With {@code --installed}, the node that has the guide's installation. It has no other task. */
    private final Optional<EverydayNode> installed;

    EverydayRing(Run run, List<String> rows, Started started) throws IOException, InterruptedException {
        this.run = run;
        this.rows = rows;
        Lab lab = Lab.open(run);
        List<String> names =
                Stream.concat(FarRegistry.HOSTS.stream(), FarHub.HOSTS.stream()).toList();
        lab.nameOwnAddress(names);
        NodeConfig.Certificates certificate = BenchCertificates.make(run).of("origin", names);
        FarServer origin = started.add(new FarServer(
                certificate,
                request -> FarHub.HOSTS.contains(request.host()) ? hub.answer(request) : registry.answer(request)));
        Path secret = run.file("secret");
        RingSecret.create().write(secret);
        setup = new EverydayNode.Setup(run, lab, origin, certificate.ca(), secret);
        while (nodes.size() < NODES) {
            boolean isInstalled = run.has("--installed") && nodes.size() == HOLDERS;
            nodes.add(new EverydayNode(setup, nodes.stream().findFirst(), isInstalled, started));
        }
        for (EverydayNode node : nodes) {
            node.daemon.awaitMembers(NODES);
        }
        first = nodes.getFirst();
        last = nodes.getLast();
        installed = run.has("--installed") ? Optional.of(nodes.get(HOLDERS)) : Optional.empty();
    }

    /** Each node pulls an image of its own and one of its neighbour, and a model if a row has one. */
    void warmUp() throws IOException, InterruptedException {
        List<Image> images =
                nodes.stream().map(_ -> registry.publish(WARM_UP, false)).toList();
        boolean hasModels = !Collections.disjoint(rows, List.of("small-model", "shards", "beside-model"));
        onAll(nodes, node -> {
            int own = nodes.indexOf(node);
            node.warmUp(List.of(images.get(own), images.get((own + 1) % NODES)));
            if (hasModels) {
                node.daemon.command("pull", "hf://" + hub.publish(1, 2 * MB));
            }
        });
        if (rows.contains("small-model") || rows.contains("shards")) {
            first.measure(hub.publish(1, 2 * MB), Way.RINGPULL);
        }
    }

    /** Measures each chosen row once, with new content. */
    Map<String, Comparison> round() throws IOException, InterruptedException {
        Map<String, Comparison> round = new LinkedHashMap<>();
        image(round, "small", SMALL, false);
        image(round, "ordinary", ORDINARY, false);
        image(round, "private", SMALL, true);
        image(round, "large", LARGE, false);
        model(round, "small-model", 1, 20 * MB);
        model(round, "shards", 4, 64 * MB);
        if (rows.contains("beside-model")) {
            put(round, "beside-model", besideModel(last), node -> besideModel(node).pull);
        }
        if (rows.contains("new-daemon")) {
            put(round, "new-daemon", newDaemon(false, false), _ -> newDaemon(false, true).pull);
        }
        if (rows.contains("joined-daemon")) {
            put(round, "joined-daemon", newDaemon(true, false), _ -> newDaemon(true, true).pull);
        }
        return round;
    }

    private interface Repeat {
        Pull on(EverydayNode node) throws IOException, InterruptedException;
    }

    /** Adds an image's row, and repeats its pull with the guide's installation, with other content of the same size. */
    private void put(Map<String, Comparison> round, String row, Comparison mirror, Repeat repeat)
            throws IOException, InterruptedException {
        round.put(row, mirror);
        if (installed.isPresent()) {
            EverydayNode node = installed.get();
            double before = node.daemon.unpackedLayers();
            Pull pull = repeat.on(node);
            round.put(row + INSTALLED, new Comparison(mirror.pull, pull, node.daemon.unpackedLayers() - before));
        }
    }

    /** The row of a new image and that of the same image on other nodes share the direct pull. */
    private void image(Map<String, Comparison> round, String row, List<Integer> sizes, boolean isPrivate)
            throws IOException, InterruptedException {
        String heldRow = row + "-held";
        if (!rows.contains(row) && !rows.contains(heldRow)) {
            return;
        }
        Image image = registry.publish(sizes, isPrivate);
        sync();
        Pull direct = first.measure(image, Way.DIRECT);
        if (rows.contains(row)) {
            put(
                    round,
                    row,
                    new Comparison(direct, pullNew(first, image)),
                    node -> pullNew(node, registry.publish(sizes, isPrivate)));
        } else {
            first.hold(image);
        }
        if (rows.contains(heldRow)) {
            put(round, heldRow, new Comparison(direct, pullHeld(last, image)), node -> {
                Image other = registry.publish(sizes, isPrivate);
                first.hold(other);
                return pullHeld(node, other);
            });
        }
    }

    private Pull pullNew(EverydayNode node, Image image) throws IOException, InterruptedException {
        sync();
        return node.measure(image, Way.RINGPULL);
    }

    /** The first node must have the image. */
    private Pull pullHeld(EverydayNode node, Image image) throws IOException, InterruptedException {
        onAll(nodes.subList(1, HOLDERS), holder -> holder.hold(image));
        awaitHolders(node, List.of(image), HOLDERS);
        return node.measure(image, Way.RINGPULL);
    }

    private void model(Map<String, Comparison> round, String row, int shards, int shardBytes)
            throws IOException, InterruptedException {
        if (rows.contains(row)) {
            String model = hub.publish(shards, shardBytes);
            sync();
            round.put(row, new Comparison(first.measure(model, Way.DIRECT), first.measure(model, Way.RINGPULL)));
        }
    }

    private Comparison besideModel(EverydayNode node) throws IOException, InterruptedException {
        String model = largeModel.get();
        first.daemon.command("pull", model);
        List<Image> images = twoHeldImages(node, BESIDE_MODEL);
        setup.lab().limitSending(first.host, HOLDER_MBIT);
        Pull idle = node.measure(images.getFirst(), Way.RINGPULL);
        long sent = Lab.sentBy(List.of(first.host));
        Process download = run.start(NodeProcess.command(List.of("pull", "--socket=" + node.daemon.socket(), model))
                .toArray(String[]::new));
        run.await("the model's download", () -> Lab.sentBy(List.of(first.host)) > sent + 30 * MB);
        Pull beside = node.measure(images.getLast(), Way.RINGPULL);
        setup.lab().unlimitSending(first.host);
        if (download.waitFor() != 0) {
            throw new IOException("the model's download failed: " + Files.readString(run.log()));
        }
        node.daemon.removeNamed(model);
        return new Comparison(idle, beside);
    }

    private Comparison newDaemon(boolean awaitsRing, boolean isInstalled) throws IOException, InterruptedException {
        List<Image> images = twoHeldImages(last, SMALL);
        try (Started started = new Started()) {
            EverydayNode node = new EverydayNode(setup, Optional.of(first), isInstalled, started);
            if (awaitsRing) {
                node.daemon.awaitJoined();
            }
            Pull firstPull = node.measure(images.getFirst(), Way.RINGPULL);
            return new Comparison(node.measure(images.getLast(), Way.RINGPULL), firstPull);
        }
    }

    private List<Image> twoHeldImages(EverydayNode node, List<Integer> sizes) throws IOException, InterruptedException {
        List<Image> images = List.of(registry.publish(sizes, false), registry.publish(sizes, false));
        for (Image image : images) {
            first.hold(image);
        }
        awaitHolders(node, images, 1);
        return images;
    }

    /** A private layer cannot be looked up by its digest, so the pause is all the time that its announcements get. */
    private void awaitHolders(EverydayNode node, List<Image> images, int count)
            throws IOException, InterruptedException {
        sync();
        Thread.sleep(TAG_EXPIRY);
        for (Image image : images) {
            for (Digest layer : image.isPrivate() ? List.<Digest>of() : image.layers()) {
                node.daemon.awaitHolders(layer.hex(), count);
            }
        }
    }

    /** Flushes earlier writes, so that the next pull does not wait for them. */
    private void sync() throws IOException, InterruptedException {
        run.seconds("sync", "-f", run.directory().toString());
    }

    private interface Step {
        void on(EverydayNode node) throws IOException, InterruptedException;
    }

    private static void onAll(List<EverydayNode> nodes, Step step) throws IOException, InterruptedException {
        List<Callable<EverydayNode>> steps = nodes.stream()
                .<Callable<EverydayNode>>map(node -> () -> {
                    step.on(node);
                    return node;
                })
                .toList();
        try (ExecutorService threads = Executors.newCachedThreadPool()) {
            for (Future<EverydayNode> done : threads.invokeAll(steps)) {
                done.get();
            }
        } catch (ExecutionException e) {
            throw new IOException(e.getMessage(), e);
        }
    }
}
