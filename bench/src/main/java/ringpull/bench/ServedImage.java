package ringpull.bench;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collections;
import java.util.List;
import ringpull.core.blob.ImageName;
import ringpull.demo.SampleImage;

/** An image that nginx serves, named by its manifest's digest, and the folder that contains it. */
record ServedImage(ImageName name, Path layout, List<SampleImage.Blob> layers) {
    /** The image's tag in the layout. */
    static final String TAG = "v1";

    static final int LAYERS = 10;
    private static final String REPOSITORY = "bench/image";

    /** Writes and serves ten layers that need no inflating. The folder is an OCI layout. */
    static ServedImage write(Run run, Path www, int number, long bytes) throws IOException {
        SampleImage.Layer layer = new SampleImage.Layer(bytes / LAYERS, SampleImage.Compression.GZIP);
        Path layout = run.file("image" + number);
        SampleImage image = SampleImage.write(layout, TAG, 100L * number, Collections.nCopies(LAYERS, layer));
        return serve(www, layout, image.platforms().getFirst());
    }

    static ServedImage serve(Path www, Path layout, SampleImage.Platform platform) throws IOException {
        Path repository = www.resolve("v2").resolve(REPOSITORY);
        Files.writeString(Files.createDirectories(repository).resolve("../../index.html"), "{}");
        link(platform.manifest(), repository.resolve("manifests"));
        for (SampleImage.Blob blob : platform.blobs()) {
            link(blob, repository.resolve("blobs"));
        }
        ImageName name = ImageName.parse(BenchNode.REGISTRY + "/" + REPOSITORY + "@"
                + platform.manifest().digest());
        return new ServedImage(name, layout, platform.layers());
    }

    private static void link(SampleImage.Blob blob, Path folder) throws IOException {
        Files.createLink(Files.createDirectories(folder).resolve(blob.digest().toString()), blob.file());
    }

    /** Writes all layers, one after another, to a file. */
    Path concatenate(Path file) throws IOException {
        try (OutputStream out = Files.newOutputStream(file)) {
            for (SampleImage.Blob layer : layers) {
                Files.copy(layer.file(), out);
            }
        }
        return file;
    }

    /** A layer's path at a registry. */
    static String path(SampleImage.Blob layer) {
        return "/v2/" + REPOSITORY + "/blobs/" + layer.digest();
    }
}
