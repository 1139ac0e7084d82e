package ringpull.volume.pull;

import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ExitCode;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.core.manifest.ContentPart;
import ringpull.v1.Contents;
import ringpull.v1.ImagePullEvent;
import ringpull.volume.list.ArtifactLayers;
import ringpull.volume.list.ArtifactSource;

/** The outcome of a pull: what the name consists of, the last event of each blob, and the result. */
public final class PullReport {
    private final Map<String, ImagePullEvent.Blob> blobs = new LinkedHashMap<>();
    private Contents contents = Contents.getDefaultInstance();
    private ImagePullEvent.Result result = ImagePullEvent.Result.getDefaultInstance();

    private Optional<String> privateFile = Optional.empty();

    public void add(ImagePullEvent event) {
        if (event.hasResult()) {
            result = event.getResult();
        } else if (event.hasUnstored()) {
            identify(Contents.File.newBuilder()
                    .setDigest(event.getUnstored().getDigest())
                    .setSizeBytes(event.getUnstored().getSizeBytes())
                    .build());
        } else if (event.hasFile()) {
            identify(event.getFile());
        } else if (event.hasPrivateFile()) {
            privateFile = Optional.of(event.getPrivateFile());
        } else if (event.hasContents()) {
            contents = event.getContents();
            result = ImagePullEvent.Result.newBuilder()
                    .setImage(contents.getName())
                    .setRoot(contents.getVersion())
                    .setNote(contents.getNote())
                    .build();
            contents.getFilesList().stream()
                    .filter(file -> !file.getReason().isEmpty())
                    .forEach(file -> add(unavailable(file)));
        } else if (event.hasBlob()) {
            add(event.getBlob());
        }
    }

    /**
     * The events for a single file that had no call of its own.
     *
     * @param privateFile empty if it is public, or not read from the store
     */
    static List<ImagePullEvent> eventsOfFile(ImagePullEvent.Blob blob, String privateFile) {
        List<ImagePullEvent> events = new ArrayList<>();
        events.add(ImagePullEvent.newBuilder().setBlob(blob).build());
        if (!privateFile.isEmpty()) {
            events.add(ImagePullEvent.newBuilder().setPrivateFile(privateFile).build());
        }
        events.add(ImagePullEvent.newBuilder()
                .setFile(Contents.File.newBuilder().setDigest(blob.getDigest()).setSizeBytes(blob.getSizeBytes()))
                .build());
        return events;
    }

    /** Only the download tells the digest and the size of a URL's file. */
    private void identify(Contents.File file) {
        contents = contents.toBuilder().clearFiles().addFiles(file).build();
        result = result.toBuilder().setRoot(file.getDigest()).build();
    }

    private static ImagePullEvent.Blob unavailable(Contents.File file) {
        return ImagePullEvent.Blob.newBuilder()
                .setRole(ContentPart.Role.LAYER.toString())
                .setSizeBytes(file.getSizeBytes())
                .setState(ImagePullEvent.State.FAILED)
                .setReason(file.getReason())
                .setNote(file.getPath() + ": " + file.getNote())
                .build();
    }

    private void add(ImagePullEvent.Blob blob) {
        if (!blob.getDigest().isEmpty()) {
            // A layer that an artifact has twice is found in the store the second time.
            blobs.merge(
                    blob.getDigest(),
                    blob,
                    (old, now) ->
                            old.getState() == ImagePullEvent.State.DONE && now.getState() != ImagePullEvent.State.FAILED
                                    ? old
                                    : now);
        } else if (blob.getState() != ImagePullEvent.State.RUNNING) {
            blobs.put("unnamed " + blobs.size(), blob);
        }
    }

    /** Sets the digest of a single file that the daemon sent without knowing it. */
    void learned(String digest) {
        result = result.toBuilder().setRoot(digest).build();
        blobs.replaceAll((_, blob) -> blob.toBuilder().setDigest(digest).build());
    }

    /** The name in the store of a single file, if it is private. */
    Optional<String> privateFile() {
        return privateFile;
    }

    public Contents contents() {
        return contents;
    }

