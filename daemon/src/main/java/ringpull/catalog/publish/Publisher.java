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
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.catalog.hub.WholeModels;
import ringpull.catalog.name.Holdings;
import ringpull.catalog.name.NamePattern;
import ringpull.catalog.publish.keep.Inquiry;
import ringpull.catalog.publish.keep.NameMove;
import ringpull.catalog.publish.record.NameRecord;
import ringpull.catalog.publish.record.NameVersion;
import ringpull.catalog.publish.record.RecordFiles;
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
import ringpull.store.StoreFull;
import ringpull.v1.PublishReply;
import ringpull.v1.PublishRequest;
import ringpull.v1.PublishedVersion;

/** Moves a name to files that are on this node, and computes their deltas. Thread-safe. */
public final class Publisher {
    private static final Logger log = LoggerFactory.getLogger(Publisher.class);
    private static final int JITTER_MAX = 1_000_000;

    private final PublishedNames.Parts parts;
    private final FileBlobStore store;
    private final RingSite site;
    private final HashThreads threads;
    private final HolderWait holders;

    /** See {@link PublishedNames#awaitHolders(Collection)}. */
    interface HolderWait {
        void await(Collection<Digest> blobs) throws InterruptedException;
    }

    private record Base(String version, Map<String, ContentPart> files, List<ContentPart> packs) {}

    Publisher(RingSite site, HashThreads threads, HolderWait holders) {
        this.holders = holders;
        this.site = site;
        this.parts = site.parts();
        this.store = parts.store();
        this.threads = threads;
    }

    /** Checks a request before its files are added or pulled. */
    public void prepare(PublishRequest request) throws IOException, StoreFull, InterruptedException {
        String name = ImageName.checkPublished(request.getName());
        NameMove move = new NameMove(site, request);
        if (!request.getBase().isEmpty()) {
            var _ = named(request.getBase());
        }
        Optional<ManifestContents> listing = request.getRoot().isEmpty()
                ? Optional.empty()
                : Optional.of(listing(store, Digest.parse(request.getRoot())));
        if (listing.isPresent()) {
            checkObtainable(listing.get());
        }
        site.versions().adoptKeep(name, true);
        Inquiry census = Inquiry.census(site, name);
        if (request.hasCopies()) {
            if (move.keep(census.record()) == 0 && !request.getPin()) {
                throw new IllegalArgumentException("--copies needs pinned files: pass --keep 1 or more, or --pin");
            }
            parts.copier().get().checkCopies(name, request.getCopies());
        }
        try {
            site.files().makeRoom(name);
        } catch (RecordFiles.Full e) {
            throw Status.RESOURCE_EXHAUSTED.withDescription(e.getMessage()).asRuntimeException();
        }
        VersionSpace space = new VersionSpace(store);
        long neededBytes = listing.map(space::neededBytes).orElse(request.getSizeBytes());
        if (!space.fits(neededBytes, site.versions().of(name))) {
            move.lowerKeep(census, ThreadLocalRandom.current().nextInt(JITTER_MAX));
            space.check(
                    listing.isPresent()
                            ? neededBytes
                            : space.neededBytes(request, site.versions().of(name)));
        }
    }

