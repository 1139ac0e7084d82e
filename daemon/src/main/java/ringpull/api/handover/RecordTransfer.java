package ringpull.api.handover;

import com.google.common.collect.Lists;
import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import ringpull.catalog.hub.HubRecords;
import ringpull.catalog.hub.ModelName;
import ringpull.catalog.tag.PinRecords;
import ringpull.catalog.tag.RepositoryAccess;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.home.VerdictCodec;
import ringpull.cluster.records.SharedRecords;
import ringpull.cluster.swarm.wire.SwarmDecoder;
import ringpull.cluster.swarm.wire.SwarmEncoder;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.blob.DigestMismatch;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reference;
import ringpull.core.blob.Source;
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;
import ringpull.store.StoreFull;
import ringpull.store.StoredBlob;
import ringpull.store.TagRecords;
import ringpull.store.TagRecords.TagRecord;
import ringpull.store.WholeBlobs;
import ringpull.v1.HandedRecord;
import ringpull.v1.TakeRecordsRequest;

/** Encodes the records of a drain or a rollout, and stores those of another node. Thread-safe. */
public final class RecordTransfer {
    private static final int KEY_CHARS_MAX = Source.WIRE_CHARS_MAX + 256;
    private static final int MEDIA_TYPE_CHARS_MAX = 256;

    /** Limits for one request. The hub's records include their blobs. */
    private static final int RECORDS_MAX = 512;

    private static final int HUB_RECORDS_MAX = 8;

    private final FileBlobStore store;
    private final SharedRecords shared;
    private final RepositoryAccess access;
    private final InstantSource clock;

    public RecordTransfer(FileBlobStore store, SharedRecords shared, RepositoryAccess access, InstantSource clock) {
        this.store = store;
        this.shared = shared;
        this.access = access;
        this.clock = clock;
    }

    /** This node's records, without those of names that no origin ever served. */
    Map<ImageName, TagRecord> all() {
        Map<ImageName, TagRecord> all = store.tags().all();
        all.keySet().removeIf(TagRecords::isAnonymousAnswer); // the key does not tell their new home
        all.keySet().removeIf(PinRecords::isDerived);
        all.values().removeIf(record -> !record.verdict().wasServed());
        return all;
    }

    /**
     * The records that a pull of this content has left, without any of access. Answers to a client's credentials are never recorded.
     *
     * @param name with its tag or revision
     */
    public Map<ImageName, TagRecord> of(NamedContent content, String name) {
        Set<Digest> parts =
                content.parts().stream().map(NamedContent.Part::digest).collect(Collectors.toSet());
        boolean isPublic = parts.stream().noneMatch(Digest::isPrivate);
        Map<ImageName, TagRecord> found = new HashMap<>();
        if (content.kind() == NamedContent.Kind.URL) {
            all().forEach((key, record) -> {
                if (key.source() instanceof Source.Url && parts.contains(shared.blob(key, record.digest()))) {
                    found.put(key, record);
                }
            });
        } else if (isPublic && Reference.parse(name) instanceof Reference.Model model) {
            for (ImageName key : HubRecords.keys(ModelName.of(model), content.version())) {
                store.tags().find(key).ifPresent(record -> found.put(key, record));
            }
        } else if (isPublic && content.kind() == NamedContent.Kind.IMAGE) {
            ImageName image = ImageName.parse(name);
            // An imported tag is not an answer of the registry.
            if (!shared.isAnnounced(TagRecords.imported(image))) {
                for (ImageName key : List.of(image, PinRecords.resolvedKey(image, content.version()))) {
                    store.tags().find(key).ifPresent(record -> found.put(key, record));
                }
            }
            all().forEach((key, record) -> {
                if (key.source().equals(image.source())
                        && parts.stream().anyMatch(part -> key.reference().startsWith("sha256-" + part.hex()))) {
                    found.put(key, record); // a signature
                }
            });
        }
        found.values().removeIf(record -> record.verdict().isRefusal());
        return found;
    }

