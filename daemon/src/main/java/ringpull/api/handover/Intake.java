package ringpull.api.handover;

import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.catalog.hub.ModelName;
import ringpull.catalog.image.ContentPulls;
import ringpull.catalog.image.PartProgress;
import ringpull.catalog.image.PullFailed;
import ringpull.catalog.name.DefaultPins;
import ringpull.catalog.publish.PublishedNames;
import ringpull.catalog.publish.record.RecordCodec;
import ringpull.cluster.ring.Restriction;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.cluster.swarm.wire.SwarmDecoder;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reference;
import ringpull.core.blob.Source;
import ringpull.core.manifest.ContentPart;
import ringpull.core.text.Quantities;
import ringpull.store.BlobOrigins;
import ringpull.store.FileBlobStore;
import ringpull.store.ImportedBlobs;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.store.StoreFull;
import ringpull.store.StoredBlob;
import ringpull.v1.HandedRecord;
import ringpull.v1.PublishedVersion;
import ringpull.v1.TakeRequest;

/** Takes content from a member that is being drained or is cordoned, or that adds or rolls out copies. It reads only from the ring. */
public final class Intake {
    private static final Logger log = LoggerFactory.getLogger(Intake.class);
    private static final int NAME_CHARS_MAX = 4_096;

    private final FileBlobStore store;
    private final ContentPulls pulls;
    private final RingNode ring;
    private final Supplier<PublishedNames> published;
    private final RecordTransfer records;
    private final Cordon cordon;

    private final IntakeSpace space;

    public Intake(
            FileBlobStore store,
            ContentPulls pulls,
            RingNode ring,
            Supplier<PublishedNames> published,
            RecordTransfer records,
            Cordon cordon) {
        this.cordon = cordon;
        this.space = new IntakeSpace(store, ring, published);
        this.store = store;
        this.pulls = pulls;
        this.ring = ring;
        this.published = published;
        this.records = records;
    }

    /** @param received is told of downloaded bytes, from several threads */
    public void take(TakeRequest request, String caller, LongConsumer received)
            throws IOException, StoreFull, InterruptedException {
        refuseIfLeaving();
        if (!request.getCordon().isEmpty() && !cordon.isKnown()) {
            throw refusal("it cannot see whether it is cordoned: see ringpull status there");
        }
        Map<Digest, Long> reported = new ConcurrentHashMap<>();
        copy(request, caller, progress -> {
            long before = reported.getOrDefault(progress.part().digest(), 0L);
            if (progress.receivedBytes() > before) {
                reported.put(progress.part().digest(), progress.receivedBytes());
                received.accept(progress.receivedBytes() - before);
            }
        });
        refuseIfLeaving(); // its own handover may have begun without these blobs
    }

    /** Like {@link #take}, for content that the sender keeps. This node takes that even if it may be removed soon. */
    public void copy(TakeRequest request, String caller, Consumer<PartProgress> received)
            throws IOException, StoreFull, InterruptedException {
        NamedContent content = store.names().decode(request.getContent());
        Map<ContentPart, List<String>> blobs = blobs(request, content);
        Map<ContentPart, Source> missing = new LinkedHashMap<>();
        boolean isKept = request.getPin() || request.getKeep() > 0;
        if (request.hasPublished()) {
            var _ = published.get().learn(request.getPublished());
        }
        try (PinOwner pins = store.pinOwner()) {
            if (request.getPin()) {
                pins.exempt();
            }
            Map<Digest, Long> sizes = new HashMap<>();
            blobs.keySet().forEach(blob -> sizes.put(blob.digest(), blob.sizeBytes()));
            pins.pin(sizes);
            if (request.getIsDefaultCopy()) {
                space.checkRoomForMounts(sizes);
            }
            blobs.keySet().stream()
                    .filter(blob -> store.summary(blob.digest()).isEmpty())
                    .forEach(blob -> missing.put(blob, Source.RING_ONLY));
            if (!missing.isEmpty()) {
                if (request.getCheckOnly()) {
                    throw refusal("it has evicted it meanwhile: see ringpull status there for its space");
                }
                if (ring.has(Restriction.PAUSED)) {
                    throw refusal("it is paused: run ringpull resume there");
                }
                published.get().awaitHolders(sizes.keySet());
                if (!request.getMayEvict() && !space.reserve(missing.keySet(), request.getReplacesCache())) {
                    throw refusal("its store has no space for "
                            + Quantities.bytes(missing.keySet().stream()
                                    .mapToLong(ContentPart::sizeBytes)
                                    .sum())
                            + (request.getReplacesCache()
                                    ? " beside its pins and added files: "
                                    : " without evicting last copies: ")
                            + store.capacity().advice(0));
                }
                if (request.getDeltasCount() > 0) {
                    published.get().offerDeltas(Digest.parse(content.version()), request.getDeltasList());
                } else if (request.getMayEvict()
                        && PublishedNames.isVersion(
                                content, request.getPublished().getRoot())) {
                    useDeltas(request.getPublished());
                }
                try {
                    download(missing, blobs, received);
                } finally {
                    space.release(request.getMayEvict() ? Set.of() : missing.keySet());
                }
            }
            blobs.forEach((blob, sources) -> noteOrigins(blob.digest(), sources));
            store.sync(sizes.keySet());
            keep(request, content);
            if (request.getCheckOnly()) {
                space.confirmed(sizes.keySet());
            } else if (!isKept) {
                space.spare(irreplaceable(content, blobs));
            }
        }
        if (!missing.isEmpty() || isKept) {
            log.info(
                    "took over {} ({} blobs downloaded{}), requested by {}",
                    content.name().isEmpty() ? "blobs without a name" : content.name(),
                    missing.size(),
                    isKept ? ", pinned" : "",
                    caller);
        }
    }

