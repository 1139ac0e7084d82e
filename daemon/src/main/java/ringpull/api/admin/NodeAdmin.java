package ringpull.api.admin;

import com.google.common.collect.Comparators;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.catalog.hub.WholeModels;
import ringpull.catalog.name.CommandPins;
import ringpull.catalog.name.DefaultPins;
import ringpull.catalog.name.Holdings;
import ringpull.catalog.name.NamePattern;
import ringpull.catalog.name.NameRecorder;
import ringpull.catalog.name.Removal;
import ringpull.catalog.publish.PublishedNames;
import ringpull.catalog.publish.Withdrawals;
import ringpull.cluster.ring.Holders;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.swarm.wire.SwarmDecoder;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reference;
import ringpull.core.blob.Source;
import ringpull.core.files.PathFilter;
import ringpull.core.text.MountPoints;
import ringpull.store.BlobOrigins;
import ringpull.store.BlobSummary;
import ringpull.store.FileBlobStore;
import ringpull.store.ImportedBlobs;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.store.Pins;
import ringpull.store.StoreFull;
import ringpull.v1.ListEntry;
import ringpull.v1.ListReply;
import ringpull.v1.ListRequest;
import ringpull.v1.NameAddedRequest;
import ringpull.v1.NodeRemoval;
import ringpull.v1.PinReply;
import ringpull.v1.PinRequest;
import ringpull.v1.RemoveRequest;

/** Carries out commands on this node, one at a time. Failures are gRPC statuses, with a message for the user. */
public final class NodeAdmin {
    private static final Logger log = LoggerFactory.getLogger(NodeAdmin.class);

    /** Limit of rows in a reply. */
    static final int ENTRIES_MAX = 50_000;

    static final int NAMES_MAX = 256;

    /** A listing reads about this many holders at most. In a large ring it therefore looks at only the largest blobs of a name. */
    private static final long HOLDERS_MAX = 2_000_000;

    private static final int BLOBS_ASKED_MIN = 2;

    private final FileBlobStore store;
    private final NameRecorder names;
    private final Membership membership;
    private final Holders ring;
    private final Supplier<Map<Digest, Long>> arriving;
    private final Function<NamedContent, String> signature;
    private final Supplier<PublishedNames> published;
    private final Listener listener;
    private final RowDetails details;

    /** Ends what depends on a name outside the store. It must not call the {@link NodeAdmin}. */
    public interface Listener {
        /** Called before these versions are removed. */
        void removing(Stream<Holdings.Entry> versions);

        default void unpinned(NamedContent version) {}

        /** Adds the state outside the store to a row of a listing. */
        default ListEntry.Builder listed(ListEntry.Builder row) {
            return row;
        }
    }

    /**
     * Creates the commands of one node.
     *
     * @param arriving the received bytes of each running download
     * @param signature the last verdict of a name; empty if no policy covers it
     */
    public NodeAdmin(
            FileBlobStore store,
            NameRecorder names,
            Membership membership,
            Holders ring,
            Supplier<Map<Digest, Long>> arriving,
            Function<NamedContent, String> signature,
            Supplier<PublishedNames> published,
            Listener listener,
            RowDetails details) {
        this.details = details;
        this.published = published;
        this.listener = listener;
        this.arriving = arriving;
        this.signature = signature;
        this.store = store;
        this.names = names;
        this.membership = membership;
        this.ring = ring;
    }

    String name() {
        return membership.self().name();
    }

    /** Completes a digest that has too few digits to be sent to other nodes, from this node's blobs. Other names stay as they are. */
    String completed(String name) {
        if (Reference.parse(name) instanceof Reference.Blob blob
                && blob.digest().digits().length() < Reference.Versioned.DIGITS_MIN) {
            return blob.digest()
                    .among(store.blobs().map(BlobSummary::digest))
                    .map(Digest::toString)
                    .orElse(name);
        }
        return name;
    }

