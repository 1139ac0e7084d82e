package ringpull.catalog.publish;

import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.catalog.hub.WholeModels;
import ringpull.catalog.name.Holdings;
import ringpull.catalog.name.NamePattern;
import ringpull.cluster.ring.Restriction;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reference;
import ringpull.core.blob.Source;
import ringpull.core.hash.HashThreads;
import ringpull.core.manifest.ContentPart;
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.store.Pins;
import ringpull.store.StoreFull;
import ringpull.v1.PublishReply;
import ringpull.v1.PublishRequest;
import ringpull.v1.PublishedVersion;

/** Moves a name to files that are on this node, computes their deltas, and keeps the last versions pinned. Thread-safe. */
public final class Publisher {
    private static final Logger log = LoggerFactory.getLogger(Publisher.class);

    private final PublishedNames.Parts parts;
    private final FileBlobStore store;
    private final NameRecords records;
    private final NameExchange members;
    private final HashThreads threads;
    private final KeptVersions kept;
    private final HolderWait holders;

    /** See {@link PublishedNames#awaitHolders(Collection)}. */
    interface HolderWait {
        void await(Collection<Digest> blobs) throws InterruptedException;
    }

    private record Base(String version, Map<String, ContentPart> files, List<ContentPart> packs) {}

    Publisher(
            PublishedNames.Parts parts,
            NameRecords records,
            NameExchange members,
            HashThreads threads,
            HolderWait holders) {
        this.holders = holders;
        this.parts = parts;
        this.store = parts.store();
        this.records = records;
        this.members = members;
        this.threads = threads;
        this.kept = new KeptVersions(store, parts.folder().resolveSibling("published-keep"), records::find);
    }

    /** Checks a request before its files are added or pulled. They may need the space of the kept versions. */
    public void prepare(PublishRequest request, PinOwner command) throws IOException, StoreFull, InterruptedException {
        String name = ImageName.checkPublished(request.getName());
        if (!request.getBase().isEmpty()) {
            var _ = named(request.getBase());
        }
        if (request.getRoot().isEmpty()) {
            kept.checkSpace(name, request);
            return;
        }
        ManifestContents listing = listing(Digest.parse(request.getRoot()));
        checkObtainable(name, listing);
        // A version that is released may share files with this one, which then need space too.
        for (long freedBytes = 0; freedBytes < neededBytes(listing); ) {
            freedBytes = neededBytes(listing);
            kept.makeRoom(name, freedBytes, command);
        }
    }

    /** Fails before any kept version is released for one that cannot arrive. */
    private void checkObtainable(String name, ManifestContents listing) throws StoreFull, InterruptedException {
        Map<Digest, Long> sizes = new HashMap<>();
        listing.parts().forEach(part -> sizes.put(part.digest(), part.sizeBytes()));
        kept.checkSpace(name, sizes);
        List<Digest> missing = sizes.keySet().stream()
                .filter(blob -> !blob.canHave(0) && store.summary(blob).isEmpty())
                .toList();
        if (!missing.isEmpty() && parts.ring().has(Restriction.PAUSED)) {
            throw Status.FAILED_PRECONDITION
                    .withDescription("this node must download the version, but is paused: run ringpull resume")
                    .asRuntimeException();
        }
        holders.await(missing);
        for (Digest blob : missing) {
            if (parts.ring().find(blob, false).isEmpty()) {
                throw Status.NOT_FOUND
                        .withDescription(
                                "no live node has " + blob + ", a file of the version: start a node that has it")
                        .asRuntimeException();
            }
        }
    }

    /** The size of a version's blobs that do not stay on this node anyway. */
    private long neededBytes(ManifestContents listing) {
        return listing.parts().stream()
                .distinct()
                .filter(part -> !kept.stays(part.digest()))
                .mapToLong(ContentPart::sizeBytes)
                .sum();
    }

    /** See {@link KeptVersions#makeRoom}. */
    public void makeRoom(String name, long sizeBytes, PinOwner command) throws IOException {
        kept.makeRoom(name, sizeBytes, command);
    }