    /** Downloads use the deltas of a version once it is resolved, and its list is here. */
    private void useDeltas(PublishedVersion version) throws InterruptedException {
        if (version.getDeltasCount() > 0) {
            try {
                var _ = pulls.describe(ImageName.parse(version.getName() + "@" + version.getRoot()), Optional.empty());
            } catch (PullFailed e) {
                log.debug("the files of {} are copied whole", version.getName(), e);
            }
        }
    }

    /** The blobs that the sender cannot do without, and that no record of added files protects here. */
    private static List<Digest> irreplaceable(NamedContent content, Map<ContentPart, List<String>> blobs) {
        boolean isImported = content.kind() != NamedContent.Kind.FILES
                && blobs.values().stream().anyMatch(sources -> sources.contains(StoredBlob.ADDED));
        return blobs.entrySet().stream()
                .filter(blob -> content.name().isEmpty()
                        ? !BlobOrigins.hasOrigin(blob.getKey().digest(), Set.copyOf(blob.getValue()))
                        : isImported)
                .map(blob -> blob.getKey().digest())
                .toList();
    }

    /** A download outlives a cancelled call, and then ends without the sender's sources. */
    private void noteOrigins(Digest digest, List<String> sources) {
        if (!sources.contains(StoredBlob.ADDED)
                && store.find(digest)
                        .filter(blob -> blob.sources().stream().allMatch(Source.RING_ONLY.wireName()::equals))
                        .isPresent()) {
            sources.forEach(source -> store.noteSource(digest, source));
        }
    }

    private void keep(TakeRequest request, NamedContent content) throws IOException, StoreFull, InterruptedException {
        if (content.name().isEmpty()) {
            return;
        }
        NamedContent present = content.with(content.parts().stream()
                .filter(part -> !store.names().isMissing(part))
                .toList());
        store.names().record(content);
        String suffix = CordonPins.keySuffix(request.getCordon());
        keep(present, request.getPin(), (request.getIsDefaultPin() ? DefaultPins.key(content) : content.id()) + suffix);
        if (request.getKeep() > 0) {
            published.get().pins().pin(content, request.getKeep(), suffix);
        }
    }

    /** Returns when the blobs, their name and the operator's pin are on disk. Fails if a blob is not stored. */
    public void keep(NamedContent content, boolean isPinned) throws IOException, StoreFull, InterruptedException {
        keep(content, isPinned, content.id());
    }

    private void keep(NamedContent content, boolean isPinned, String key)
            throws IOException, StoreFull, InterruptedException {
        store.names().recordDurably(content);
        if (isPinned) {
            ImportedBlobs.copy(store, content);
            pin(content, key);
        }
    }

    /** Returns the content of a request, or throws {@link IllegalArgumentException} if the request is malformed. */
    public NamedContent contentOf(TakeRequest request) {
        NamedContent content = store.names().decode(request.getContent());
        var _ = blobs(request, content);
        return content;
    }

    public RecordTransfer records() {
        return records;
    }

