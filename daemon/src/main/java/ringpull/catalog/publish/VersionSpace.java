package ringpull.catalog.publish;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.store.BlobSummary;
import ringpull.store.FileBlobStore;
import ringpull.store.PinOwner;
import ringpull.store.Pins;
import ringpull.store.StoreFull;
import ringpull.v1.PublishRequest;

/** Fails early if a new version cannot fit beside the kept ones. None of them gives way to it. */
record VersionSpace(FileBlobStore store) {
    private static final int SAMPLE_BYTES_MAX = 64;

    /** Checks files whose digests are not known yet. Those that equal a pinned blob need no space. */
    void check(PublishRequest request, List<Pins.Pin> kept) throws IOException, StoreFull {
        try (PinOwner space = store.pinOwner()) {
            if (request.getSizeBytes() > space.availableBytes()) {
                Map<Digest, Long> sizes = new HashMap<>();
                kept.forEach(pin -> sizes.putAll(pin.sizes()));
                long keptBytes =
                        sizes.values().stream().mapToLong(Long::longValue).sum();
                space.checkSpace(Math.max(request.getSizeBytes() - keptBytes, newBytes(request.getSamplesList())));
            }
        }
    }

    void check(ManifestContents listing) throws StoreFull {
        try (PinOwner space = store.pinOwner()) {
            space.checkSpace(listing.parts().stream()
                    .filter(part -> store.summary(part.digest()).isEmpty() || store.isEvictable(part.digest()))
                    .collect(Collectors.toMap(part -> part.digest(), part -> part.sizeBytes(), Math::max))
                    .values()
                    .stream()
                    .mapToLong(Long::longValue)
                    .sum());
        }
    }

    /** The total size of the sampled files that differ from every blob that stays anyway. */
    private long newBytes(List<PublishRequest.Sample> samples) throws IOException {
        Set<PublishRequest.Sample> unmatched = new HashSet<>(samples);
        Set<Long> sizes =
                samples.stream().map(PublishRequest.Sample::getSizeBytes).collect(Collectors.toSet());
        Iterator<BlobSummary> blobs = store.blobs().iterator();
        while (!unmatched.isEmpty() && blobs.hasNext()) {
            BlobSummary blob = blobs.next();
            long sizeBytes = blob.sizeBytes();
            Optional<BlobFile> opened = sizes.contains(sizeBytes)
                            && sizeBytes > 0
                            && !blob.digest().isPrivate()
                            && !store.isEvictable(blob.digest())
                    ? store.inspect(blob.digest())
                    : Optional.empty();
            if (opened.isPresent()) {
                try (BlobFile file = opened.get()) {
                    long offset = sizeBytes / 2;
                    byte[] middle = file.read(new ByteRange(offset, Math.min(SAMPLE_BYTES_MAX, sizeBytes - offset)));
                    unmatched.remove(PublishRequest.Sample.newBuilder()
                            .setSizeBytes(sizeBytes)
                            .setMiddle(ByteString.copyFrom(middle))
                            .build());
                }
            }
        }
        return unmatched.stream().mapToLong(PublishRequest.Sample::getSizeBytes).sum();
    }
}
