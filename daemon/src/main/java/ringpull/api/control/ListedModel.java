package ringpull.api.control;

import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.core.manifest.ImagePart;

/**
 * The files of the model that a command has listed for {@code pull --to}, and now requests by their digests. It belongs to the
 * command's connection, because the sources of a private model hold that command's token. Thread-safe.
 */
final class ListedModel {
    private volatile Map<Digest, File> files = Map.of();

    /** @param part has the file's name in the store as its digest */
    record File(ImagePart part, Source source) {}

    void replace(Map<ImagePart, Source> parts) {
        Map<Digest, File> listed = new HashMap<>();
        parts.forEach((part, source) -> listed.put(part.digest().content(), new File(part, source)));
        files = listed;
    }

    Optional<File> find(Digest digest) {
        return Optional.ofNullable(files.get(digest));
    }
}