    /** This node's record of the content's name, if that is a published one, or of the name that it is the current model of. */
    public Optional<PublishedVersion> publishedVersion(NamedContent content) {
        return switch (Reference.parse(content.name())) {
            case Reference.Published name -> published.get().record(name.text()).map(RecordCodec::encode);
            case Reference.Model model
            when content.kind() == NamedContent.Kind.MODEL -> {
                String repository = ModelName.of(model).repository();
                yield Stream.of(repository, repository.toLowerCase(Locale.ROOT))
                        .flatMap(name -> published
                                .get()
                                .record(Reference.Published.of(name).text())
                                .stream())
                        .map(RecordCodec::encode)
                        .filter(record -> PublishedNames.isVersion(content, record.getRoot()))
                        .findFirst();
            }
            default -> Optional.empty();
        };
    }

    public void adopt(List<HandedRecord> copied) throws IOException, StoreFull {
        if (!copied.isEmpty()) {
            records.take(copied);
        }
    }

    public void take(List<HandedRecord> handed) throws IOException, StoreFull {
        refuseIfLeaving();
        Set<ContentPart> blobs = handed.stream()
                .filter(HandedRecord::hasBlob)
                .map(record -> ContentPart.file(
                        SwarmDecoder.digest(record.getDigest()),
                        record.getBlob().getContent().size()))
                .collect(Collectors.toSet());
        if (!blobs.isEmpty() && space.reserve(blobs, false)) {
            try {
                records.take(handed);
            } finally {
                space.release(blobs);
            }
        } else { // the blobs are cached answers
            records.take(handed.stream()
                    .map(record -> record.toBuilder().clearBlob().build())
                    .toList());
        }
        refuseIfLeaving();
    }

    /** Checks the request, and returns the blobs with their sources. */
    private static Map<ContentPart, List<String>> blobs(TakeRequest request, NamedContent content) {
        boolean isValid = content.name().length() + content.version().length() <= NAME_CHARS_MAX
                && (request.getCordon().isEmpty() || CordonPins.isId(request.getCordon()))
                && !((request.getPin() || request.getKeep() > 0)
                        && content.name().isEmpty())
                && content.parts().stream()
                        .allMatch(part ->
                                part.digest().hasContent() && part.digest().canHave(part.sizeBytes()))
                && request.getBlobsList().stream()
                        .allMatch(blob -> blob.getPart() >= 0
                                && blob.getPart() < content.parts().size());
        if (!isValid) {
            throw new IllegalArgumentException("the list of blobs is malformed");
        }
        Map<ContentPart, List<String>> blobs = new LinkedHashMap<>();
        for (TakeRequest.Blob blob : request.getBlobsList()) {
            NamedContent.Part part = content.parts().get(blob.getPart());
            blobs.put(ContentPart.file(part.digest(), part.sizeBytes()), blob.getSourcesList());
        }
        return blobs;
    }

    private void refuseIfLeaving() {
        if (ring.isDrained()) {
            throw refusal("it is drained too");
        }
        if (ring.has(Restriction.CORDONED)) {
            throw refusal("it is cordoned");
        }
    }

    /** Adds parts to those that the operator has already pinned of this version. */
    private synchronized void pin(NamedContent present, String key) throws IOException, StoreFull {
        NamedContent all = store.pins().of(PinOwner.Kind.OPERATOR).stream()
                .filter(pin -> pin.key().equals(key))
                .findAny()
                .map(pin -> pin.content().and(present))
                .orElse(present);
        store.pins().pin(PinOwner.Kind.OPERATOR, key, all);
    }

    private void download(
            Map<ContentPart, Source> missing, Map<ContentPart, List<String>> sources, Consumer<PartProgress> received)
            throws InterruptedException {
        List<PartProgress> ends = pulls.pull(missing, progress -> {
            Digest digest = progress.part().digest();
            // The sources decide whether an origin can withdraw the blob.
            if (progress.state() == PartProgress.State.DONE) {
                sources.getOrDefault(progress.part(), List.of()).forEach(source -> store.noteSource(digest, source));
            }
            received.accept(progress);
        });
        for (PartProgress end : ends) {
            if (end.state() == PartProgress.State.FAILED) {
                throw refusal(end.note()
                        + (end.part().digest().isPrivate()
                                ? ". Nodes copy private content only if they have the same [peer] secret_file:"
                                        + " without one, pull it on each node"
                                : ""));
            }
        }
    }

    private static StatusRuntimeException refusal(String why) {
        return Status.FAILED_PRECONDITION.withDescription(why).asRuntimeException();
    }
}
