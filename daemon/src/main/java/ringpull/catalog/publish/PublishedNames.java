package ringpull.catalog.publish;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.Stream;
import ringpull.catalog.image.ContentPulls;
import ringpull.catalog.image.PullFailed;
import ringpull.catalog.name.NameRecorder;
import ringpull.catalog.tag.Tags;
import ringpull.cluster.records.SharedRecords;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.wire.RingNode;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Reference;
import ringpull.core.blob.Source;
import ringpull.core.hash.HashThreads;
import ringpull.core.limits.Caches;
import ringpull.core.limits.FoldedLog;
import ringpull.core.limits.Tasks;
import ringpull.core.limits.Wait;
import ringpull.core.text.Problem;
import ringpull.fetch.Recipes;
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;
import ringpull.store.Pins;
import ringpull.v1.NewestReply;
import ringpull.v1.PublishedVersion;
import ringpull.v1.WrittenFiles;

/** Resolves {@code ring://} names to their newest version. Blocks on other members. Thread-safe. */
public final class PublishedNames implements Tags, AutoCloseable {
    private static final FoldedLog log = FoldedLog.of(PublishedNames.class);

    private static final Duration NEW = Duration.ofMinutes(1);
    private static final long ANNOUNCEMENT_POLL_MILLIS = 10;
    private static final int SEEN_MAX = 256;
    private static final int SUPERSEDED_MAX = 4;

    /** The holders of further blobs are searched when their downloads start. */
    private static final int SEARCHES_MAX = 256;

    private static final Duration WAIT = Duration.ofSeconds(15);

    /** A wait renews its queries this often. */
    private static final Duration TICK = Duration.ofSeconds(1);

    private final Parts parts;
    private final NameRecords records;
    private final NameExchange members;
    private final DeltaRecipes recipes;
    private final Publisher publisher;
    private final CopiedVersions copies;
    private final HashThreads threads = new HashThreads("delta");

    /** When each version was first resolved, in {@link System#nanoTime}. */
    private final Map<Long, Long> firstSeen = Caches.map(SEEN_MAX);

    /**
     * The components that names need.
     *
     * @param folder for the records
     * @param isTrusted whether a member's records are accepted
     * @param isWithheld whether clients may no longer read a stored blob
     */
    public record Parts(
            Path folder,
            String cluster,
            RingNode ring,
            Predicate<MemberId> isTrusted,
            Solitude solitude,
            SharedRecords shared,
            FileBlobStore store,
            ContentPulls pulls,
            NameRecorder names,
            Predicate<Digest> isWithheld,
            InstantSource clock) {}

    public PublishedNames(Parts parts) {
        this.parts = parts;
        records = new NameRecords(parts.folder, parts.clock);
        members = new NameExchange(parts, records);
        recipes = new DeltaRecipes(parts.store, parts.pulls, parts.isWithheld, threads);
        copies = new CopiedVersions(parts, records);
        publisher = new Publisher(parts, records, members, threads, this::awaitHolders);
    }

    NameRecords records() {
        return records;
    }

    public Recipes recipes() {
        return recipes;
    }

    public Publisher publisher() {
        return publisher;
    }

    @Override
    public TagOutcome resolve(ImageName typed) throws InterruptedException {
        String name = typed.recordedName();
        boolean hasAnswer = members.refresh(name);
        PublishedVersion version = records.find(name);
        Optional<String> staleReason = staleReason(name, hasAnswer);
        Optional<Digest> wanted = typed.publishedVersion();
        if (wanted.isPresent() && !wanted.get().toString().equals(version.getRoot())) {
            return wasVersion(name, version, wanted.get().toString())
                    ? new TagOutcome.Resolved(wanted.get(), "", -1, Optional.empty())
                    : new TagOutcome.Unresolved(
                            Reason.NOT_FOUND,
                            "this is none of the known versions of the name: see ringpull ls, or pull the digest"
                                    + " alone");
        }
        if (version.getStamp() == 0) {
            return staleReason.isEmpty()
                    ? new TagOutcome.Unresolved(
                            Reason.NOT_FOUND,
                            "no node has published this name. Publish it with ringpull add DIR --name, or wait for it"
                                    + " with pull --wait")
                    : new TagOutcome.Unresolved(
                            Reason.UNREACHABLE, "this node knows no version of the name, and " + staleReason.get());
        }
        Digest root = Digest.parse(version.getRoot());
        if (!hasAnswer && wanted.isEmpty() && !isOwn(version)) {
            return new TagOutcome.Unresolved(
                    Reason.UNREACHABLE,
                    "its newest version is unknown, because no other node has answered: see ringpull members, or name"
                            + " the last version that this node knows, " + name + "@" + root);
        }
        awaitAnnouncement(version);
        if (!isHeld(root)) {
            return new TagOutcome.Unresolved(
                    Reason.NOT_HELD,
                    "no live node has its newest version, " + root + ": start a node that has it, or publish it again");
        }
        share(parts, version);
        supersede(parts.store, version);
        recipes.offer(version);
        Optional<Earlier> earlier =
                wanted.isEmpty() ? staleReason.map(why -> new Earlier(Duration.ZERO, "", why)) : Optional.empty();
        return new TagOutcome.Resolved(root, "", -1, earlier);
    }

