package ringpull.catalog.hub;

import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Predicate;
import java.util.stream.Stream;
import ringpull.catalog.image.ManifestReader;
import ringpull.catalog.image.PullFailed;
import ringpull.catalog.tag.PinRecords;
import ringpull.catalog.tag.PinnedNames;
import ringpull.cluster.records.SharedRecords;
import ringpull.cluster.records.SharedRecords.Found;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.limits.Caches;
import ringpull.core.limits.FoldedLog;
import ringpull.core.manifest.ContentPart;
import ringpull.origin.hub.CommitFiles;
import ringpull.origin.hub.HubOrigin;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubQuestion;
import ringpull.origin.hub.HubRepository;
import ringpull.origin.hub.HubScope;
import ringpull.store.BlobStore;
import ringpull.store.NamedContent;
import ringpull.store.TagRecords;

/**
 * What this node and the other members have recorded of a hub: its answers, and the file lists of commits. Each is a blob that a
 * tag record names. A list has the tag {@code files}, under its commit and under the branch that was pulled. Thread-safe.
 */
public final class HubRecords implements Commits {
    private static final FoldedLog log = FoldedLog.of(HubRecords.class);
    private static final int CACHE_BYTES = CommitFiles.BYTES_MAX + (4 << 20);

    private final BlobStore store;
    private final SharedRecords shared;
    private final ManifestReader documents;
    private final Duration staleMax;
    final PinnedNames pins;
    final InstantSource clock;

    private final PrivateCommits privateCommits;
    private final Map<Digest, CommitFiles> lists = Caches.mapOfBytes(CACHE_BYTES, CommitFiles::memoryBytes);

    /** Lists are read one at a time, which bounds the memory for them. */
    private final ReentrantLock reading = new ReentrantLock();

    /** @param staleMax how long a branch resolves to its last known commit */
    public HubRecords(
            BlobStore store,
            SharedRecords shared,
            ManifestReader documents,
            Duration staleMax,
            PinnedNames pins,
            InstantSource clock) {
        this.pins = pins;
        this.clock = clock;
        this.store = store;
        this.shared = shared;
        this.documents = documents;
        this.staleMax = staleMax;

        this.privateCommits = new PrivateCommits(staleMax, clock);
    }

    /** This node's record. */
    Optional<Found> own(ImageName tag) {
        return shared.own(tag);
    }

    /** The records of this node and of the other members, the latest first. */
    List<Found> all(ImageName tag) throws InterruptedException {
        return shared.search(tag);
    }

    /** Whether a record of a branch is recent enough to use. */
    boolean isUsable(Duration age) {
        return age.compareTo(staleMax) <= 0;
    }

    /** The keys of the records with which a node resolves a model's name in an outage. */
    public static List<ImageName> keys(ModelName name, String commit) {
        HubRepository repository = new HubRepository(name.kind(), name.repository());
        return Stream.of(
                        tag(repository, commit),
                        tag(repository, name.revision()),
                        tag(repository, name.revision()).map(branch -> PinRecords.resolvedKey(branch, commit)),
                        repository.info(name.revision()).source().map(source -> new ImageName(source, HubOrigin.TAG)))
                .flatMap(Optional::stream)
                .toList();
    }

    /** The commit and the revision that a model's pin keeps. A pin by commit has the same name as one of the default branch. */
    public static List<PinRecords.Version> pinnedVersions(NamedContent model) {
        ModelName name = ModelName.parse(model.name());
        HubRepository repository = new HubRepository(name.kind(), name.repository());
        List<ImageName> access = HubScope.of(repository.info(model.version())).stream()
                .flatMap(scope -> Stream.of(HubScope.Part.values()).map(scope::with))
                .map(scope -> new ImageName(scope.name(), TagRecords.REPOSITORY))
                .toList();
        boolean isSelection = !name.file().isEmpty() || !model.parts().contains(WholeModels.MARK);
        // The last list has the most digests.
        Optional<NamedContent.Part> list =
                WholeModels.fileLists(model).reversed().stream().findFirst();
        List<PinRecords.Version> versions = new ArrayList<>();
        for (String revision : List.of(model.version(), name.revision())) {
            tag(repository, revision)
                    .flatMap(key -> list.map(root -> new PinRecords.Version(
                            key,
                            model.version(),
                            root,
                            !revision.equals(HubQuestion.DEFAULT_BRANCH),
                            isSelection,
                            Stream.concat(access.stream(), Stream.of(PinnedNames.deletionKey(key)))
                                    .toList())))
                    .ifPresent(versions::add);
        }
        return versions;
    }

