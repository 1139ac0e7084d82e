package ringpull.catalog.publish;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import ringpull.catalog.image.ContentPulls;
import ringpull.catalog.image.PullFailed;
import ringpull.catalog.name.NameRecorder;
import ringpull.catalog.publish.keep.Inquiry;
import ringpull.catalog.publish.keep.NameLoop;
import ringpull.catalog.publish.keep.Quorum.Doubt;
import ringpull.catalog.publish.keep.Retention;
import ringpull.catalog.publish.record.NameRecord;
import ringpull.catalog.publish.record.NameRecords;
import ringpull.catalog.publish.record.NameVersion;
import ringpull.catalog.publish.record.RecordCodec;
import ringpull.catalog.publish.record.RecordFiles;
import ringpull.catalog.tag.Tags.Earlier;
import ringpull.catalog.tag.Tags.TagOutcome;
import ringpull.cluster.records.SharedRecords;
import ringpull.cluster.ring.Member;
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
import ringpull.store.PinOwner;
import ringpull.store.Pins;
import ringpull.v1.NewestReply;
import ringpull.v1.PublishedVersion;

/** Resolves {@code ring://} names to their newest version. Blocks on other members. Thread-safe. */
public final class PublishedNames implements AutoCloseable {
    private static final FoldedLog log = FoldedLog.of(PublishedNames.class);

    private static final Duration NEW = Duration.ofMinutes(1);
    private static final long ANNOUNCEMENT_POLL_MILLIS = 10;
    private static final int SEEN_MAX = 256;
    private static final int CHECKED_MAX = 4_096;
    private static final Duration RETRY_PAUSE = Duration.ofMillis(200);

    /** A node that serves a version by its commit learns of its removal within this time. */
    private static final Duration REMOVAL_CHECKED = Duration.ofMinutes(1);

    /** For the last exchange of records before a stop. */
    private static final Duration FAREWELL = Duration.ofSeconds(2);

    /** The holders of further blobs are searched when their downloads start. */
    private static final int SEARCHES_MAX = 256;

    private static final Duration WAIT = Duration.ofSeconds(15);

    /** A wait renews its queries this often. */
    private static final Duration TICK = Duration.ofSeconds(1);

    private final Parts parts;
    private final Set<String> woken = ConcurrentHashMap.newKeySet();
    private final RecordFiles files;
    private final NameRecords records;
    private final RingSite site;
    private final NameLoop loop;
    private final LoopThreads running;
    private final DeltaRecipes recipes;
    private final Publisher publisher;
    private final Withdrawals withdrawals;
    private final WrittenVersions written;
    private final HashThreads threads = new HashThreads("delta");

    /** When each version was first resolved, in {@link System#nanoTime}. */
    private final Map<Long, Long> firstSeen = Caches.map(SEEN_MAX);