    /** Whether this node has published a version, or pins it under its name, also as a model. It then serves it in an outage. */
    private boolean isOwn(PublishedVersion version) {
        String name = Reference.parse(version.getName()).withoutScheme();
        return version.getPublisher().equals(parts.ring.self().name())
                || parts.store.pins().all().stream()
                        .map(Pins.Pin::content)
                        .anyMatch(content -> isVersion(content, version)
                                && Reference.parse(content.name())
                                        .withoutScheme()
                                        .equalsIgnoreCase(name));
    }

    /** Whether content has a record's version. A model has the first digits of it as its commit. */
    public static boolean isVersion(NamedContent content, PublishedVersion record) {
        return content.kind() == NamedContent.Kind.MODEL
                ? record.getRoot().startsWith("sha256:" + content.version())
                : record.getRoot().equals(content.version());
    }

    /** Why the name may have a newer version than this node's record says. */
    private Optional<String> staleReason(String name, boolean hasAnswer) {
        return records.clockProblem(name)
                .or(() ->
                        hasAnswer ? Optional.empty() : Optional.of("no other node has answered: see ringpull members"));
    }

    /** Announces the recorded names after a start, and marks their replaced versions for eviction again. */
    public void restore() {
        try {
            for (PublishedVersion version : records.all()) {
                if (isStored(Digest.parse(version.getRoot()))) {
                    share(parts, version);
                }
                supersede(parts.store, version);
            }
        } catch (IOException e) {
            log.warn("cannot read the records of published names: {}", e.toString());
        }
    }

    public CopiedVersions copies() {
        return copies;
    }

    /** This node's record of a name. */
    public Optional<PublishedVersion> record(String name) {
        return Optional.of(records.find(name)).filter(version -> version.getStamp() > 0);
    }

    /**
     * Records a version that a member has sent, and releases the copies that it replaces. Returns when it is on disk.
     *
     * @throws IllegalArgumentException if it is invalid
     */
    public void learn(PublishedVersion sent) throws IOException {
        parts.solitude.record(true);
        if (!records.learn(sent)) {
            throw new IOException("cannot save the record of " + sent.getName());
        }
        copies.follow(sent.getName());
    }

    /** Sends each record to the members that keep it from now on. Returns the names that none has recorded. */
    public List<String> handOver(BooleanSupplier hasTime) throws IOException, InterruptedException {
        List<String> unsaved = new ArrayList<>();
        for (PublishedVersion version : records.all()) {
            if (!hasTime.getAsBoolean() || !members.handOver(version)) {
                unsaved.add(version.getName());
            }
        }
        return unsaved;
    }

    public List<Problem> problems() {
        return records.problems();
    }

    /** The versions of a name that this node or the name's keepers know. */
    public List<String> versions(String name) throws InterruptedException {
        var _ = members.refresh(ImageName.checkPublished(name));
        PublishedVersion newest = records.find(name);
        return Stream.concat(Stream.of(newest.getRoot()), newest.getEarlierRootsList().stream())
                .toList();
    }

    /** Rules that allow a name must not also allow any other digest behind it. */
    private boolean wasVersion(String name, PublishedVersion newest, String root) {
        return newest.getEarlierRootsList().contains(root)
                || parts.store.pins().all().stream()
                        .map(Pins.Pin::content)
                        .anyMatch(content ->
                                content.name().equals(name) && content.version().equals(root));
    }

    /** Deltas and old versions end as some node's last copy, but are not worth keeping for that. The previous version is still a base. */
    static void supersede(FileBlobStore store, PublishedVersion version) {
        Set<Digest> old = new HashSet<>();
        Set<Digest> current = new HashSet<>();
        version.getDeltasList().forEach(delta -> old.add(Digest.parse(delta.getDeltaDigest())));
        List<Digest> stored = version.getEarlierRootsList().stream()
                .map(Digest::parse)
                .filter(root -> store.find(root).isPresent())
                .limit(SUPERSEDED_MAX)
                .toList();
        try {
            for (Digest root : stored.reversed()) {
                List<Digest> blobs = ManifestContents.digests(store, root);
                if (root.equals(stored.getFirst())) {
                    blobs.forEach(old::remove);
                } else {
                    old.addAll(blobs);
                }
            }
            current.addAll(ManifestContents.digests(store, Digest.parse(version.getRoot())));
        } catch (IOException e) {
            log.warn("cannot read an earlier version of {}: {}", version.getName(), e.toString());
        }
        old.removeAll(current);
        store.evictions().supersede(old);
        store.evictions().reinstate(current);
    }

