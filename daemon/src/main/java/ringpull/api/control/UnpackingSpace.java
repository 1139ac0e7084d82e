package ringpull.api.control;

import io.grpc.Status;
import java.io.IOException;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.store.BlobStore;
import ringpull.store.PinOwner;
import ringpull.store.Pins;
import ringpull.store.StoreFull;
import ringpull.v1.SpaceRequest;

/** Checks and reserves the disk space for the files that a mount unpacks. */
final class UnpackingSpace {
    private UnpackingSpace() {}

    static void provide(SpaceRequest request, BlobStore store, PinOwner owner) throws StoreFull {
        if (request.getUnpackedLayersCount() > 0) {
            store.capacity().checkDisk(neededBytes(request.getUnpackedLayersMap(), store));
        }
        try {
            if (request.hasReserveBytes()) {
                store.reserveOutside(owner, request.getReserveBytes());
            }
        } catch (IOException e) {
            throw Status.FAILED_PRECONDITION
                    .withDescription("cannot evict blobs to free disk space: " + e.getMessage())
                    .asRuntimeException();
        }
    }

    /** Assumes that the files are as large as their layers. An image that is mounted already has been unpacked. */
    private static long neededBytes(Map<String, Long> layers, BlobStore store) {
        if (store.pins().of(PinOwner.Kind.MOUNT).stream()
                .anyMatch(pin -> digests(Stream.of(pin), layers.keySet()).containsAll(layers.keySet()))) {
            return 0;
        }
        Set<String> pinned = digests(store.pins().all().stream(), layers.keySet());
        long neededBytes = 0;
        for (Map.Entry<String, Long> layer : layers.entrySet()) {
            boolean hasSpace = pinned.contains(layer.getKey())
                    || Digest.tryParse(layer.getKey())
                            .filter(store.pins()::isInUse)
                            .isPresent();
            neededBytes += (hasSpace ? 1 : 2) * Math.clamp(layer.getValue(), 0L, Chunk.BLOB_BYTES_MAX);
        }
        return neededBytes;
    }

    private static Set<String> digests(Stream<Pins.Pin> pins, Set<String> among) {
        return pins.flatMap(pin -> pin.content().parts().stream())
                .map(part -> part.digest().toString())
                .filter(among::contains)
                .collect(Collectors.toSet());
    }
}
