package ringpull.api.control;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import ringpull.catalog.url.ObjectListing;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reference;
import ringpull.v1.ListObjectsRequest;

/** The listing of a bucket that a command has passed last. Thread-safe. */
final class PassedListing {
    private static final int OBJECTS_MAX = 250_000;

    private final List<ObjectListing.Entry> entries = new ArrayList<>();
    private String name = "";
    private String version = "";

    /** @throws IllegalArgumentException if the request is malformed */
    synchronized void add(ListObjectsRequest request) {
        if (!request.getContinues()) {
            entries.clear();
        }
        if (!(Reference.parse(request.getName()) instanceof Reference.Bucket)
                || !request.getVersion().matches("[0-9a-f]{64}")
                || entries.size() + request.getObjectsCount() > OBJECTS_MAX) {
            throw new IllegalArgumentException("the listing is malformed or too long");
        }
        name = request.getName();
        version = request.getVersion();
        for (ListObjectsRequest.Object object : request.getObjectsList()) {
            entries.add(new ObjectListing.Entry(
                    object.getPath(),
                    object.getSizeBytes(),
                    ImageName.ofWire(object.getKey()),
                    Optional.of(object.getDigest())
                            .filter(text -> !text.isEmpty())
                            .map(Digest::parse)));
        }
    }

    synchronized Optional<ObjectListing> of(String wanted) {
        return name.equals(wanted) && !entries.isEmpty()
                ? Optional.of(new ObjectListing(name, version, List.copyOf(entries)))
                : Optional.empty();
    }
}