    /** Whether a newer version has replaced this content under its published name. */
    public boolean isReplaced(NamedContent content) {
        return Reference.parse(content.name()) instanceof Reference.Published
                && record(content.name())
                        .filter(newest -> !newest.getRoot().equals(content.version()))
                        .isPresent();
    }

    /** Announces that this node has a record of the name. */
    static void share(Parts parts, PublishedVersion version) {
        ImageName key = ImageName.parse(version.getName());
        Digest root = Digest.parse(version.getRoot());
        if (parts.shared.own(key).filter(own -> own.digest().equals(root)).isEmpty()) {
            parts.shared.put(key, root, "", -1);
        }
    }

    private void awaitAnnouncement(PublishedVersion version) throws InterruptedException {
        long end = firstSeen.computeIfAbsent(version.getStamp(), _ -> System.nanoTime())
                + parts.ring().timeouts().nanos(Wait.NAME_HOLDERS);
        Digest root = Digest.parse(version.getRoot());
        List<Digest> needed = new ArrayList<>(List.of(root));
        // The deltas of an old version may have been evicted.
        boolean isNew = TimeUnit.MICROSECONDS.toMillis(version.getStamp()) > parts.clock.millis() - NEW.toMillis();
        for (PublishedVersion.Delta delta : version.getDeltasList()) {
            if (isNew
                    && isStored(Digest.parse(delta.getBaseDigest()))
                    && !isStored(Digest.parse(delta.getFileDigest()))) {
                needed.add(Digest.parse(delta.getDeltaDigest()));
            }
        }
        awaitHolders(needed, end);
    }

    /** Waits some seconds until members announce these blobs. A message about new blobs can be faster than their announcement. */
    public void awaitHolders(Collection<Digest> blobs) throws InterruptedException {
        awaitHolders(blobs, System.nanoTime() + parts.ring().timeouts().nanos(Wait.NAME_HOLDERS));
    }

    private void awaitHolders(Collection<Digest> blobs, long endNanos) throws InterruptedException {
        List<Digest> unknown =
                blobs.stream().filter(blob -> !isHeld(blob)).limit(SEARCHES_MAX).toList();
        var _ = Tasks.inParallel("find", SEARCHES_MAX, unknown, blob -> () -> parts.ring.find(blob, false));
        for (Digest blob : unknown) {
            while (!isHeld(blob) && endNanos - System.nanoTime() > 0) {
                Thread.sleep(ANNOUNCEMENT_POLL_MILLIS);
            }
        }
    }

    private boolean isStored(Digest digest) {
        return parts.store.summary(digest).isPresent();
    }

    private boolean isHeld(Digest digest) {
        return digest.canHave(0)
                || isStored(digest)
                || !parts.ring.holders(digest).isEmpty();
    }

    /** @param otherThan if present, waits for some seconds while this is the root of the newest version, which is empty if there is none */
    public NewestReply newest(String name, Optional<String> otherThan) throws IOException, InterruptedException {
        boolean hasAnswer = members.refresh(ImageName.checkPublished(name));
        long end = System.nanoTime() + WAIT.toNanos();
        PublishedVersion version = records.find(name);
        while (otherThan.isPresent()
                && (version.getStamp() == 0 || version.getRoot().equals(otherThan.get()))
                && end - System.nanoTime() > 0) {
            members.watch(name);
            version = records.await(name, version.getStamp(), TICK);
        }
        boolean isHere = version.getStamp() > 0
                && ManifestContents.of(parts.store, Digest.parse(version.getRoot()))
                        .filter(listing -> listing.payload().stream()
                                .allMatch(part -> part.sizeBytes() == 0 || isStored(part.digest())))
                        .isPresent();
        return NewestReply.newBuilder()
                .setRoot(version.getRoot())
                .setIsHere(isHere)
                .setDoubt(staleReason(name, hasAnswer).orElse(""))
                .build();
    }

    /** Records that a version is being written to a folder. Returns the files of all such versions, which a later one may replace. */
    public WrittenFiles written(String name, Digest root, Optional<Digest> replaced)
            throws IOException, InterruptedException {
        if (replaced.isPresent() && !replaced.get().equals(root)) {
            try {
                var _ = parts.pulls.describe(
                        new ImageName(Source.RING_ONLY, replaced.get().toString()), Optional.empty());
                var _ = written(name, replaced.get(), Optional.empty());
            } catch (PullFailed e) {
                // No node has the list any more, so the folder's files count as the user's.
            }
        }
        return records.written(
                ImageName.checkPublished(name),
                ManifestContents.of(parts.store, root)
                        .map(ManifestContents::files)
                        .orElse(Map.of()));
    }

    @Override
    public void close() {
        members.close();
        threads.close();
    }
}
