package ringpull.volume.squashfs;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.layer.Declined;
import ringpull.core.layer.LayerReader;
import ringpull.core.limits.Pools;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.MalformedManifest;
import ringpull.core.manifest.ManifestJson;
import ringpull.core.text.SafeText;
import ringpull.v1.Contents;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.ResolveRequest;

/** An image that the daemon has granted to a connection, and that can be written as a squashfs file. Closing the client aborts that. */
public final class SquashfsImage {
    /** Changes when the same image would give a file with other content, so that no cached file is reused. */
    public static final int FORMAT = 2;

    private static final Pattern CONFIG =
            Pattern.compile("application/vnd\\.(oci\\.image\\.config|docker\\.container\\.image)\\.v1\\+json");
    private static final Pattern LAYER = Pattern.compile("application/vnd\\.(oci\\.image\\.layer\\.v1\\.tar"
            + "(\\+gzip|\\+zstd)?|docker\\.image\\.rootfs\\.diff\\.tar(\\.gzip|\\.zstd)?)");

    private final ControlClient daemon;
    private final Contents contents;
    private final Digest digest;
    private final ManifestJson.Parsed.Manifest manifest;

    /** @param layers a layer that the image has several times counts once */
    public record Written(long sizeBytes, int inodes, int layers) {}

    /** Is called from several threads. */
    public interface Progress {
        /** Receives the progress of downloads, and positions in the daemon's queue. */
        default void event(ImagePullEvent event) {}

        /** Bytes were read or written. */
        default void advanced() {}

        /**
         * The file may now grow to this size. An exception refuses that, and ends the build. A second attempt starts at 0 again.
         *
         * @param unwrittenBytes the free space that the file needs now
         */
        default void grows(long sizeBytes, long unwrittenBytes) throws IOException {}

        /** The file is complete, and is being synced. No more calls follow. */
        default void syncs() {}
    }

    private SquashfsImage(
            ControlClient daemon, Contents contents, Digest digest, ManifestJson.Parsed.Manifest manifest) {
        this.daemon = daemon;
        this.contents = contents;
        this.digest = digest;
        this.manifest = manifest;
    }

    /** Checks the tag, the access and the signature policy. Downloads only manifests. */
    public static SquashfsImage resolve(ControlClient daemon, ResolveRequest request, Consumer<ImagePullEvent> events)
            throws CommandFailed {
        Contents contents = daemon.resolve(request.toBuilder().setCopy(true).build(), events);
        DaemonBlobs blobs = new DaemonBlobs(daemon, contents, new Progress() {});
        Map<Digest, ManifestJson.Parsed.Manifest> images = new HashMap<>();
        for (String text : contents.getManifestsMap().keySet()) {
            Digest digest = Digest.parse(text);
            try {
                ByteBuffer json = ByteBuffer.wrap(blobs.manifest(digest));
                if (ManifestJson.parse(digest, json, "") instanceof ManifestJson.Parsed.Manifest manifest
                        && CONFIG.matcher(manifest.config().mediaType()).matches()) {
                    images.put(digest, manifest);
                }
            } catch (MalformedManifest e) {
                throw declined(request.getName(), Reason.MALFORMED, String.valueOf(e.getMessage()));
            }
        }
        if (images.size() != 1) {
            throw declined(
                    request.getName(),
                    Reason.UNSUPPORTED,
                    images.isEmpty()
                            ? "it is not a container image"
                            : "it has several platforms: select one with --platform");
        }
        Map.Entry<Digest, ManifestJson.Parsed.Manifest> image =
                images.entrySet().iterator().next();
        return new SquashfsImage(daemon, contents, image.getKey(), image.getValue());
    }

    /** The digest of the platform's manifest. */
    public Digest manifest() {
        return digest;
    }

    /** Whether the daemon has the whole image under private names. */
    private boolean hasPrivateManifest() {
        return !digest.hex().equals(contents.getManifestsMap().get(digest.toString()));
    }

    /** The daemon's remark for the user; may be empty. */
    public String note() {
        return contents.getNote();
    }

