package ringpull.catalog.publish;

import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.catalog.hub.WholeModels;
import ringpull.catalog.name.Holdings;
import ringpull.catalog.name.NamePattern;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Source;
import ringpull.core.delta.XorDelta;
import ringpull.core.hash.HashThreads;
import ringpull.core.manifest.ContentPart;
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.store.Pins;
import ringpull.store.StoreFull;
import ringpull.store.StoredBlob;
import ringpull.v1.PublishReply;
import ringpull.v1.PublishRequest;
import ringpull.v1.PublishedVersion;

/** Moves a name to files that were added on this node, computes their deltas, and keeps the last versions pinned. Thread-safe. */
public final class Publisher {
    private static final Logger log = LoggerFactory.getLogger(Publisher.class);

    /** A smaller file arrives in one message anyway. */
    private static final long FILE_BYTES_MIN = 64 << 10;

    private final PublishedNames.Parts parts;
    private final FileBlobStore store;
    private final NameRecords records;
    private final NameExchange members;
    private final HashThreads threads;
    private final KeptVersions kept;

    private record Base(String version, Map<String, ContentPart> files) {}

    Publisher(PublishedNames.Parts parts, NameRecords records, NameExchange members, HashThreads threads) {
        this.parts = parts;
        this.store = parts.store();
        this.records = records;
        this.members = members;
        this.threads = threads;
        this.kept = new KeptVersions(store, parts.folder().resolveSibling("published-keep"), records::find);
    }

    /** Checks a request before its files are added. They may need the space of the kept versions. */
    public void prepare(PublishRequest request) throws IOException, StoreFull {
        String name = ImageName.checkPublished(request.getName());
        if (!request.getBase().isEmpty()) {
            var _ = named(request.getBase());
        }
        kept.checkSpace(name, request);
    }

    /** See {@link KeptVersions#makeRoom}. */
    public void makeRoom(String name, long sizeBytes) throws IOException {
        kept.makeRoom(name, sizeBytes);
    }

    /** Returns when the version is on disk. The caller keeps the files pinned meanwhile. */
    public PublishReply publish(PublishRequest request) throws IOException, StoreFull, InterruptedException {
        String name = ImageName.checkPublished(request.getName());
        Digest root = Digest.parse(request.getRoot());
        ManifestContents listing = listing(root);
        var _ = members.refresh(name);
        PublishedVersion previous = records.find(name);
        PublishReply.Builder reply = PublishReply.newBuilder();
        PublishedVersion.Builder next =
                PublishedVersion.newBuilder().setName(name).setRoot(root.toString());
        Optional<Base> base = request.getBase().isEmpty() ? previous(previous, reply) : named(request.getBase(), reply);
        PublishedVersion version;
        try (PinOwner deltas = store.pinOwner()) {
            if (base.isPresent()) {
                next.addAllDeltas(deltas(base.get(), listing.files(), deltas, reply));
            }
            if (next.getDeltasCount() == 0 && previous.getRoot().equals(next.getRoot())) {
                next.addAllDeltas(previous.getDeltasList()); // the command was repeated
            }
            // The long part comes before the lock, which the commands for all names share.
            store.sync(Stream.concat(
                            listing.parts().stream()
                                    .filter(part -> part.sizeBytes() > 0)
                                    .map(ContentPart::digest),
                            deltas.pinned().keySet().stream())
                    .toList());
            version = kept.publish(content(name, root, listing), request, () -> records.publish(next));
        }
        PublishedNames.share(parts, version);
        PublishedNames.supersede(store, version);
        reply.setIsConfirmed(members.announce(version));
        PublishedVersion newest = records.find(name);
        if (!newest.getRoot().equals(version.getRoot())) {
            reply.addNotes(
                    "a later version was published at the same time, so " + name + " is now " + newest.getRoot());
        }
        log.info("published {} as {}, with {} deltas", root, name, version.getDeltasCount());
        Set<Digest> counted = new HashSet<>();
        base.ifPresent(found -> found.files.values().forEach(file -> counted.add(file.digest())));
        return reply.setBase(base.map(Base::version).orElse(""))
                .setMovedBytes(listing.files().values().stream()
                        .filter(file -> counted.add(file.digest()))
                        .mapToLong(file ->
                                reply.getDeltaBytesOrDefault(file.digest().toString(), file.sizeBytes()))
                        .sum())
                .build();
    }

