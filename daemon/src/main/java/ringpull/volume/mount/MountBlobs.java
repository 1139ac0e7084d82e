package ringpull.volume.mount;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.function.Consumer;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.api.client.PullStream;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Reference;
import ringpull.core.blob.Source;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.ManifestJson;
import ringpull.host.os.Descriptor;
import ringpull.v1.Contents;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.MountPinReply;
import ringpull.v1.MountPinRequest;
import ringpull.v1.PinRequest;
import ringpull.v1.ResolveRequest;
import ringpull.v1.SpaceRequest;
import ringpull.volume.folder.ArtifactLinks;
import ringpull.volume.list.ArtifactLayers.Entry;
import ringpull.volume.list.ArtifactSource;
import ringpull.volume.pull.DaemonLayers;
import ringpull.volume.pull.FilesAhead;
import ringpull.volume.pull.PassedFolder;
import ringpull.volume.pull.PullReport;
import ringpull.volume.pull.PullTarget;
import ringpull.volume.pull.ShareLister;
import ringpull.volume.pull.StoreReader;

/** Downloads the blobs of one mount, pins them for it, and reads them from the store's files. Used by one thread. */
final class MountBlobs implements ArtifactSource, ArtifactLinks.Originals, AutoCloseable {
    private final ControlClient daemon;
    private final MountSource source;
    private final StoreFiles store;
    private final StoreReader reader;
    private final MountFolder folder;
    private final Consumer<ImagePullEvent> events;
    private final MountPinRequest.Builder pin;

    /** The names that are resolved and not yet downloaded: a target, and the artifacts that it builds on. */
    private final Queue<Pending> pending = new ArrayDeque<>();

    /** The files in the store that this mount may read, by digest. */
    private Map<String, String> fileNames = new HashMap<>();

    /** The target that {@link #announce} has resolved. */
    private Optional<Announced> announced = Optional.empty();

    private record Pending(PullTarget target, PullReport report) {}

    /** See {@link Mounter.Downloads} for the versions. */
    record Downloaded(List<Entry> entries, String version, String contentVersion, String note) {}

    /**
     * What is known before the download.
     *
     * @param names of the files, except those in archives
     * @param small the files that are in the store
     */
    record Announcement(String version, List<String> names, List<Entry> small, boolean isPrivate) {}

    private record Announced(PullReport report, List<Entry> entries) {}

    MountBlobs(
            ControlClient daemon,
            MountSource source,
            StoreFiles store,
            MountFolder folder,
            Path point,
            Consumer<ImagePullEvent> events) {
        this.daemon = daemon;
        this.source = source;
        this.store = store;
        this.reader = new StoreReader(daemon);
        this.folder = folder;
        this.events = events;
        this.pin = MountPinRequest.newBuilder().setMountPoint(point.toString()).setSyncLater(true);
    }

    /** Checks the access, the signatures and the space, which stays reserved. {@link #download} continues from there. */
    Announcement announce(boolean wantsSmallFiles) throws IOException, InterruptedException {
        PullTarget target = source.targets().getFirst();
        if (target.listed().isPresent()) {
            return announceListed();
        }
        PullReport report = new PullReport();
        resolve(
                target,
                report,
                source.options().toBuilder()
                        .setReserves(true)
                        .setWantsSmallFiles(wantsSmallFiles)
                        .build());
        List<Entry> entries = mountable(target, report);
        announced = Optional.of(new Announced(report, entries));

        List<Entry> small = new ArrayList<>();
        for (int i = 0; i < report.contents().getFilesCount(); i++) {
            Contents.File file = report.contents().getFiles(i);
            if (!file.getStoredName().isEmpty()) {
                fileNames.put(file.getDigest(), file.getStoredName());
                small.add(entries.get(i));
            }
        }
        List<String> names = target.isFile() ? List.of(target.file()) : ArtifactLinks.fileNames(entries);
        return new Announcement(report.root(), names, small, report.contents().getIsPrivate());
    }

    /** The digests are not known yet. So no space is reserved, and the store may have any of these files already. */
    private Announcement announceListed() throws CommandFailed {
        ShareLister.check(daemon, source.targets());
        var _ = daemon.availableBytes(
                Math.max(0, source.listedBytes() - daemon.status().getStoreUsedBytes()));
        return new Announcement(
                source.listing().folderVersion().orElse(""),
                source.targets().stream().map(PullTarget::file).toList(),
                List.of(),
                true);
    }