    /** @param countsHolders whether other nodes are counted, from their inventories in memory */
    public synchronized ListReply list(ListRequest request, boolean countsHolders) throws IOException {
        Optional<NamePattern> pattern =
                Optional.of(request.getName()).filter(name -> !name.isEmpty()).map(NamePattern::parse);
        Holdings holdings = names.holdings();
        LongSummaryStatistics unnamed =
                holdings.unnamed().mapToLong(BlobSummary::sizeBytes).summaryStatistics();
        ListReply.Builder reply =
                ListReply.newBuilder().setUnnamedBlobs(unnamed.getCount()).setUnnamedBytes(unnamed.getSum());
        long asked = Math.max(
                BLOBS_ASKED_MIN,
                HOLDERS_MAX
                        / Math.max(
                                1, (long) holdings.size() * membership.members().size()));
        Map<Digest, Long> received = arriving.get();
        Function<Holdings.Entry, ListEntry.Builder> describe = entry -> row(entry, received)
                .setLastUseMs(holdings.lastUse(entry).toEpochMilli())
                .setComplete(isComplete(entry))
                .setSignature(signature.apply(entry.content()))
                .setKind(request.getUnnamed() ? "blob" : entry.content().kind().toString())
                .setNodes((entry.isComplete() ? 1 : 0)
                        + (countsHolders ? otherHolders(entry, asked).size() : 0));
        if (request.getUnnamed()) {
            Predicate<BlobSummary> isSelected =
                    blob -> pattern.isEmpty() || pattern.get().selects(blob.digest());
            holdings.unnamed()
                    .filter(isSelected)
                    .collect(Comparators.greatest(ENTRIES_MAX, Comparator.comparingLong(BlobSummary::sizeBytes)))
                    .forEach(blob -> reply.addEntries(describe.apply(entry(blob))
                            .setHasOrigin(store.find(blob.digest())
                                    .filter(BlobOrigins::hasOrigin)
                                    .isPresent())));
            return reply.setTotal(Math.toIntExact(
                            holdings.unnamed().filter(isSelected).count()))
                    .build();
        }
        Predicate<NamedContent> hasPrefix = header -> request.getPrefixesCount() == 0
                || request.getPrefixesList().stream().anyMatch(header.name()::startsWith);
        holdings.withHidden(hasPrefix.and(pattern.isPresent() ? pattern.get()::selects : holdings::isListed))
                .filter(entry -> !request.getMounts() || !entry.mountPoints().isEmpty())
                .forEach(entry -> {
                    if (reply.getEntriesCount() < ENTRIES_MAX) {
                        ListEntry.Builder row = listener.listed(describe.apply(entry));
                        reply.addEntries(request.getMounts() ? details.withPods(row) : details.withOutage(row));
                    }
                    reply.setTotal(reply.getTotal() + 1);
                });
        return reply.build();
    }

    /** Whether this node has all that the name stands for, and not only the files of a model that were requested. */
    public boolean isComplete(Holdings.Entry entry) {
        try {
            return entry.isComplete() && WholeModels.isWhole(entry.content(), store);
        } catch (IOException e) {
            log.warn("cannot read the file list of {}: {}", entry.content().name(), e.toString());
            return false;
        }
    }

    private static Holdings.Entry entry(BlobSummary blob) {
        String digest = blob.digest().toString();
        return new Holdings.Entry(
                new NamedContent(digest, NamedContent.Kind.FILES, digest, List.of(), blob.lastUse()),
                List.of(),
                List.of(blob),
                List.of());
    }