    /** Returns when the version is on disk. The caller keeps the files pinned meanwhile. */
    public PublishReply publish(PublishRequest request) throws IOException, StoreFull, InterruptedException {
        String name = ImageName.checkPublished(request.getName());
        Digest root = Digest.parse(request.getRoot());
        ManifestContents listing = listing(root);
        var _ = members.refresh(name);
        PublishedVersion previous = records.find(name);
        PublishReply.Builder reply = PublishReply.newBuilder();
        PublishedVersion.Builder next = PublishedVersion.newBuilder()
                .setName(name)
                .setRoot(root.toString())
                .setPublisher(parts.ring().self().name());
        Optional<Base> base = request.getBase().isEmpty() ? previous(previous, reply) : named(request.getBase(), reply);
        PublishedVersion version;
        try (PinOwner deltas = store.pinOwner()) {
            if (base.isPresent()) {
                next.addAllDeltas(new DeltaWriter(parts, base.get().files, listing.files(), deltas)
                        .write(threads, !request.getBase().isEmpty(), reply));
            }
            if (next.getDeltasCount() == 0) {
                next.addAllDeltas(knownDeltas(previous, root));
                if (next.getDeltasCount() > 0 && request.getBase().isEmpty()) {
                    reply.clearNotes(); // they say why there are no deltas
                }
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
        base.ifPresent(found -> Stream.concat(found.files.values().stream(), found.packs.stream())
                .forEach(file -> counted.add(file.digest())));
        version.getDeltasList().stream()
                .filter(delta -> counted.contains(Digest.parse(delta.getBaseDigest())))
                .forEach(delta -> reply.putDeltaBytes(delta.getFileDigest(), delta.getDeltaBytes()));
        return reply.setBase(base.map(Base::version).orElse(""))
                .setMovedBytes(listing.payload().stream()
                        .filter(file -> counted.add(file.digest()))
                        .mapToLong(file ->
                                reply.getDeltaBytesOrDefault(file.digest().toString(), file.sizeBytes()))
                        .sum())
                .build();
    }

    /** The deltas that a version already has, if the command is repeated or the version is another name's current one. */
    private List<PublishedVersion.Delta> knownDeltas(PublishedVersion previous, Digest root) throws IOException {
        parts.names().record();
        Stream<PublishedVersion> others = store.names().headers().stream()
                .filter(header -> header.version().equals(root.toString()))
                .map(NamedContent::name)
                .filter(name -> Reference.parse(name) instanceof Reference.Published)
                .map(records::find);
        return Stream.concat(Stream.of(previous), others)
                .filter(record -> record.getRoot().equals(root.toString()) && record.getDeltasCount() > 0)
                .findFirst()
                .map(PublishedVersion::getDeltasList)
                .orElse(List.of());
    }

    private Optional<Base> previous(PublishedVersion previous, PublishReply.Builder reply) throws IOException {
        if (previous.getStamp() == 0) {
            return Optional.empty();
        }
        Optional<ManifestContents> listing = ManifestContents.of(store, Digest.parse(previous.getRoot()));
        if (listing.isEmpty()) {
            reply.addNotes("this version has no deltas, because the previous one is not on this node");
        }
        return listing.map(found -> new Base(previous.getRoot(), found.files(), found.packs()));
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
            List<ContentPart> packs = new ArrayList<>();
            if (content.kind() == NamedContent.Kind.MODEL || content.kind() == NamedContent.Kind.URL) {
                content.parts().stream()
                        .filter(part -> !part.equals(WholeModels.MARK))
                        .forEach(part -> files.put(part.path(), ContentPart.file(part.digest(), part.sizeBytes())));
            } else {
                ManifestContents.of(store, Digest.parse(content.version())).ifPresent(listing -> {
                    files.putAll(listing.files());
                    packs.addAll(listing.packs());
                });
            }
            if (entry.blobs().stream()
                    .anyMatch(blob ->
                            blob.digest().isPrivate() || parts.isWithheld().test(blob.digest()))) {
                throw Status.FAILED_PRECONDITION
                        .withDescription("the base " + content.name()
                                + " is private, and every client can read a delta: publish without --base")
                        .asRuntimeException();
            }
            if (entry.isComplete() && !(files.isEmpty() && packs.isEmpty())) {
                return new Base(content.version(), files, packs);
            }
        }
        throw Status.NOT_FOUND
                .withDescription("the base " + NamePattern.parse(typed)
                        + " is not a complete model or folder on this node: pull it first, or see ringpull ls")
                .asRuntimeException();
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
                .filter(listing -> !listing.payload().isEmpty())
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