    /** Downloads and pins the source. What cannot be mounted is refused before its layers or files are downloaded. */
    Downloaded download() throws IOException, InterruptedException {
        List<PullReport> reports = new ArrayList<>();
        List<Entry> entries = new ArrayList<>();
        Map<String, String> digests = new HashMap<>();
        ShareLister.check(daemon, source.targets());
        // A check of a folder's total size would count the files that another mount has pinned twice.
        try (FilesAhead ahead = FilesAhead.of(daemon, source.targets(), true, source.options())) {
            for (PullTarget target : source.targets()) {
                PullReport report = announced.map(Announced::report).orElseGet(PullReport::new);
                List<Entry> listed = announced.map(Announced::entries).orElse(List.of());
                ahead.advance();
                if (!ahead.await(events.andThen(report::add))) {
                    try {
                        if (announced.isEmpty()) {
                            resolve(target, report, source.options());
                            listed = mountable(target, report);
                        }
                        fetchPending();
                    } catch (CommandFailed e) {
                        throw source.listing().objects().isEmpty()
                                ? e
                                : e.with(" (" + target.name() + ")" + target.advice(e, false));
                    }
                }
                // The digest of a URL's file is known only now.
                entries.addAll(report.isSingleFile() ? mountable(target, report) : listed);
                reports.add(report);
                digests.put(target.name(), report.root());
            }
        }

        PullReport first = reports.getFirst();
        if (source.sha256()
                .filter(digest -> !digest.toString().equals(first.root()))
                .isPresent()) {
            throw new CommandFailed(
                    ExitCode.FAILED,
                    "the file has the digest " + first.root() + " instead of "
                            + source.sha256().get());
        }
        String root = reports.size() == 1 ? first.root() : "";
        if (source.listing().objects().isPresent()) {
            PinRequest recorded = new PassedFolder(source.listing()).record(daemon, digests);
            pin.setName(recorded.getName()).setVersion(recorded.getVersion());
        } else {
            source.listing().check().run();
            pin.setName(pinnedName(first)).setVersion(root);
        }
        MountPinReply reply = sendPin();
        fileNames = reply.getFilesMap();
        return new Downloaded(entries, pin.getVersion(), root.isEmpty() ? reply.getBlobsVersion() : root, first.note());
    }

    /** The resolved name of NAME:TAG@DIGEST has no tag. */
    private String pinnedName(PullReport report) {
        return report.image().isEmpty() || Reference.parse(source.name()) instanceof Reference.Image
                ? source.name()
                : report.image();
    }

    /** It has no timeout, because the daemon writes the pin to the disk. */
    private MountPinReply sendPin() throws CommandFailed {
        return daemon.mounts(stub -> stub.withDeadline(null).pin(pin.build()));
    }

    /** Makes the reservation of {@link #announce} outlast this connection, if the digests are known. */
    void pinAnnounced() throws CommandFailed {
        Optional<PullReport> known =
                announced.map(Announced::report).filter(report -> !report.root().isEmpty());
        if (known.isPresent()) {
            pin.setName(pinnedName(known.get())).setVersion(known.get().root());
            var _ = sendPin();
        }
    }

    private void resolve(PullTarget target, PullReport report, ResolveRequest options) throws CommandFailed {
        fileNames.putAll(
                target.resolve(daemon, options, events.andThen(report::add)).getManifestsMap());
        report.checkArrived();
        pending.add(new Pending(target, report));
    }

    private List<Entry> mountable(PullTarget target, PullReport report) throws IOException, InterruptedException {
        List<Entry> entries = report.entries(target.file(), this);
        ArtifactLinks.check(entries);
        Map<String, Long> layers = ArtifactLinks.wholeImageLayers(entries);
        if (!layers.isEmpty()) {
            space(SpaceRequest.newBuilder().putAllUnpackedLayers(layers).build());
        }
        return entries;
    }

    private void fetchPending() throws CommandFailed {
        while (!pending.isEmpty()) {
            Pending next = pending.remove();
            try (PullStream call =
                    next.target.fetch(daemon, next.report.contents(), false, events.andThen(next.report::add))) {
                var _ = call.await();
            }
            next.report.checkArrived();
        }
    }