    private static ListEntry.Builder row(Holdings.Entry entry, Map<Digest, Long> received) {
        ListEntry.Builder row = ListEntry.newBuilder()
                .setName(entry.content().name())
                .setVersion(entry.content().version())
                .setSizeBytes(entry.sizeBytes())
                .setPresentBytes(entry.presentBytes())
                .setBlobs(entry.blobs().size() + entry.missing().size())
                .setBlobSet(entry.content().kind() == NamedContent.Kind.MODEL ? blobSet(entry.content()) : 0)
                .addAllMountPoints(entry.mountPoints())
                .setPrivate(
                        entry.blobs().stream().anyMatch(blob -> blob.digest().isPrivate()))
                .setPinnedNodes(entry.pins().isEmpty() ? 0 : 1)
                .addAllPinnedBy(entry.pins().stream()
                        .map(pin -> pin.owner().toString())
                        .distinct()
                        .sorted()
                        .toList());
        row.getPinnedByList()
                .forEach(owner ->
                        row.addPins(ListEntry.Pins.newBuilder().setOwner(owner).setNodes(1)));
        LongSummaryStatistics partial = entry.missing().stream()
                .map(NamedContent.Part::digest)
                .filter(received::containsKey)
                .distinct()
                .mapToLong(digest -> received.getOrDefault(digest, 0L))
                .summaryStatistics();
        if (partial.getCount() > 0) {
            double share = (double) (row.getPresentBytes() + partial.getSum()) / Math.max(1, row.getSizeBytes());
            row.setDownloadingNodes(1).setDownloadPercent((int) Math.min(99, 100 * share));
        }
        return row;
    }

    private static long blobSet(NamedContent content) {
        String digests = content.parts().stream()
                .filter(part -> part.sizeBytes() > 0)
                .map(part -> part.digest().toString())
                .distinct()
                .sorted()
                .collect(Collectors.joining());
        return HexFormat.fromHexDigitsToLong(
                Digest.of(digests.getBytes(StandardCharsets.UTF_8)).hex(), 0, 16);
    }

    /** Returns the other members that hold all blobs, or at least this many of the largest. */
    public Set<MemberId> otherHolders(Holdings.Entry entry, long asked) {
        Map<Digest, Long> sizes = new HashMap<>();
        entry.blobs().forEach(blob -> sizes.put(blob.digest(), blob.sizeBytes()));
        entry.missing().forEach(part -> sizes.put(part.digest(), part.sizeBytes()));
        sizes.values().removeIf(sizeBytes -> sizeBytes == 0);
        WholeModels.fileLists(entry.content()).forEach(list -> sizes.remove(list.digest()));
        Collection<Digest> digests = sizes.size() <= asked
                ? sizes.keySet()
                : sizes.entrySet().stream()
                        .sorted(Map.Entry.<Digest, Long>comparingByValue().reversed())
                        .limit(asked)
                        .map(Map.Entry::getKey)
                        .toList();
        Set<MemberId> all = null;
        for (Digest digest : digests) {
            Set<MemberId> holders = new HashSet<>();
            ring.holders(digest).forEach(holder -> holders.add(holder.member().id()));
            holders.remove(membership.self().id());
            if (all != null) {
                holders.retainAll(all);
            }
            all = holders;
            if (all.isEmpty()) {
                break;
            }
        }
        return all == null ? Set.of() : all;
    }

    /** The headers of the added files that a path selects. */
    synchronized List<NamedContent> added(String path) throws IOException {
        return names.holdings()
                .select(NamePattern.parse(path))
                .map(entry -> entry.content().header())
                .filter(NamedContent::isAdded)
                .toList();
    }

