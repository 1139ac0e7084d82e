package ringpull.api.admin;

import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.catalog.image.Images;
import ringpull.catalog.image.PartProgress;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Restraint;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.core.manifest.ImagePart;
import ringpull.store.BlobStore;
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.store.StoreFull;
import ringpull.store.StoredBlob;
import ringpull.v1.TakeRequest;

/** Takes over content from a member that is being drained. It reads only from the ring, and gives up no last copy for it. */
public final class Intake {
    private static final Logger log = LoggerFactory.getLogger(Intake.class);
    private static final int NAME_CHARS_MAX = 4_096;

    private final FileBlobStore store;
    private final Images images;
    private final RingNode ring;

    public Intake(FileBlobStore store, Images images, RingNode ring) {
        this.store = store;
        this.images = images;
        this.ring = ring;
    }

    /** @param received is told of downloaded bytes, from several threads */
    void take(TakeRequest request, String caller, LongConsumer received)
            throws IOException, StoreFull, InterruptedException {
        refuseIfDrained();
        NamedContent content = store.names().decode(request.getContent());
        Map<ImagePart, List<String>> blobs = blobs(request, content);
        Map<ImagePart, Source> missing = new LinkedHashMap<>();
        try (PinOwner pins = store.pinOwner()) {
            Map<Digest, Long> sizes = new HashMap<>();
            blobs.keySet().forEach(blob -> sizes.put(blob.digest(), blob.sizeBytes()));
            pins.pin(sizes);
            blobs.keySet().stream()
                    .filter(blob -> store.find(blob.digest()).isEmpty())
                    .forEach(blob -> missing.put(blob, Source.RING_ONLY));
            if (!missing.isEmpty()) {
                if (request.getCheckOnly()) {
                    throw refusal("it has evicted it meanwhile: raise its [store] quota");
                }
                if (ring.has(Restraint.PAUSED)) {
                    throw refusal("it is paused: run ringpull resume there");
                }
                checkSpace(
                        missing.keySet().stream()
                                .mapToLong(ImagePart::sizeBytes)
                                .sum(),
                        sizes.keySet());
                download(missing, blobs, received);
            }
            store.sync(sizes.keySet());
            if (request.getPin()) {
                store.pins().pin(PinOwner.Kind.OPERATOR, content.id(), content);
            } else if (!content.name().isEmpty()) {
                store.names().record(content);
            }
        }

        refuseIfDrained(); // its own handover may have begun without these blobs
        if (!missing.isEmpty() || request.getPin()) {
            log.info(
                    "took over {} ({} blobs downloaded{}), requested by {}",
                    content.name().isEmpty() ? "blobs without a name" : content.name(),
                    missing.size(),
                    request.getPin() ? ", pinned" : "",
                    caller);
        }
    }

    /** Checks the request, and returns the blobs with their sources. */
    private static Map<ImagePart, List<String>> blobs(TakeRequest request, NamedContent content) {
        boolean isValid = content.name().length() + content.version().length() <= NAME_CHARS_MAX
                && !(request.getPin() && content.name().isEmpty())
                && content.parts().stream()
                        .allMatch(part ->
                                part.digest().hasContent() && part.digest().canHave(part.sizeBytes()))
                && request.getBlobsList().stream()
                        .allMatch(blob -> blob.getPart() >= 0
                                && blob.getPart() < content.parts().size());
        if (!isValid) {
            throw new IllegalArgumentException("the list of blobs is malformed");
        }
        Map<ImagePart, List<String>> blobs = new LinkedHashMap<>();
        for (TakeRequest.Blob blob : request.getBlobsList()) {
            NamedContent.Part part = content.parts().get(blob.getPart());
            blobs.put(ImagePart.file(part.digest(), part.sizeBytes()), blob.getSourcesList());
        }
        return blobs;
    }

    private void refuseIfDrained() {
        if (ring.isDrained()) {
            throw refusal("it is drained too");
        }
    }

    private void checkSpace(long bytes, Set<Digest> wanted) {
        BlobStore.Usage usage = store.usage();
        long spareBytes = usage.quotaBytes() - usage.usedBytes() - usage.reservedBytes();
        if (bytes > spareBytes) {
            Set<MemberId> staying = Handover.staying(ring);
            spareBytes += store.list().stream()
                    .filter(blob -> !wanted.contains(blob.digest()) && store.isEvictable(blob.digest()))
                    .filter(blob -> ring.holders(blob.digest()).stream()
                            .anyMatch(holder -> staying.contains(holder.member().id())))
                    .mapToLong(StoredBlob::sizeBytes)
                    .sum();
        }
        if (bytes > spareBytes) {
            throw refusal("its store has no space for " + bytes
                    + " bytes without evicting last copies: raise its [store] quota");
        }
    }

    private void download(Map<ImagePart, Source> missing, Map<ImagePart, List<String>> sources, LongConsumer received)
            throws InterruptedException {
        Map<Digest, Long> reported = new ConcurrentHashMap<>();
        List<PartProgress> ends = images.pull(missing, progress -> {
            Digest digest = progress.part().digest();
            // The sources decide whether an origin can withdraw the blob.
            if (progress.state() == PartProgress.State.DONE) {
                sources.getOrDefault(progress.part(), List.of()).forEach(source -> store.noteSource(digest, source));
            }
            long before = reported.getOrDefault(digest, 0L);
            if (progress.receivedBytes() > before) {
                reported.put(digest, progress.receivedBytes());
                received.accept(progress.receivedBytes() - before);
            }
        });
        for (PartProgress end : ends) {
            if (end.state() == PartProgress.State.FAILED) {
                throw refusal(end.note());
            }
        }
    }

    private static StatusRuntimeException refusal(String why) {
        return Status.FAILED_PRECONDITION.withDescription(why).asRuntimeException();
    }
}