    private Optional<Base> previous(PublishedVersion previous, PublishReply.Builder reply) throws IOException {
        if (previous.getStamp() == 0) {
            return Optional.empty();
        }
        Optional<ManifestContents> listing = ManifestContents.of(store, Digest.parse(previous.getRoot()));
        if (listing.isEmpty()) {
            reply.addNotes("this version has no deltas, because the previous one is not on this node");
        }
        return listing.map(found -> new Base(previous.getRoot(), found.files()));
    }

    /** The base was checked before the files were added, but may have been evicted for them. */
    private Optional<Base> named(String typed, PublishReply.Builder reply) throws IOException {
        try {
            return Optional.of(named(typed));
        } catch (StatusRuntimeException e) {
            reply.addNotes("this version has no deltas, because its base is no longer available on this node");
            return Optional.empty();
        }
    }

    /** The newest version of a name that is complete on this node. */
    private Base named(String typed) throws IOException {
        Iterator<Holdings.Entry> versions =
                parts.names().holdings().select(NamePattern.parse(typed)).iterator();
        while (versions.hasNext()) {
            Holdings.Entry entry = versions.next();
            NamedContent content = entry.content();
            Map<String, ContentPart> files = new HashMap<>();
            if (content.kind() == NamedContent.Kind.MODEL || content.kind() == NamedContent.Kind.URL) {
                content.parts().stream()
                        .filter(part -> !part.equals(WholeModels.MARK))
                        .forEach(part -> files.put(part.path(), ContentPart.file(part.digest(), part.sizeBytes())));
            } else {
                ManifestContents.of(store, Digest.parse(content.version()))
                        .ifPresent(listing -> files.putAll(listing.files()));
            }
            if (entry.blobs().stream()
                    .anyMatch(blob ->
                            blob.digest().isPrivate() || parts.isWithheld().test(blob.digest()))) {
                throw Status.FAILED_PRECONDITION
                        .withDescription("the base " + content.name()
                                + " is private, and every client can read a delta: publish without --base")
                        .asRuntimeException();
            }
            if (entry.isComplete() && !files.isEmpty()) {
                return new Base(content.version(), files);
            }
        }
        throw Status.NOT_FOUND
                .withDescription("the base " + NamePattern.parse(typed)
                        + " is not a complete model or folder on this node: pull it first, or see ringpull ls")
                .asRuntimeException();
    }

    /** Files are matched by path. Two single files are matched whatever their names. */
    private List<PublishedVersion.Delta> deltas(
            Base base, Map<String, ContentPart> files, PinOwner pins, PublishReply.Builder reply)
            throws InterruptedException {
        Set<Digest> covered = new HashSet<>();
        base.files.values().forEach(file -> covered.add(file.digest()));
        Set<String> failures = ConcurrentHashMap.newKeySet();
        List<Callable<Optional<PublishedVersion.Delta>>> work = new ArrayList<>();
        for (Map.Entry<String, ContentPart> entry : files.entrySet().stream()
                .sorted(Comparator.comparingLong(file -> -file.getValue().sizeBytes()))
                .toList()) {
            ContentPart file = entry.getValue();
            ContentPart old = files.size() == 1 && base.files.size() == 1
                    ? base.files.values().iterator().next()
                    : base.files.get(entry.getKey());
            if (old != null
                    && file.sizeBytes() > FILE_BYTES_MIN
                    && work.size() < NameRecords.DELTAS_MAX
                    && covered.add(file.digest())) {
                work.add(() -> {
                    try {
                        return delta(old.digest(), file.digest(), pins);
                    } catch (IOException | StoreFull | LinkageError e) {
                        failures.add(entry.getKey() + " has no delta: " + e.getMessage());
                        return Optional.empty();
                    }
                });
            }
        }
        List<PublishedVersion.Delta> deltas = new ArrayList<>();
        try {
            threads.callAll(work).forEach(delta -> delta.ifPresent(deltas::add));
        } catch (IOException e) {
            log.error("internal error while computing a delta", e);
            failures.add("this version has no deltas because of an internal error, see the daemon's log");
        }
        deltas.forEach(delta -> reply.putDeltaBytes(delta.getFileDigest(), delta.getDeltaBytes()));
        failures.stream()
                .sorted()
                .findFirst()
                .ifPresent(first -> reply.addNotes(
                        first + (failures.size() > 1 ? " (and " + (failures.size() - 1) + " more files)" : "")));
        return deltas;
    }