    public ImagePullEvent.Result result() {
        return result;
    }

    /** The last event of each blob. */
    public List<ImagePullEvent.Blob> blobs() {
        return List.copyOf(blobs.values());
    }

    /** Empty if a digest was asked for. */
    public String image() {
        return result.getImage();
    }

    /** Whether the name is that of one file, which has no path of its own. */
    public boolean isSingleFile() {
        return contents.getFilesCount() == 1 && contents.getFiles(0).getPath().isEmpty();
    }

    /** The blob of such a file. Its digest may be unknown. */
    ContentPart singleFile() {
        Contents.File file = contents.getFiles(0);
        return ContentPart.file(
                Digest.tryParse(file.getDigest()).orElse(ContentPart.UNKNOWN_DIGEST), file.getSizeBytes());
    }

    /** Whether the name resolves to files with paths, as a model does. */
    public boolean isList() {
        return contents.getFilesCount() > 0 && !isSingleFile();
    }

    /**
     * The layers and files that make up the name's folder.
     *
     * @param fileName see {@link PullTarget#file}. A single file without a name gets its digest's digits
     */
    public List<ArtifactLayers.Entry> entries(String fileName, ArtifactSource source)
            throws IOException, InterruptedException {
        if (contents.getManifestsCount() > 0) {
            return ArtifactLayers.of(artifact(contents), fileName, source);
        }
        return contents.getFilesList().stream()
                .map(file -> {
                    Digest digest = Digest.tryParse(file.getDigest()).orElse(ContentPart.UNKNOWN_DIGEST);
                    String path = file.getPath().isEmpty() ? fileName : file.getPath();
                    return ArtifactLayers.file(
                            path.isEmpty() ? digest.hex() : path, ContentPart.file(digest, file.getSizeBytes()));
                })
                .toList();
    }

    public static ArtifactSource.Artifact artifact(Contents contents) {
        return new ArtifactSource.Artifact(
                Source.ofWire(contents.getRepository()).orElse(Source.RING_ONLY),
                Digest.parse(contents.getVersion()),
                contents.getManifestsMap().keySet());
    }

    /** The digest that the image's name resolves to. */
    public String root() {
        return result.getRoot();
    }

    /** The digests of the image's blobs that this node has. */
    public Set<String> arrived() {
        return blobs.values().stream()
                .filter(blob ->
                        blob.getState() == ImagePullEvent.State.HERE || blob.getState() == ImagePullEvent.State.DONE)
                .map(ImagePullEvent.Blob::getDigest)
                .collect(Collectors.toSet());
    }

    public int failed() {
        long failed = blobs.values().stream()
                .filter(blob -> blob.getState() == ImagePullEvent.State.FAILED)
                .count();
        return Math.max(result.getFailed(), (int) failed);
    }

    public String note() {
        return result.getNote();
    }

    /** The number of files or blobs, with that noun. */
    public String total() {
        int count = isList() ? contents.getFilesCount() : blobs.size();
        return count + (isList() ? " file" : " blob") + (count == 1 ? "" : "s");
    }

    private ImagePullEvent.Blob firstFailure() {
        return blobs.values().stream()
                .filter(blob -> blob.getState() == ImagePullEvent.State.FAILED)
                .findFirst()
                .orElse(ImagePullEvent.Blob.getDefaultInstance());
    }

    /** The reason of the first blob that failed; may be empty. */
    public String reason() {
        return firstFailure().getReason();
    }

    /** Throws if a blob did not arrive, or a file cannot be downloaded. */
    public void checkArrived() throws CommandFailed {
        if (failed() == 0) {
            return;
        }
        ImagePullEvent.Blob first = firstFailure();
        String path = contents.getFilesList().stream()
                .filter(file -> isList()
                        && !first.getDigest().isEmpty()
                        && file.getDigest().equals(first.getDigest()))
                .map(file -> file.getPath() + ": ")
                .findFirst()
                .orElse("");
        throw new CommandFailed(
                ExitCode.FAILED,
                first.getReason(),
                failed() + " of " + total() + " did not arrive; the first failure: " + path + first.getNote());
    }
}