    /** The names that were recently looked up. */
    private final Set<String> checked = Caches.set(CHECKED_MAX, REMOVAL_CHECKED, System::nanoTime);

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
            RingPictures pictures,
            Supplier<VersionCopier> copier,
            SharedRecords shared,
            FileBlobStore store,
            ContentPulls pulls,
            NameRecorder names,
            Predicate<Digest> isWithheld,
            InstantSource clock) {}

    public PublishedNames(Parts parts) {
        this.parts = parts;
        files = new RecordFiles(parts.folder, parts.store.disk(), this::worth);
        records = new NameRecords(files, parts.clock, this::changed);
        VersionPins versions = new VersionPins(parts, records, woken::add);
        site = new RingSite(parts, files, records, new NameExchange(parts, records), versions);
        loop = new NameLoop(site, woken);
        running = new LoopThreads(parts, loop, versions);
        recipes = new DeltaRecipes(parts.store, parts.pulls, parts.isWithheld, threads);
        publisher = new Publisher(site, threads, this::awaitHolders);
        withdrawals = new Withdrawals(site, checked::remove);
        written = new WrittenVersions(parts, files);
        running.start();
    }

    private boolean isWitness(NameRecord record) {
        return record.witnesses().contains(parts.ring.self().id());
    }

    private RecordFiles.Worth worth(NameRecord record) {
        if (!site.versions().of(record.name()).isEmpty()
                || record.current().filter(current -> isPinned(record, current)).isPresent()) {
            return RecordFiles.Worth.NEEDED;
        }
        return !isWitness(record)
                ? RecordFiles.Worth.CACHED
                : record.kept().isEmpty() ? RecordFiles.Worth.EMPTY : RecordFiles.Worth.NEEDED;
    }

    private void changed(NameRecord record) {
        loop.note(record, parts.ring.self().id());
    }

    RingSite site() {
        return site;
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

    public Withdrawals withdrawals() {
        return withdrawals;
    }

    public WrittenVersions written() {
        return written;
    }

    public VersionPins pins() {
        return site.versions();
    }

    /** The loop that keeps the names' copies. */
    public NameLoop loop() {
        return loop;
    }

    /** Brings this node's record up to date, and then those of the members that were behind. */
    private Inquiry lookUp(String name) throws InterruptedException {
        long endNanos = System.nanoTime() + parts.ring.timeouts().nanos(Wait.NAME_CALL);
        Inquiry inquiry = Inquiry.lookUp(site, name);
        // The others refuse a node that has just started, until they have heard of it.
        while (inquiry.quorum().isRefused() && endNanos - System.nanoTime() > 0) {
            var _ = inquiry.spread();
            Thread.sleep(RETRY_PAUSE);
            inquiry = Inquiry.lookUp(site, name);
        }
        checked.add(name);
        if (inquiry.record().isKnown() && inquiry.quorum().doubt().isPresent() && !loop.isWatching(name)) {
            loop.wake(name);
        }
        NameRecord record = inquiry.record();
        List<Member> behind = inquiry.behind();
        if (!behind.isEmpty()) {
            var _ = Tasks.start("names", () -> site.send(behind, record));
        }
        return inquiry;
    }

    /** Why the name may have a newer version than this node's record says. */
    Optional<Doubt> doubt(Inquiry inquiry) {
        Optional<Doubt> doubt = inquiry.quorum().doubt();
        return records.clockProblem(inquiry.record().name())
                .map(why -> new Doubt(
                        !inquiry.record().isKnown()
                                || doubt.filter(Doubt::isRefused).isPresent(),
                        why))
                .or(() -> doubt);
    }

    public TagOutcome resolve(ImageName typed) throws InterruptedException {
        String name = typed.recordedName();
        Inquiry inquiry = lookUp(name);
        NameRecord record = inquiry.record();
        Optional<Doubt> doubt = doubt(inquiry);
        Optional<Digest> wanted = typed.publishedVersion();
        Optional<NameVersion> found = wanted.isPresent()
                ? record.find(wanted.get())
                : record.versions().stream().findFirst();
        boolean isRefused = doubt.filter(Doubt::isRefused).isPresent();
        if (wanted.isPresent() && found.isEmpty()) {
            return isPinned(name, wanted.get())
                    ? new TagOutcome.Resolved(wanted.get(), "", -1, Optional.empty())
                    : new TagOutcome.Unresolved(
                            Reason.NOT_FOUND,
                            "this is none of the known versions of the name: see ringpull ls, or pull the digest"
                                    + " alone");
        }
        if (found.isEmpty()) {
            return isRefused
                    ? new TagOutcome.Unresolved(
                            Reason.UNREACHABLE,
                            "this node knows no version of the name, and "
                                    + doubt.get().why())
                    : new TagOutcome.Unresolved(
                            Reason.NOT_FOUND,
                            "no node has published this name. Publish it with ringpull add DIR --name, or wait for it"
                                    + " with pull --wait");
        }
        NameVersion version = found.get();
        if (version.isRemoved()) {
            return new TagOutcome.Unresolved(
                    Reason.NOT_FOUND,
                    (wanted.isPresent() ? "this version" : "its current version")
                            + " was removed with ringpull rm --everywhere: publish another with ringpull add or tag");
        }
        if (version.stamp() < record.stamp()) {
            return new TagOutcome.Resolved(version.root(), "", -1, Optional.empty());
        }
        if (isRefused && wanted.isEmpty() && !isPinned(record, version)) {
            return new TagOutcome.Unresolved(
                    Reason.UNREACHABLE,
                    "its newest version is unknown, because " + doubt.get().why()
                            + ". The last version that this node knows is " + name + "@" + version.root());
        }
        awaitAnnouncement(version, record.deltas());
        if (!isHeld(version.root())) {
            return new TagOutcome.Unresolved(
                    Reason.NOT_HELD,
                    "no live node has its newest version, " + version.root()
                            + ": start a node that has it, or publish it again");
        }
        share(parts, record);
        OldVersions.supersede(parts.store, record, OldVersions.RECENT);
        recipes.offer(version.root(), record.deltas());
        Optional<Earlier> earlier =
                doubt.filter(_ -> wanted.isEmpty()).map(one -> new Earlier(Duration.ZERO, "", one.why()));
        return new TagOutcome.Resolved(version.root(), "", -1, earlier);
    }

    /** Whether {@code pin} or {@code [prefetch]} keeps a version under its name, also as a model. The node then serves it in doubt. */
    private boolean isPinned(NameRecord record, NameVersion version) {
        String name = Reference.parse(record.name()).withoutScheme();
        return parts.store.pins().all().stream()
                .filter(pin -> pin.owner() == PinOwner.Kind.OPERATOR || pin.owner() == PinOwner.Kind.PREFETCH)
                .map(Pins.Pin::content)
                .anyMatch(content -> isVersion(content, version.root().toString())
                        && Reference.parse(content.name()).withoutScheme().equalsIgnoreCase(name));
    }

    /** Rules that allow a name must not also allow any other digest behind it. */
    private boolean isPinned(String name, Digest root) {
        return parts.store.pins().all().stream()
                .map(Pins.Pin::content)
                .anyMatch(content ->
                        content.name().equals(name) && content.version().equals(root.toString()));
    }

    /** Whether content has this version. A model has the first digits of it as its commit. */
    public static boolean isVersion(NamedContent content, String root) {
        return content.kind() == NamedContent.Kind.MODEL
                ? root.startsWith("sha256:" + content.version())
                : root.equals(content.version());
    }

    /** Whether a version was removed under a name. Other members are asked at most once a minute. */
    public boolean isRemoved(String name, Digest root) throws InterruptedException {
        NameRecord record = checked.add(name) ? Inquiry.lookUp(site, name).record() : records.find(name);
        return record.find(root).filter(NameVersion::isRemoved).isPresent();
    }

    /** Announces the recorded names after a start, and marks their replaced versions for eviction again. */
    public void restore() {
        try {
            site.versions().names().forEach(site.versions()::announce);
            for (NameRecord record : files.all()) {
                changed(record);
                if (record.current().filter(current -> isStored(current.root())).isPresent()) {
                    share(parts, record);
                }
                OldVersions.supersede(parts.store, record, NameRecord.VERSIONS_MAX);
            }
        } catch (IOException e) {
            log.warn("cannot read the records of published names: {}", e.toString());
        }
    }

    /** This node's record of a name. */
    public Optional<NameRecord> record(String name) {
        return Optional.of(records.find(name)).filter(NameRecord::isKnown);
    }

    /**
     * Merges a record that a member has sent, and releases the pins that it ends. Returns it when the result is on disk.
     *
     * @throws IllegalArgumentException if it is invalid
     */
    public NameRecord learn(PublishedVersion message) throws IOException {
        NameRecord sent = RecordCodec.decode(message);
        if (!records.learn(sent)) {
            throw new IOException("cannot save the record of " + sent.name());
        }
        Retention.releasePins(site, sent.name(), false);
        changed(records.find(sent.name())); // a holder also sends an equal record, when its pins have changed
        return sent;
    }

    /** Brings the members that stay up to date. Returns the names that none of them has recorded. */
    public List<String> handOver(BooleanSupplier hasTime) throws IOException, InterruptedException {
        List<String> unsaved = new ArrayList<>();
        for (NameRecord record : files.all()) {
            if (!hasTime.getAsBoolean() || !Inquiry.lookUp(site, record.name()).handOver()) {
                unsaved.add(record.name());
            }
        }
        return unsaved;
    }

    /** Brings nodes that have just appeared up to date, because they will not wait for one that has stopped cleanly. */
    public void beforeStop() throws InterruptedException {
        Callable<Boolean> check = () -> {
            running.check();
            return true;
        };
        var _ = Tasks.inTime("name-farewell", check, _ -> {}, FAREWELL.toNanos());
    }

    public List<Problem> problems() {
        return Stream.concat(records.problems().stream(), loop.problems().stream())
                .toList();
    }

    /** The versions that a name has had, the newest first, including the removed ones. */
    public List<String> versions(String name) throws InterruptedException {
        return lookUp(ImageName.checkPublished(name)).record().versions().stream()
                .map(version -> version.root().toString())
                .toList();
    }

    /** Whether a newer version has replaced this content under its published name, or it was removed. */
    public boolean isReplaced(NamedContent content) {
        return Reference.parse(content.name()) instanceof Reference.Published
                && record(content.name())
                        .filter(record -> record.current()
                                .filter(current ->
                                        isVersion(content, current.root().toString()))
                                .isEmpty())
                        .isPresent();
    }

    /** Announces that this node has a record of the name. */
    static void share(Parts parts, NameRecord record) {
        ImageName key = ImageName.parse(record.name());
        Digest root = record.versions().getFirst().root();
        if (parts.shared.own(key).filter(own -> own.digest().equals(root)).isEmpty()) {
            parts.shared.put(key, root, "", -1);
        }
    }

    private void awaitAnnouncement(NameVersion version, List<PublishedVersion.Delta> deltas)
            throws InterruptedException {
        long end = firstSeen.computeIfAbsent(version.stamp(), _ -> System.nanoTime())
                + parts.ring().timeouts().nanos(Wait.NAME_HOLDERS);
        // The deltas of an old version may have been evicted.
        boolean isNew = version.published()
                .filter(parts.clock.instant().minus(NEW)::isBefore)
                .isPresent();
        awaitHolders(
                Stream.concat(Stream.of(version.root()), usable(isNew ? deltas : List.of()))
                        .toList(),
                end);
    }

    /** The deltas from which this node can rebuild a file that it lacks. */
    private Stream<Digest> usable(List<PublishedVersion.Delta> deltas) {
        return deltas.stream()
                .filter(delta ->
                        isStored(Digest.parse(delta.getBaseDigest())) && !isStored(Digest.parse(delta.getFileDigest())))
                .map(delta -> Digest.parse(delta.getDeltaDigest()));
    }

    /**
     * Lets downloads use the deltas of a version that a member is about to publish.
     *
     * @throws IllegalArgumentException if they are invalid
     */
    public void offerDeltas(Digest root, List<PublishedVersion.Delta> sent) throws InterruptedException {
        List<PublishedVersion.Delta> deltas = RecordCodec.deltas(sent);
        try {
            var _ = parts.pulls.describe(new ImageName(Source.RING_ONLY, root.toString()), Optional.empty());
            awaitHolders(usable(deltas).toList());
            recipes.offer(root, deltas);
        } catch (PullFailed e) {
            log.warn("the files of {} are copied whole: {}", root, e.getMessage());
        }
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
        Inquiry inquiry = lookUp(ImageName.checkPublished(name));
        long end = System.nanoTime() + WAIT.toNanos();
        NameRecord record = inquiry.record();
        while (otherThan.isPresent()
                && record.current()
                        .filter(current -> !current.root().toString().equals(otherThan.get()))
                        .isEmpty()
                && end - System.nanoTime() > 0) {
            site.members().watch(site.keepers(name), name);
            record = records.await(name, record.stamp(), TICK);
        }
        Optional<Digest> root = record.current().map(NameVersion::root);
        boolean isHere = root.isPresent()
                && ManifestContents.of(parts.store, root.get())
                        .filter(listing -> listing.payload().stream()
                                .allMatch(part -> part.sizeBytes() == 0 || isStored(part.digest())))
                        .isPresent();
        return NewestReply.newBuilder()
                .setRoot(root.map(Digest::toString).orElse(""))
                .setIsHere(isHere)
                .setDoubt(doubt(inquiry).map(Doubt::why).orElse(""))
                .build();
    }

    @Override
    public void close() {
        running.close();
        site.members().close();
        threads.close();
    }
}