    static Optional<ImageName> tag(HubRepository repository, String revision) {
        try {
            return repository.list(revision).source().map(source -> new ImageName(source, TagRecords.FILE_LIST));
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    @Override
    public Optional<CommitFiles> find(HubRepository repository, String commit, Optional<String> authorization)
            throws InterruptedException {
        if (authorization.isPresent()) {
            return granted(repository, commit, authorization.get()).map(Known::files);
        }
        Optional<Found> record = tag(repository, commit)
                .flatMap(this::own)
                .filter(own -> lists.containsKey(own.digest())
                        || store.find(own.digest()).isPresent());
        return record.isEmpty() ? Optional.empty() : read(record.get().digest());
    }

    /** The lists that this node and the other members have recorded for a revision, the latest first. */
    List<Known> recall(HubRepository repository, String revision) throws InterruptedException {
        return recall(repository, revision, this::isUsable);
    }

    /** @param isRecent judges the age of a branch's record */
    List<Known> recall(HubRepository repository, String revision, Predicate<Duration> isRecent)
            throws InterruptedException {
        Optional<ImageName> tag = tag(repository, revision);
        if (tag.isEmpty()) {
            return List.of();
        }
        List<Found> found = new ArrayList<>(all(tag.get()));
        boolean isCommit = HubPath.isCommit(revision);
        if (isCommit) {
            found.addAll(pins.find(tag.get())); // a later list of the commit may have been evicted
        } else {
            found.removeIf(record -> !isRecent.test(record.age()));
        }
        return lists(tag.get(), found).stream()
                .filter(known -> !isCommit || known.files().commit().equals(revision))
                .toList();
    }

    /** The lists of these records, as far as members have them. */
    List<Known> lists(ImageName tag, List<Found> records) throws InterruptedException {
        List<Known> known = new ArrayList<>();
        for (Found record : records) {
            read(record.digest()).ifPresent(list -> known.add(new Known(list, record.age())));
            store.noteSource(record.digest(), tag.source().wireName());
        }
        return known;
    }

    private Optional<CommitFiles> read(Digest digest) throws InterruptedException {
        Optional<CommitFiles> cached = Optional.ofNullable(lists.get(digest));
        if (cached.isPresent()) {
            return cached;
        }
        reading.lockInterruptibly();
        try {
            CommitFiles files = lists.get(digest);
            if (files == null) {
                files = CommitFiles.parse(documents.document(digest, CommitFiles.BYTES_MAX));
                lists.put(digest, files);
            }
            return Optional.of(files);
        } catch (PullFailed | IllegalArgumentException e) {
            log.debug("cannot read the file list {}: {}", digest, e.toString());
            return Optional.empty();
        } finally {
            reading.unlock();
        }
    }

    @Override
    public Optional<Known> granted(HubRepository repository, String revision, String authorization) {
        return privateCommits.find(repository, revision, authorization);
    }

    /** Forgets what a token was allowed to read in a repository. */
    void refused(HubScope scope, String authorization) {
        privateCommits.forget(scope, authorization);
    }

    @Override
    public Optional<ContentPart> keep(
            HubRepository repository, String revision, CommitFiles files, Optional<String> authorization) {
        if (authorization.isPresent()) {
            privateCommits.keep(repository, revision, files, authorization.get());
            return Optional.empty();
        }
        Digest digest = Digest.of(files.bytes());
        int sizeBytes = files.bytes().remaining();
        lists.put(digest, files);

        for (ImageName tag : Stream.of(files.commit(), revision)
                .distinct()
                .flatMap(name -> tag(repository, name).stream())
                .toList()) {
            if (store.find(digest).isEmpty()) {
                new HubStore(store).keep(digest, files.bytes(), CommitFiles.MEDIA_TYPE, tag.source());
            }
            shared.put(tag, digest, CommitFiles.MEDIA_TYPE, sizeBytes);
        }
        if (!revision.equals(files.commit())) {
            // The branch may move before the download ends, and with it the pin begins.
            tag(repository, revision)
                    .ifPresent(branch ->
                            shared.put(PinRecords.resolvedKey(branch, files.commit()), digest, "", sizeBytes));
        }
        return store.find(digest).map(_ -> ContentPart.file(digest, sizeBytes));
    }
}