    private void checkObtainable(ManifestContents listing) throws InterruptedException {
        List<Digest> missing = listing.parts().stream()
                .map(ContentPart::digest)
                .distinct()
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

    /** Returns when the version is on disk. The caller keeps the files pinned meanwhile. */
    public PublishReply publish(PublishRequest request) throws IOException, StoreFull, InterruptedException {
        String name = ImageName.checkPublished(request.getName());
        Digest root = Digest.parse(request.getRoot());
        NameMove move = new NameMove(site, request);
        ManifestContents listing = listing(store, root);
        Inquiry before = Inquiry.census(site, name);
        PublishReply.Builder reply = PublishReply.newBuilder();
        Optional<Base> base =
                request.getBase().isEmpty() ? previous(before.record(), reply) : named(request.getBase(), reply);
        List<PublishedVersion.Delta> deltas = List.of();
        NameMove.Moved moved;
        try (PinOwner deltaPins = store.pinOwner()) {
            if (base.isPresent()) {
                deltas = new DeltaWriter(parts, base.get().files, listing.files(), deltaPins)
                        .write(threads, !request.getBase().isEmpty(), reply);
            }
            if (deltas.isEmpty()) {
                deltas = knownDeltas(before.record(), root);
                if (!deltas.isEmpty() && request.getBase().isEmpty()) {
                    reply.clearNotes(); // they say why there are no deltas
                }
            }
            store.sync(Stream.concat(
                            listing.parts().stream()
                                    .filter(part -> part.sizeBytes() > 0)
                                    .map(ContentPart::digest),
                            deltaPins.pinned().keySet().stream())
                    .toList());
            NamedContent content = content(parts, name, root, listing);
            moved = move.run(
                    before,
                    deltas,
                    keep -> keep(content, keep),
                    ThreadLocalRandom.current().nextInt(JITTER_MAX));
        }
        PublishedNames.share(parts, moved.record());
        OldVersions.supersede(store, moved.record(), OldVersions.RECENT);
        reply.addAllHolders(moved.holders());
        moved.unconfirmed().ifPresent(reply::setUnconfirmed);
        moved.shortage().ifPresent(why -> {
            if (request.hasCopies()) {
                reply.setShortage(why);
            } else {
                reply.addNotes("the version has "
                        + (moved.holders().size() == 1
                                ? "one copy"
                                : moved.holders().size() + " copies") + ", and the ring adds more when it can: " + why);
            }
        });
        Digest newest = moved.record().versions().getFirst().root();
        if (!newest.equals(root)) {
            reply.addNotes("a later version was published at the same time, so " + name + " is now " + newest);
        }
        log.info("published {} as {}, with {} deltas", root, name, deltas.size());
        Set<Digest> counted = new HashSet<>();
        base.ifPresent(found -> Stream.concat(found.files.values().stream(), found.packs.stream())
                .forEach(file -> counted.add(file.digest())));
        deltas.stream()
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

    private void keep(NamedContent content, int keep) throws IOException, StoreFull {
        store.names().forget(content); // a version that returns is the newest again
        store.names().recordDurably(content);
        if (keep > 0) {
            site.versions().pin(content, keep, "");
        }
    }

    /** The deltas that a version already has, if the command is repeated or the version is another name's current one. */
    private List<PublishedVersion.Delta> knownDeltas(NameRecord previous, Digest root) throws IOException {
        parts.names().record();
        Stream<NameRecord> others = store.names().headers().stream()
                .filter(header -> header.version().equals(root.toString()))
                .map(NamedContent::name)
                .filter(name -> Reference.parse(name) instanceof Reference.Published)
                .map(site::record);
        return Stream.concat(Stream.of(previous), others)
                .filter(record -> !record.deltas().isEmpty()
                        && record.versions().getFirst().root().equals(root))
                .findFirst()
                .map(NameRecord::deltas)
                .orElse(List.of());
    }

    private Optional<Base> previous(NameRecord record, PublishReply.Builder reply) throws IOException {
        Optional<Digest> root = record.current().map(NameVersion::root);
        if (root.isEmpty()) {
            return Optional.empty();
        }
        Optional<ManifestContents> listing = ManifestContents.of(store, root.get());
        if (listing.isEmpty()) {
            reply.addNotes("this version has no deltas, because the previous one is not on this node");
        }
        return listing.map(found -> new Base(root.get().toString(), found.files(), found.packs()));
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

    private static ManifestContents listing(FileBlobStore store, Digest root) throws IOException {
        Optional<ManifestContents> listing = ManifestContents.of(store, root)
                .filter(found -> !found.payload().isEmpty());
        Optional<String> fault = listing.isEmpty() ? store.fault(root) : Optional.empty();
        if (fault.isPresent()) {
            throw new IOException(fault.get());
        }
        return listing.orElseThrow(() -> new IllegalArgumentException(root + " is not a list of files on this node"));
    }

    /** Describes files whose list is on this node. */
    public NamedContent content(String name, Digest root) throws IOException {
        return content(parts, name, root);
    }

    static NamedContent content(PublishedNames.Parts parts, String name, Digest root) throws IOException {
        return content(parts, name, root, listing(parts.store(), root));
    }

    private static NamedContent content(
            PublishedNames.Parts parts, String name, Digest root, ManifestContents listing) {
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