    /** Divides records into requests. Each is encoded on demand, with the ages of that moment. */
    public List<Supplier<TakeRecordsRequest>> requests(Map<ImageName, TagRecord> records) {
        List<Supplier<TakeRecordsRequest>> requests = new ArrayList<>();
        records.entrySet().stream()
                .collect(Collectors.partitioningBy(entry -> entry.getKey().source() instanceof Source.Hub))
                .forEach((isOfHub, entries) -> Lists.partition(entries, isOfHub ? HUB_RECORDS_MAX : RECORDS_MAX)
                        .forEach(some -> requests.add(() -> request(some, isOfHub))));
        return requests;
    }

    private TakeRecordsRequest request(List<Map.Entry<ImageName, TagRecord>> records, boolean withContent) {
        TakeRecordsRequest.Builder request = TakeRecordsRequest.newBuilder();
        records.forEach(entry -> request.addRecords(encode(entry.getKey(), entry.getValue(), withContent)));
        return request.build();
    }

    /** The blob that a record names, if this node has it. */
    Optional<StoredBlob> blob(ImageName key, TagRecord record) {
        return store.find(shared.blob(key, record.digest()));
    }

    /** @param withContent whether to include the record's blob, if it is small */
    HandedRecord encode(ImageName key, TagRecord record, boolean withContent) {
        HandedRecord.Builder sent = HandedRecord.newBuilder()
                .setKey(key.wireName())
                .setDigest(SwarmEncoder.bytes(record.digest()))
                .setMediaType(record.mediaType())
                .setSizeBytes(record.sizeBytes())
                .setVerdict(VerdictCodec.encode(record.verdict()))
                .setCredential(access.credential(key.source()))
                .setAgeMillis(Math.max(
                        0,
                        Duration.between(record.resolvedAt(), clock.instant()).toMillis()));
        Optional<StoredBlob> small = blob(key, record)
                .filter(blob -> !blob.digest().isPrivate() && blob.sizeBytes() <= HomeAnswers.SMALL_BYTES);
        if (withContent && small.isPresent()) {
            try (BlobFile file = store.inspect(record.digest()).orElse(null)) {
                byte[] bytes = file == null ? new byte[0] : file.read();
                if (Digest.of(bytes).equals(record.digest())) {
                    sent.getBlobBuilder()
                            .setContent(ByteString.copyFrom(bytes))
                            .setMediaType(small.get().mediaType())
                            .addAllSources(small.get().sources());
                }
            } catch (IOException e) {
                // The blob is a cached answer, and the record is still worth sending.
            }
        }
        return sent.build();
    }

    /** Stores the records that are later than this node's. Returns when they are on disk. */
    void take(List<HandedRecord> records) throws IOException, StoreFull {
        List<Digest> blobs = new ArrayList<>();
        Instant now = clock.instant();
        for (HandedRecord sent : records) {
            ImageName key = ImageName.ofWire(SwarmDecoder.text(sent.getKey(), KEY_CHARS_MAX));
            TagRecord record = new TagRecord(
                    SwarmDecoder.digest(sent.getDigest()),
                    SwarmDecoder.text(sent.getMediaType(), MEDIA_TYPE_CHARS_MAX),
                    sent.getSizeBytes(),
                    now.minus(VerdictCodec.age(Math.min(sent.getAgeMillis(), now.toEpochMilli()))),
                    VerdictCodec.decode(sent.getVerdict()));
            if (record.digest().isPrivate()) {
                throw new IllegalArgumentException("a record names a private blob");
            }
            if (sent.hasBlob()) {
                store(record.digest(), sent.getBlob());
                blobs.add(record.digest());
            }
            if (!SharedRecords.isShared(key)) {
                access.takeOver(key, record, VerdictCodec.credential(sent.getCredential()));
            } else if (!record.verdict().isRefusal()) {
                shared.adopt(key, record);
            }
        }
        store.sync(blobs.stream().filter(blob -> store.find(blob).isPresent()).toList());
        store.syncTags();
    }

    private void store(Digest digest, HandedRecord.Blob blob) throws IOException, StoreFull {
        ByteBuffer content = blob.getContent().asReadOnlyByteBuffer();
        if (content.remaining() > HomeAnswers.SMALL_BYTES) {
            throw new IllegalArgumentException("the blob of a record is too large");
        }
        try {
            WholeBlobs.put(store, digest, content, blob.getMediaType(), "");
        } catch (DigestMismatch e) {
            throw new IllegalArgumentException("the blob of a record does not match its digest", e);
        }
        blob.getSourcesList().forEach(source -> store.noteSource(digest, source));
    }
}
