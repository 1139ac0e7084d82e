package ringpull.volume.mount;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.UserPrincipal;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.catalog.hub.ModelName;
import ringpull.core.text.SafeText;
import ringpull.host.os.Descriptor;
import ringpull.host.os.Mounts;
import ringpull.v1.EarlyMountState;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.MountReleaseRequest;
import ringpull.volume.folder.ArtifactLinks;

/**
 * A mount that is made before its download, until it is complete. Filling it may take several attempts, each with its own connection to
 * the daemon. Used by one thread, except for {@link #abandon}.
 */
public final class EarlyMount implements AutoCloseable {
    /** Programs wait for this file in the layout {@code files}. */
    public static final String READY = ".ready";

    private static final int SOURCE_CHARS_MAX = 200;

    private final Path socket;
    private final Path point;
    private final MountLayout layout;
    private final Mounter.Readers readers;
    private final Status status;

    /** Null until the folder is mounted, and again when it is complete. Written under the monitor. */
    private volatile @Nullable Filling filling;

    /** The connection of the current attempt. */
    private volatile @Nullable ControlClient daemon;

    /** Set before the files appear. */
    private Mounter.@Nullable Mounted result;

    /** Guarded by the monitor. */
    private boolean isAbandoned;

    private record Filling(MountFolder folder, String version, LateFiles files, FillReporter reporter) {
        void close() {
            reporter.close();
            folder.close();
        }
    }

    /** What {@code ringpull status} shows. Another thread reads it. */
    public interface Status {
        MountProgress progress();

        /** Why the last attempt has failed; may be empty. */
        default String error() {
            return "";
        }
    }

    /** The caller's part in an attempt. Each step may delay or end it. */
    public interface Steps {
        /** @param version empty if only the download can tell */
        default void beforeMount(String version) throws IOException, InterruptedException {}

        /** @param endpointPath of the mount's endpoint at the daemon's ports for the hub */
        default void mounted(String endpointPath) throws IOException, InterruptedException {}

        default void beforeDownload() throws InterruptedException {}

        /** Runs before the files appear. See {@link Mounter.Downloads} for the versions. */
        default void downloaded(String version, String contentVersion) throws IOException {}
    }

    /** @param readers their type must be a bind mount */
    public EarlyMount(Path socket, Path point, MountLayout layout, Mounter.Readers readers, Status status) {
        this.socket = socket;
        this.point = point;
        this.layout = layout;
        this.readers = readers;
        this.status = status;
    }

    /** Whether it is mounted and incomplete. */
    public boolean isFilling() {
        return filling != null;
    }

    /** The version that further attempts must name. Empty if there is none yet. */
    public Optional<String> version() {
        return Optional.ofNullable(filling).map(Filling::version).filter(version -> !version.isEmpty());
    }

    /**
     * Takes over what another process has mounted at the point, if anything.
     *
     * @return whether the mount is complete, so that it needs no further attempt
     */
    public boolean resume(Mounter mounter) throws IOException {
        Optional<String> mounted = MountTable.folderAt(point);
        if (filling == null && mounted.isPresent()) {
            MountFolder folder = mounter.folders().resume(mounted.get());
            try {
                if (Files.notExists(stateFile(folder))) {
                    return true;
                }
                begin(filling(folder, EarlyMountState.parseFrom(Files.readAllBytes(stateFile(folder)))));
            } finally {
                if (filling == null) {
                    folder.close();
                }
            }
        }
        Filling current = filling;
        if (current == null || !current.files.isShown()) {
            return false;
        }
        finish(current, mounter);
        return true;
    }

    private static Path stateFile(MountFolder folder) {
        return folder.outside().path().resolve(MountFolder.FILLING);
    }

    private Filling filling(MountFolder folder, EarlyMountState state) {
        LateFiles files = new LateFiles(folder, layout, state.getVersion());
        Runnable endAttempt = () -> Optional.ofNullable(daemon).ifPresent(ControlClient::abort);
        return new Filling(
                folder, state.getVersion(), files, new FillReporter(socket, state, files, status, endAttempt));
    }

    private synchronized void begin(Filling mounted) {
        filling = mounted;
        mounted.reporter.start();
    }