    /** @param caller who asked for it, for the log */
    NodeRemoval remove(RemoveRequest request, String caller) throws IOException, InterruptedException {
        if (request.getNamesCount() > NAMES_MAX) {
            throw new IllegalArgumentException("one command removes at most " + NAMES_MAX + " names");
        }
        List<NamePattern> patterns =
                request.getNamesList().stream().map(NamePattern::parse).toList();
        if (request.getUnnamedCopiesCount() > 0) {
            return removeCopies(request, patterns, caller);
        }
        List<NamedContent> versions = publishedVersions(patterns);
        if (versions.isEmpty() && request.getNamesList().stream().noneMatch(Withdrawals::isPublished)) {
            return remove(request, patterns, Map.of(), caller);
        }
        Withdrawals withdrawals = withdrawals();
        boolean isEverywhere = request.getEverywhere() && request.getOn().isEmpty();
        List<NamedContent> pinned = isEverywhere ? List.of() : withdrawals.pinnedHere(versions);
        NodeRemoval removal = remove(
                request,
                patterns.stream()
                        .map(pattern ->
                                Withdrawals.isPublished(pattern.toString()) ? withdrawals.withModels(pattern) : pattern)
                        .toList(),
                request.getForce() ? Map.of() : withdrawals.refusals(versions, patterns, isEverywhere),
                caller);
        withdrawals.afterRelease(pinned);
        return removal;
    }

    Withdrawals withdrawals() {
        return published.get().withdrawals();
    }

    /** The headers of the versions of published names that these patterns select on this node. */
    private List<NamedContent> publishedVersions(List<NamePattern> patterns) throws IOException {
        return names.holdings()
                .entries(header -> Withdrawals.isPublished(header.name())
                        && patterns.stream().anyMatch(pattern -> pattern.selects(header)))
                .map(entry -> entry.content().header())
                .toList();
    }

    private synchronized NodeRemoval remove(
            RemoveRequest request, List<NamePattern> patterns, Map<String, String> refusals, String caller)
            throws IOException {
        for (NamePattern pattern : patterns) {
            refuseIfAmbiguous(pattern);
        }
        NodeRemoval removal = new Removal(store, names.holdings(), request.getDryRun(), request.getForce())
                .keeping(refusals)
                .sparingHidden(request.getSparesCopies())
                .run(patterns, listener::removing)
                .setNode(name())
                .build();
        log.info(
                "rm{}{} {}, requested by {}: {} names, {} blobs, {} bytes, {} refusals",
                request.getDryRun() ? " --dry-run" : "",
                request.getForce() ? " --force" : "",
                patterns,
                caller,
                removal.getNamesCount(),
                removal.getBlobs(),
                removal.getFreedBytes(),
                removal.getRefusalsCount());
        return removal;
    }

    private synchronized NodeRemoval removeCopies(RemoveRequest request, List<NamePattern> patterns, String caller)
            throws IOException {
        NodeRemoval removal = new Removal(store, names.holdings(), request.getDryRun(), false)
                .ofUnnamed(
                        patterns,
                        request.getUnnamedCopiesList().stream()
                                .map(SwarmDecoder::digest)
                                .collect(Collectors.toSet()))
                .setNode(name())
                .build();
        if (removal.getBlobs() > 0 && !request.getDryRun()) {
            log.info("rm, requested by {}: {} copies without a name", caller, removal.getBlobs());
        }
        return removal;
    }

    /**
     * The stored content that a name selects. Throws if there is none.
     *
     * @param version empty for the newest complete version of each name
     */
    public synchronized List<NamedContent> stored(String name, String version) throws IOException {
        NamePattern pattern = NamePattern.parse(name);
        refuseIfAmbiguous(pattern);
        Stream<Holdings.Entry> selected = names.holdings()
                .select(pattern)
                .filter(entry -> version.isEmpty()
                        ? entry.isComplete()
                        : entry.content().version().equals(version));
        List<NamedContent> newest =
                new ArrayList<>(NamedContent.newestOfEachName(selected.map(Holdings.Entry::content)));
        if (!version.isEmpty() && newest.stream().anyMatch(pattern::isRecordedAs)) {
            newest.removeIf(content -> !pattern.isRecordedAs(content));
        }
        if (newest.isEmpty() && pattern.isDigest()) {
            store.blobs()
                    .filter(blob -> !blob.digest().isPrivate() && pattern.selects(blob.digest()))
                    .findAny()
                    .ifPresent(blob -> {
                        NamedContent.Part part =
                                new NamedContent.Part(blob.digest(), blob.sizeBytes(), "", Source.RING_ONLY);
                        newest.add(entry(blob).content().with(List.of(part)));
                    });
        }
        if (newest.isEmpty()) {
            throw Status.NOT_FOUND
                    .withDescription(pattern + " is not complete on this node: pull it first")
                    .asRuntimeException();
        }
        return newest;
    }