    /** The delta goes to a temporary file first, because the store needs to know its size. */
    private Optional<PublishedVersion.Delta> delta(Digest old, Digest now, PinOwner pins)
            throws IOException, StoreFull {
        try (BlobFile base = readable(old);
                BlobFile file = readable(now);
                FileChannel temporary = FileChannel.open(
                        parts.folder().resolveSibling("delta-" + UUID.randomUUID()),
                        StandardOpenOption.CREATE_NEW,
                        StandardOpenOption.READ,
                        StandardOpenOption.WRITE,
                        StandardOpenOption.DELETE_ON_CLOSE)) {
            OptionalLong sizeBytes = XorDelta.write(base, file, bytes -> {
                while (bytes.hasRemaining()) {
                    temporary.write(bytes);
                }
            });
            if (sizeBytes.isEmpty()) {
                return Optional.empty();
            }
            temporary.position(0);
            Digest delta =
                    store.add(sizeBytes.getAsLong(), pins, temporary::read).digest();
            store.noteSource(delta, StoredBlob.ADDED);
            return Optional.of(PublishedVersion.Delta.newBuilder()
                    .setFileDigest(now.toString())
                    .setFileBytes(file.sizeBytes())
                    .setBaseDigest(old.toString())
                    .setDeltaDigest(delta.toString())
                    .setDeltaBytes(sizeBytes.getAsLong())
                    .build());
        }
    }

    /** Every client can read a delta, and so learn about both of its files. A member chooses what the previous version lists. */
    private BlobFile readable(Digest digest) throws IOException {
        Optional<BlobFile> file =
                digest.isPrivate() || parts.isWithheld().test(digest) ? Optional.empty() : store.inspect(digest);
        return file.orElseThrow(() -> new IOException("its base is not on this node"));
    }

    /** The number of versions that a name keeps, as far as this node knows. */
    public int keptVersions(String name) throws IOException {
        return kept.versions(name);
    }

    /** The number of versions that the name of a publisher's pin keeps. */
    public int keptVersions(Pins.Pin pin) throws IOException {
        return Math.max(
                1, CopiedVersions.keep(pin).orElse(kept.versions(pin.content().name())));
    }

    private ManifestContents listing(Digest root) throws IOException {
        return ManifestContents.of(store, root)
                .orElseThrow(() -> new IllegalArgumentException(root + " is not a list of files on this node"));
    }

    /** Describes files that were added on this node. */
    public NamedContent content(String name, Digest root) throws IOException {
        return content(name, root, listing(root));
    }

    private NamedContent content(String name, Digest root, ManifestContents listing) {
        return new NamedContent(
                name,
                NamedContent.Kind.FILES,
                root.toString(),
                listing.parts().stream()
                        .map(part -> new NamedContent.Part(part.digest(), part.sizeBytes(), "", Source.RING_ONLY))
                        .toList(),
                parts.clock().instant());
    }
}
