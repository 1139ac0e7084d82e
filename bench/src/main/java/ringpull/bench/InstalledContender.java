package ringpull.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import ringpull.demo.SampleImage;

/** Ringpull as the guide installs it: the pulling node, which is the second, also has the unpacker and shares containerd's images. */
final class InstalledContender extends RingpullContender {
    static final String NAME = "installed";

    final RootServices services;
    final long unpackerPid;
    final long helperPid;

    /**
     * @param minBytes the value of {@code [unpack] min_size}
     * @param jvmFlags further flags for the three processes of the pulling node
     */
    InstalledContender(Testbed testbed, long imageBytes, boolean tls, long minBytes, List<String> jvmFlags)
            throws IOException, InterruptedException {
        super(NAME, testbed, imageBytes, tls);
        services = new RootServices(testbed.run, runtimes.get(PULLER), jvmFlags, testbed.started);
        unpackerPid = services.startUnpacker(List.of());
        helperPid = services.startHelper();
        servicePids.addAll(List.of(unpackerPid, helperPid));
        startDaemon("", List.of());
        // The machine's pressure would delay the background work for which the run waits.
        startDaemon(
                "[limits]\nback_off = false\n" + services.tables() + "min_size = '" + (minBytes >> 10) + " KiB'",
                jvmFlags);
    }

    BenchNode puller() {
        return daemons.get(PULLER);
    }

    void checkUnpacked(ServedImage image) throws IOException {
        for (SampleImage.Blob layer : image.layers()) {
            puller().checkUnpacked(layer.digest());
        }
    }

    /** Whether the later write of an unpacked image into containerd's content store has begun. */
    boolean hasBegunToWrite(ServedImage image) throws IOException {
        Path blobs = containerds.get(PULLER).contentStore();
        try (Stream<Path> ingests = Files.list(blobs.getParent().resolveSibling("ingest"))) {
            return ingests.findAny().isPresent()
                    || image.layers().stream()
                            .anyMatch(layer ->
                                    Files.exists(blobs.resolve(layer.digest().hex())));
        }
    }

    /** Waits until containerd has all layers, and the store has given up its own copies. */
    void awaitShared(ServedImage image) throws IOException, InterruptedException {
        for (SampleImage.Blob layer : image.layers()) {
            puller().awaitLinked(layer.digest().hex());
        }
    }
}
