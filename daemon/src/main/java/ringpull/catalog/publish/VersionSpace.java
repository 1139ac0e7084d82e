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
import ringpull.core.manifest.ContentPart;
import ringpull.store.BlobSummary;
import ringpull.store.FileBlobStore;
import ringpull.store.PinOwner;
import ringpull.store.Pins;
import ringpull.store.StoreFull;
import ringpull.v1.PublishRequest;

/** Fails early if a new version cannot fit beside the kept ones. None of them gives way to it. */
record VersionSpace(FileBlobStore store) {
    private static final int SAMPLE_BYTES_MAX = 64;

    /** @param kept the new version probably has about as many files as these */
    boolean fits(long bytes, List<Pins.Pin> kept) {
        long blobs = store.blobLimit().available();
        try (PinOwner space = store.pinOwner()) {
            return bytes == 0
                    || (bytes <= space.availableBytes()
                            && kept.stream()
                                    .allMatch(pin -> pin.content().parts().size() <= blobs));
        }
    }

    void check(long bytes) throws StoreFull {
        try (PinOwner space = store.pinOwner()) {
            space.checkSpace(bytes);
        }
    }

    /** The least space for files whose digests are not known yet. Those that equal a pinned blob need none. */
    long neededBytes(PublishRequest request, List<Pins.Pin> kept) throws IOException {
        Map<Digest, Long> sizes = new HashMap<>();
        kept.forEach(pin -> sizes.putAll(pin.sizes()));
        return Math.max(request.getSizeBytes() - sum(sizes), newBytes(request.getSamplesList()));
    }

    long neededBytes(ManifestContents listing) {
        return sum(listing.parts().stream()
                .filter(part -> store.summary(part.digest()).isEmpty() || store.isEvictable(part.digest()))
                .collect(Collectors.toMap(ContentPart::digest, ContentPart::sizeBytes, Math::max)));
    }

    private static long sum(Map<Digest, Long> sizes) {
        return sizes.values().stream().mapToLong(Long::longValue).sum();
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