    /** Makes one attempt. It mounts the folder, unless an earlier one has done that. */
    public Mounter.Mounted fill(Mounter mounter, MountSource source, Consumer<ImagePullEvent> events, Steps steps)
            throws IOException, InterruptedException {
        daemon = mounter.daemon();
        Filling earlier = filling;
        if (earlier != null && earlier.files.isShown()) {
            finish(earlier, mounter);
            return Objects.requireNonNull(result, "another process's mount must be resumed first");
        }
        MountFolder folder = earlier != null
                ? earlier.folder
                : mounter.folders().create(point, !Files.exists(point, LinkOption.NOFOLLOW_LINKS));
        try (MountBlobs blobs = mounter.blobs(source, folder, point, events)) {
            MountBlobs.Announcement announced = blobs.announce(earlier == null && layout instanceof HubCacheLayout);
            Filling current = earlier != null ? earlier : mount(mounter, folder, source, blobs, announced, steps);
            if (!current.version.equals(announced.version())) {
                throw new IOException("it has changed since it was mounted, from the version " + current.version
                        + " to " + announced.version() + ": mount it again");
            }
            blobs.pinAnnounced();
            steps.beforeDownload();
            return complete(current, mounter, source, blobs, steps);
        } catch (IOException e) {
            Filling current = filling;
            throw current == null || current.reporter.isMounted()
                    ? mounter.withDiskAdvice(e)
                    : new CommandFailed(ExitCode.FAILED, point + " was unmounted during its download");
        } finally {
            if (filling == null) {
                folder.close();
            }
        }
    }

    private Filling mount(
            Mounter mounter,
            MountFolder folder,
            MountSource source,
            MountBlobs blobs,
            MountBlobs.Announcement announced,
            Steps steps)
            throws IOException, InterruptedException {
        List<String> small = ArtifactLinks.fileNames(announced.small());
        EarlyMountState.Builder state = EarlyMountState.newBuilder()
                .setMountPoint(point.toString())
                .setFolder(folder.name())
                .setSource(SafeText.shorten(source.name(), SOURCE_CHARS_MAX, "…"))
                .setVersion(announced.version());
        if (layout instanceof HubCacheLayout(ModelName model)) {
            state.getHubCacheBuilder()
                    .setKind(model.kind())
                    .setRepository(model.repository())
                    .setRevision(model.revision())
                    .setFile(model.file())
                    .addAllInclude(source.options().getIncludeList())
                    .addAllExclude(source.options().getExcludeList())
                    .setIsPrivate(announced.isPrivate())
                    .addAllSmallFiles(small);
        }
        Files.write(stateFile(folder), state.build().toByteArray());
        Filling next = filling(folder, state.build());
        next.files.announce(announced.names(), small);
        if (state.hasHubCache()) {
            try (Descriptor staged = next.files.stageSmall();
                    ArtifactLinks links = new ArtifactLinks(staged, blobs, blobs)) {
                links.add(announced.small());
            }
        }

        steps.beforeMount(announced.version());
        String endpointPath = next.reporter.send(mounter.daemon()).getEndpointPath();
        synchronized (this) {
            if (isAbandoned) {
                throw new InterruptedException();
            }
            Folders.createOpen(point);
            var _ = folder.mount(point, readers.of(source, announced.isPrivate()), readers.type());
            begin(next);
        }
        steps.mounted(endpointPath);
        return next;
    }

    private Mounter.Mounted complete(
            Filling current, Mounter mounter, MountSource source, MountBlobs blobs, Steps steps)
            throws IOException, InterruptedException {
        MountBlobs.Downloaded downloaded = blobs.download();
        Optional<UserPrincipal> reader = readers.of(source, blobs.hasPrivate());
        Mounter.Mounted mounted;
        try (Descriptor staged = current.files.stageAll();
                ArtifactLinks links = new ArtifactLinks(staged, blobs, blobs)) {
            links.add(downloaded.entries());
            links.add(source.listing().others());
            mounted = new Mounter.Mounted(
                    downloaded.version(),
                    links.files(),
                    links.sizeBytes(),
                    reader,
                    downloaded.note(),
                    Optional.empty());
        }
        if (source.options().getWillRead()) {
            mounter.readAhead(point);
        }
        steps.downloaded(downloaded.version(), downloaded.contentVersion());
        if (!current.reporter.isMounted()) {
            throw new IOException("it is not mounted");
        }
        current.folder.admit(reader); // a layer may have turned out to be private
        result = mounted;
        finish(current, mounter);
        return mounted;
    }

    /** The mount counts as incomplete until the daemon knows better, because loaders wait for that. */
    private void finish(Filling current, Mounter mounter) throws IOException {
        current.files.showAll();
        var _ = current.reporter.send(mounter.daemon());
        Files.delete(stateFile(current.folder));
        close();
    }

    /** Unmounts the folder unless it is complete, and ends the waits of its loaders. A container keeps a copy that stays empty. */
    public synchronized void abandon() {
        isAbandoned = true;
        Filling current = filling;
        if (current == null) {
            return;
        }
        current.reporter.close();
        try {
            if (current.reporter.isMounted()) {
                Mounts.detach(point);
                try (ControlClient client = ControlClient.open(socket)) {
                    var _ = client.mounts(stub -> stub.release(MountReleaseRequest.newBuilder()
                            .setMountPoint(point.toString())
                            .build()));
                }
            }
        } catch (IOException e) {
            // The next sweep releases it.
        }
    }

    /** Leaves the mount as it is, so that another process can {@link #resume} it. */
    @Override
    public synchronized void close() {
        Optional.ofNullable(filling).ifPresent(Filling::close);
        filling = null;
    }
}
