package ringpull.demo;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.demo.SampleImage.Compression;
import ringpull.demo.SampleImage.Layer;

/**
 * The source of the demo's image.
 *
 * @param endpoint the registry URL for clients
 * @param registries the registry entries for the daemons' configuration
 * @param counter the embedded registry; empty for a real one
 * @param expected the digests that a client must have after the pull; empty if they are not known in advance
 */
record DemoOrigin(
        ImageName image,
        URI endpoint,
        List<NodeConfig.Registry> registries,
        Optional<CountingRegistry> counter,
        Optional<Set<Digest>> expected) {
    private static final ImageName SAMPLE = ImageName.parse("registry.demo.test/ringpull/sample:v1");
    private static final long SEED = 1;
    private static final long SMALL_LAYER = 4096;

    /**
     * Creates a sample image of about the given size, and starts a counting registry that serves it.
     *
     * @param caFile if present, the registry behaves like a hosted one, and its CA's certificate is written there
     */
    static DemoOrigin sample(Path layout, long bytes, Optional<Path> caFile, Cleanup cleanup) throws IOException {
        SampleImage image = SampleImage.write(layout, SAMPLE.reference(), SEED, layers(bytes));
        CountingRegistry registry =
                caFile.isPresent() ? CountingRegistry.startHosted(caFile.get()) : CountingRegistry.start();
        cleanup.add(registry::close);
        registry.add(SAMPLE.repository().path(), SAMPLE.reference(), image);
        Set<Digest> expected = image.contentOf(image.platforms().getFirst()).stream()
                .map(SampleImage.Blob::digest)
                .collect(Collectors.toSet());
        return new DemoOrigin(
                SAMPLE,
                registry.endpoint(),
                List.of(new NodeConfig.Registry(
                        SAMPLE.repository().registry(),
                        List.of(registry.endpoint()),
                        Optional.empty(),
                        Optional.empty(),
                        caFile)),
                Optional.of(registry),
                Optional.of(expected));
    }

    private static List<Layer> layers(long bytes) {
        return List.of(
                new Layer(bytes / 2, Compression.GZIP),
                new Layer(bytes / 4, Compression.ZSTD),
                new Layer(bytes / 4, Compression.NONE),
                new Layer(SMALL_LAYER, Compression.GZIP));
    }

    /** Uses an image in a real registry that requires no credentials. */
    static DemoOrigin real(ImageName image) {
        String registry = image.repository().registry();
        String host = registry.equals("docker.io") ? "registry-1.docker.io" : registry;
        return new DemoOrigin(image, URI.create("https://" + host), List.of(), Optional.empty(), Optional.empty());
    }
}