    synchronized PinReply pin(PinRequest request) throws IOException, StoreFull, InterruptedException {
        List<NamedContent> newest = toPin(request);
        PinReply.Builder reply = PinReply.newBuilder();
        Set<Digest> pulled = request.getVersion().isEmpty() ? Set.of() : CommandPins.pulled();
        for (NamedContent recorded : newest) {
            // The record may also list parts that the caller did not ask for, such as an evicted platform.
            NamedContent content = recorded.with(selected(recorded, request).stream()
                    .filter(part -> recorded.kind() == NamedContent.Kind.FILES
                            || pulled.contains(part.digest().content())
                            || !store.names().isMissing(part))
                    .toList());
            if (content.parts().stream().anyMatch(store.names()::isMissing)) {
                throw new IOException("a blob of " + content.name() + " was lost before it could be pinned");
            }
            var _ = ImportedBlobs.copy(store, content);
            store.pins().pin(PinOwner.Kind.OPERATOR, content.id(), content);
            store.names().recordDurably(content); // fails if a blob was evicted just before the pin
            log.info("pinned {} ({})", content.name(), content.version());
            reply.addEntries(pinned(content));
        }
        store.syncTags(); // the names must resolve after a power cut too

        return reply.build();
    }

    /** A model that was just pulled lacks its file list if the store had no space for it. */
    private List<NamedContent> toPin(PinRequest request) throws IOException, StoreFull {
        try {
            return stored(request.getName(), request.getVersion());
        } catch (StatusRuntimeException absent) {
            try (PinOwner space = store.pinOwner()) {
                space.checkSpace(request.getVersion().isEmpty() ? 0 : 1);
            }
            throw absent;
        }
    }

    /** The parts that a request's patterns select, and those that the operator has pinned before. */
    private List<NamedContent.Part> selected(NamedContent recorded, PinRequest request) {
        PathFilter filter = new PathFilter(request.getIncludeList(), request.getExcludeList());
        if (filter.selectsAll()) {
            return recorded.parts();
        }
        // The model's file list has no path, and loaders need it in an outage.
        NamedContent selected = recorded.with(recorded.parts().stream()
                .filter(part -> part.path().isEmpty() ? !part.equals(WholeModels.MARK) : filter.selects(part.path()))
                .toList());
        if (selected.parts().stream().allMatch(part -> part.path().isEmpty())) {
            throw Status.NOT_FOUND
                    .withDescription("the patterns select no file of " + recorded.name() + " on this node")
                    .asRuntimeException();
        }
        return store.pins().of(PinOwner.Kind.OPERATOR).stream()
                .filter(pin -> pin.key().equals(recorded.id()))
                .map(Pins.Pin::content)
                .reduce(selected, NamedContent::and)
                .parts();
    }

    /** Like {@link #release}, as one of several nodes. Not all of them need to have the pin. */
    PinReply releaseAny(PinRequest request) throws IOException, InterruptedException {
        try {
            return release(request);
        } catch (StatusRuntimeException e) {
            if (e.getStatus().getCode() != Status.Code.NOT_FOUND) {
                throw e;
            }
            return PinReply.getDefaultInstance();
        }
    }

    PinReply release(PinRequest request) throws IOException, InterruptedException {
        NamePattern pattern = NamePattern.parse(request.getName());
        List<NamedContent> versions = request.getEverywhere() ? List.of() : publishedVersions(List.of(pattern));
        if (versions.isEmpty()) {
            return release(pattern, List.of());
        }
        List<NamedContent> pinned = withdrawals().pinnedHere(versions);
        PinReply reply = release(pattern, withdrawals().needed(pinned));
        withdrawals().afterRelease(pinned);
        return reply;
    }