    /**
     * Downloads the layers and builds the file. It appears, or replaces a regular file, only when it is verified and on disk.
     *
     * @throws IOException a {@link CommandFailed}, or what {@link Progress#grows} has thrown
     */
    public Written write(Path file, Progress progress) throws IOException, InterruptedException {
        return write(file, false, progress);
    }

    /** @param isForApptainer whether to add Apptainer's files to the tree of enroot */
    public Written write(Path file, boolean isForApptainer, Progress progress)
            throws IOException, InterruptedException {
        DaemonBlobs blobs = new DaemonBlobs(daemon, contents, progress);
        try (LayerReader reader = new LayerReader(Pools.workers())) {
            ImageConfig config = config(blobs, isForApptainer);
            List<Build.Layer> layers = layers(config);
            boolean mayGuess = true;
            boolean wasEvicted = false;
            while (true) {
                boolean isPrivate = hasPrivateManifest() || blobs.hasPrivateBlob();
                BooleanSupplier isTooOpen = () -> !isPrivate && blobs.hasPrivateBlob();
                try (ImageFile out = ImageFile.create(file, isPrivate ? 0600 : 0644, isTooOpen, progress)) {
                    Written written = new Build(blobs, reader, out, mayGuess).run(layers, config, contents.getName());
                    out.place();
                    return written;
                } catch (Build.Misguessed e) {
                    mayGuess = false;
                } catch (CommandFailed e) {
                    if (isTooOpen.getAsBoolean()) {
                        continue; // with a new file, because another user may have opened this one
                    }
                    // A stored layer that does not fit into the user's share is not pinned, and can be evicted.
                    if (wasEvicted || !e.is(Reason.NOT_HELD)) {
                        throw e;
                    }
                    wasEvicted = true;
                }
            }
        } catch (Declined e) {
            throw declined(contents.getName(), reason(e.kind()), String.valueOf(e.getMessage()));
        }
    }

    private ImageConfig config(DaemonBlobs blobs, boolean isForApptainer) throws IOException {
        if (manifest.config().sizeBytes() > ImageConfig.BYTES_MAX) {
            throw new Declined(Declined.Kind.LIMIT, "its config has more than " + ImageConfig.BYTES_MAX + " bytes");
        }
        return new ImageConfig(blobs.config(manifest.config()), isForApptainer);
    }

    /** A layer that occurs again hides all that its earlier occurrences have done, so only the highest one is kept. */
    private List<Build.Layer> layers(ImageConfig config) throws Declined {
        List<Digest> diffIds = config.diffIds(manifest.layers().size());
        SequencedMap<Digest, Build.Layer> layers = new LinkedHashMap<>();
        for (int i = 0; i < diffIds.size(); i++) {
            ContentPart blob = manifest.layers().get(i);
            if (blob.foreign() || !LAYER.matcher(blob.mediaType()).matches()) {
                throw new Declined(
                        Declined.Kind.UNSUPPORTED,
                        "layer " + blob.digest()
                                + (blob.foreign() ? " is foreign" : " has the type " + blob.mediaType()));
            }
            Build.Layer earlier = layers.putLast(blob.digest(), new Build.Layer(blob, diffIds.get(i)));
            if (earlier != null && !earlier.diffId().equals(diffIds.get(i))) {
                throw new Declined(Declined.Kind.MISMATCH, "layer " + blob.digest() + " has two diffIDs");
            }
        }
        return List.copyOf(layers.values());
    }

    private static Reason reason(Declined.Kind kind) {
        return switch (kind) {
            case UNSUPPORTED -> Reason.UNSUPPORTED;
            case MALFORMED, MISMATCH -> Reason.MALFORMED;
            case LIMIT, NO_SPACE -> Reason.TOO_LARGE;
            case FAILED -> Reason.DEFECT;
        };
    }

    private static CommandFailed declined(String name, Reason reason, String why) {
        return new CommandFailed(
                ExitCode.FAILED,
                reason.toString(),
                SafeText.line("cannot make a squashfs file of " + name + ": " + why));
    }
}
