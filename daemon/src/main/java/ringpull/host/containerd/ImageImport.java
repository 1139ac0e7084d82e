package ringpull.host.containerd;

import com.google.protobuf.ByteString;
import containerd.types.Descriptor;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.MalformedManifest;
import ringpull.core.manifest.ManifestJson;
import ringpull.core.manifest.ManifestType;

/**
 * Imports an image from this node's daemon into containerd, so that a container starts without a pull. A lease protects
 * the content until the image record exists. Used by one thread, but any thread may close it.
 */
public final class ImageImport implements AutoCloseable {
    /** The namespace of kubelet's images. */
    public static final String KUBELET = "k8s.io";

    private final LeasedContent containerd;
    private final String namespace;
    private final Set<Digest> configs = new HashSet<>();

    /** Receives the progress and the result of each blob. */
    public interface Progress {
        /** @param bytes bytes written so far */
        void writes(Blob blob, long bytes);

        /** @param written false if containerd already had the blob */
        void has(Blob blob, boolean written);
    }

    /** Reads the blobs of a private image, which the mirror does not serve. containerd verifies them. */
    public interface PrivateBlobs {
        InputStream open(Digest digest) throws IOException;
    }

    /** @param role index, manifest, config or layer */
    public record Blob(String digest, String role, long sizeBytes) {}

    /**
     * The result of an import.
     *
     * @param names the image's names in containerd, starting with the requested one
     */
    public record Result(String namespace, List<String> names, int blobs, int blobsWritten, long bytesWritten) {}

    private ImageImport(LeasedContent containerd, String namespace) {
        this.containerd = containerd;
        this.namespace = namespace;
    }

    /** @throws IOException if containerd is unreachable, or this user may not access it */
    public static ImageImport open(Path socket, String namespace) throws IOException {
        return new ImageImport(LeasedContent.open(socket, namespace), namespace);
    }

    /**
     * Writes the blobs that containerd lacks, and then the image records.
     *
     * @param mirror the URL of the daemon's mirror
     * @param image {@code registry/path:tag} or {@code registry/path@digest}
     * @param root the digest that the image resolves to
     * @param downloaded the digests of the image's blobs that the daemon has downloaded
     */
    public Result run(
            URI mirror,
            Optional<PrivateBlobs> privateBlobs,
            String image,
            String root,
            Set<String> downloaded,
            Progress progress)
            throws IOException, InterruptedException {
        ImageName name = ImageName.parse(image);
        try (MirrorClient daemon = new MirrorClient(mirror, false)) {
            Copy copy = new Copy(daemon, privateBlobs, name, downloaded, progress);
            Descriptor target = copy.manifest(Digest.parse(root));
            List<String> names = names(name, root);
            // The name with the digest comes first. The CRI plugin creates the record for the image ID only when it
            // sees a record that it does not manage yet, and a tag that has moved is still labeled as managed.
            for (String each : names.reversed()) {
                containerd.name(each, target);
            }
            return new Result(namespace, names, copy.done.size(), copy.written, copy.writtenBytes);
        }
    }

    /**
     * Makes a config keep a snapshot and those below it, as containerd does when it has unpacked an image. The digests come from the
     * daemon, so no other image is touched, and no reference is replaced.
     */
    public void refer(String config, String snapshot) throws IOException {
        Digest own = Digest.tryParse(config)
                .filter(imported ->
                        configs.contains(imported) && Digest.tryParse(snapshot).isPresent())
                .orElseThrow(() -> new IOException("the daemon has named a snapshot of another image"));
        if (!containerd.labels(own).containsKey(Snapshotter.REFERENCE)) {
            containerd.label(own, Map.of(Snapshotter.REFERENCE, snapshot));
        }
    }

    /** Returns the names to create. kubelet also looks up an image by its digest. */
    private List<String> names(ImageName image, String root) {
        Stream<String> byDigest =
                namespace.equals(KUBELET) ? Stream.of(image.repository() + "@" + root) : Stream.empty();
        return Stream.concat(Stream.of(image.toString()), byDigest).distinct().toList();
    }

    /** Releases the lease. containerd then deletes the blobs of an incomplete import. */
    @Override
    public void close() throws IOException {
        containerd.close();
    }