    /** Whether any blob needed the caller's credentials. */
    boolean hasPrivate() {
        return fileNames.values().stream().anyMatch(StoreFiles::isPrivate);
    }

    /** The reference comes from the artifact, so it may name nothing that an allow list would have to permit. */
    @Override
    public Artifact resolve(String reference) throws IOException {
        if (!(Reference.parse(reference) instanceof Reference.Image image)
                || image.hasScheme()
                || !image.isInRegistry()) {
            throw new IOException("it is not the name of an artifact");
        }
        PullReport report = new PullReport();
        resolve(PullTarget.of(reference, false), report, source.options());
        return PullReport.artifact(report.contents());
    }

    @Override
    public byte[] manifest(Source repository, Digest digest) throws IOException {
        Optional<Descriptor> stored = open(digest);
        if (stored.isEmpty()) {
            return reader.manifest(repository, digest);
        }
        try (Descriptor file = stored.get();
                InputStream in = Files.newInputStream(file.path())) {
            return in.readNBytes(ManifestJson.BYTES_MAX);
        }
    }

    @Override
    public void expect(List<Layer> layers) {
        // All are stored already.
    }

    @Override
    public Content get(Layer layer) {
        return new Content() {
            @Override
            public Optional<Path> stored() {
                return Optional.empty(); // root must not open it by a path
            }

            @Override
            public boolean isVerified() {
                return true;
            }

            @Override
            public InputStream open() throws IOException, InterruptedException {
                if (layer.part().sizeBytes() == 0) {
                    return InputStream.nullInputStream();
                }
                if (!pending.isEmpty()
                        && !fileNames.containsKey(layer.part().digest().toString())) {
                    fetchConfig(layer);
                }
                return read(layer.part().digest());
            }

            @Override
            public void close() {
                // The mount keeps the pin.
            }
        };
    }

    /** The config of a ModelKit says what its layers are, so it is needed before them. */
    private void fetchConfig(Layer config) throws CommandFailed {
        Digest digest = config.part().digest();
        try (PullStream call = daemon.fetch(DaemonLayers.request(config).build(), _ -> {})) {
            call.checkArrived();
            fileNames.put(digest.toString(), call.privateFile().orElse(digest.hex()));
        }
    }

    /** Fails unless the daemon has pulled the blob for this mount. */
    private String fileName(Digest digest) throws IOException {
        String name = fileNames.get(digest.toString());
        if (name == null) {
            throw new IOException(digest + " was not downloaded, or is no longer in the store");
        }
        return name;
    }

    private Optional<Descriptor> open(Digest digest) throws IOException {
        return store.open(fileName(digest));
    }

    /** The callers verify these bytes. */
    private InputStream read(Digest digest) throws IOException, InterruptedException {
        Optional<Descriptor> stored = open(digest);
        if (stored.isPresent()) {
            try (Descriptor file = stored.get()) {
                return Files.newInputStream(file.path());
            }
        }
        return reader.open(digest, Optional.of(Source.RING_ONLY));
    }

    @Override
    public Optional<Descriptor> stored(ContentPart blob) throws IOException {
        Optional<Descriptor> file = blob.sizeBytes() == 0 ? Optional.empty() : open(blob.digest());
        try {
            if (file.isPresent()) {
                folder.willLink(fileName(blob.digest()), file.get());
            }
            return file;
        } catch (IOException e) {
            file.get().close();
            throw e;
        }
    }

    @Override
    public Descriptor unpacked(ContentPart blob, String way, ArtifactLinks.Filler filler)
            throws IOException, InterruptedException {
        String key = (blob.sizeBytes() == 0 ? "empty " + blob.digest() : fileName(blob.digest())) + " " + way;
        return folder.unpacked(Digest.of(key.getBytes(StandardCharsets.UTF_8)).hex(), filler);
    }

    @Override
    public void reserve(long bytes) throws IOException {
        space(SpaceRequest.newBuilder().setReserveBytes(bytes).build());
    }

    private void space(SpaceRequest request) throws IOException {
        try {
            daemon.space(request);
        } catch (CommandFailed e) {
            throw e.is(Reason.STORE_FULL) ? new ArtifactLinks.DiskTooFull(e) : e;
        }
    }

    @Override
    public void close() {
        reader.close();
    }
}