    /** @param needed published versions whose names keep their pins */
    private synchronized PinReply release(NamePattern pattern, List<NamedContent> needed) throws IOException {
        List<Pins.Pin> pins = names.holdings()
                .select(pattern)
                .flatMap(entry -> entry.pins().stream())
                .toList();
        PinReply.Builder reply = PinReply.newBuilder();
        for (Pins.Pin pin : pins) {
            boolean isNeeded = needed.stream()
                    .anyMatch(version -> version.id().equals(pin.content().id()));
            if (pin.owner() == PinOwner.Kind.OPERATOR || (pin.owner() == PinOwner.Kind.PUBLISHER && !isNeeded)) {
                store.pins().release(pin);
                listener.unpinned(pin.content());
                log.info("unpinned {} ({})", pin.content().name(), pin.content().version());
                reply.addEntries(pinned(pin.content()));
            }
        }
        if (pins.isEmpty()) {
            throw Status.NOT_FOUND
                    .withDescription(pattern + " is not pinned on this node: see ringpull ls")
                    .asRuntimeException();
        }
        needed.stream()
                .map(NamedContent::name)
                .distinct()
                .forEach(name ->
                        reply.addNotes(name + " keeps a copy on this node, which stays pinned: run ringpull drain"
                                + " before you remove the node, or give up all copies with unpin --everywhere"));
        if (reply.getEntriesCount() == 0 && !needed.isEmpty()) {
            throw Status.FAILED_PRECONDITION.withDescription(reply.getNotes(0)).asRuntimeException();
        }
        if (reply.getEntriesCount() == 0) {
            List<String> points = pins.stream()
                    .filter(pin -> pin.owner() == PinOwner.Kind.MOUNT)
                    .map(Pins.Pin::key)
                    .toList();
            String why = points.isEmpty()
                    ? "pinned by [prefetch]: remove it from the configuration, and run ringpull reload"
                    : MountPoints.of(points).withAdvice();
            throw Status.FAILED_PRECONDITION
                    .withDescription(pattern + " is " + why)
                    .asRuntimeException();
        }
        return reply.build();
    }

    private void refuseIfAmbiguous(NamePattern pattern) throws IOException {
        if (pattern.hasQuery() && names.holdings().select(pattern).count() > 1) {
            throw new IllegalArgumentException("several files were downloaded from " + pattern
                    + ", and their queries are not recorded: name one by its version in ringpull ls");
        }
    }

    private static PinReply.Pinned.Builder pinned(NamedContent content) {
        Map<Digest, Long> sizes = new HashMap<>();
        content.parts().stream()
                .filter(part -> !part.equals(WholeModels.MARK))
                .forEach(part -> sizes.put(part.digest(), part.sizeBytes()));
        return PinReply.Pinned.newBuilder()
                .setName(content.name())
                .setVersion(content.version())
                .setBlobs(sizes.size())
                .setSizeBytes(sizes.values().stream().mapToLong(Long::longValue).sum());
    }

    void nameAdded(NameAddedRequest request) throws IOException, StoreFull, InterruptedException {
        if (!request.getPath().startsWith("/")) {
            throw new IllegalArgumentException("the path of added files must be absolute");
        }
        Digest root = Digest.parse(request.getRoot());
        names.added(request.getPath(), root);
        if (request.getDefaultPin()) {
            NamedContent content = store.names()
                    .find(root.toString())
                    .orElseThrow(() -> new IOException("the files were removed before they could be pinned"));
            var _ = ImportedBlobs.copy(store, content);
            store.pins().pin(PinOwner.Kind.OPERATOR, DefaultPins.key(content), content);
        }
    }
}