    /** Copies one image, children first. */
    private final class Copy {
        private final MirrorClient daemon;
        private final Optional<PrivateBlobs> privateBlobs;
        private final ImageName image;
        private final Set<String> downloaded;
        private final Progress progress;
        private final Set<Digest> done = new HashSet<>();
        private int written;
        private long writtenBytes;

        Copy(
                MirrorClient daemon,
                Optional<PrivateBlobs> privateBlobs,
                ImageName image,
                Set<String> downloaded,
                Progress progress) {
            this.daemon = daemon;
            this.privateBlobs = privateBlobs;
            this.image = image;
            this.downloaded = downloaded;
            this.progress = progress;
        }

        Descriptor manifest(Digest digest) throws IOException, InterruptedException {
            MirrorClient.Manifest manifest = read(digest);
            ByteString json = manifest.json();
            List<ContentPart> children = new ArrayList<>();
            ContentPart.Role role = ContentPart.Role.MANIFEST;
            switch (parse(digest, json)) {
                case ManifestJson.Parsed.Index(var manifests) -> {
                    role = ContentPart.Role.INDEX;
                    for (ManifestJson.Child child : manifests) {
                        if (downloaded.contains(child.digest().toString())) {
                            manifest(child.digest());
                            children.add(new ContentPart(
                                    child.digest(),
                                    child.sizeBytes(),
                                    child.mediaType(),
                                    ContentPart.Role.MANIFEST,
                                    "",
                                    false));
                        }
                    }
                }
                case ManifestJson.Parsed.Manifest(ContentPart config, var layers) -> {
                    configs.add(config.digest());
                    children.add(config);
                    children.addAll(layers);
                    blobs(children);
                }
                case ManifestJson.Parsed.Artifact(var blobs) -> {
                    children.addAll(blobs);
                    blobs(children);
                }
            }
            ContentPart self = new ContentPart(digest, json.size(), manifest.mediaType(), role, "", false);
            put(self, json::newInput, children);
            return Descriptor.newBuilder()
                    .setMediaType(manifest.mediaType())
                    .setDigest(digest.toString())
                    .setSize(json.size())
                    .build();
        }

        private MirrorClient.Manifest read(Digest digest) throws IOException, InterruptedException {
            if (privateBlobs.isEmpty()) {
                return daemon.manifest(image.repository(), digest);
            }
            try (InputStream in = privateBlobs.get().open(digest)) {
                byte[] json = in.readNBytes(ManifestJson.BYTES_MAX);
                return new MirrorClient.Manifest(
                        ManifestType.of(json).orElseThrow(() -> new IOException(digest + " is not a manifest")),
                        ByteString.copyFrom(json));
            }
        }

        private static ManifestJson.Parsed parse(Digest digest, ByteString json) throws IOException {
            try {
                return ManifestJson.parse(digest, ByteBuffer.wrap(json.toByteArray()), "");
            } catch (MalformedManifest e) {
                throw new IOException(e.getMessage(), e);
            }
        }

        private void blobs(List<ContentPart> parts) throws IOException, InterruptedException {
            for (ContentPart part : parts) {
                if (!downloaded.contains(part.digest().toString())) {
                    throw new IOException("the daemon does not fetch " + part.digest()
                            + ", which is a foreign layer with URLs of its own: have containerd pull " + image
                            + " itself");
                }
            }
            for (ContentPart part : parts) {
                put(
                        part,
                        () -> privateBlobs.isPresent()
                                ? privateBlobs.get().open(part.digest())
                                : daemon.blob(image.repository(), part.digest()),
                        List.of());
            }
        }

        private void put(ContentPart part, LeasedContent.Source source, List<ContentPart> children)
                throws IOException, InterruptedException {
            if (!done.add(part.digest())) {
                return;
            }
            Blob blob = new Blob(part.digest().toString(), part.role().toString(), part.sizeBytes());
            boolean isNew =
                    containerd.write(part.digest(), part.sizeBytes(), source, bytes -> progress.writes(blob, bytes));
            written += isNew ? 1 : 0;
            writtenBytes += isNew ? part.sizeBytes() : 0;
            var labels = ContentLabels.missing(containerd.labels(part.digest()), children, image.repository());
            if (!labels.isEmpty()) {
                containerd.label(part.digest(), labels);
            }
            progress.has(blob, isNew);
        }
    }
}
