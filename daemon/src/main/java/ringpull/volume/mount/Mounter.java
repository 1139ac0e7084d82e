package ringpull.volume.mount;

import java.io.File;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.UserPrincipal;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.core.blob.Reason;
import ringpull.core.files.FileProblem;
import ringpull.host.os.Descriptor;
import ringpull.host.os.Mounts;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.MountListRequest;
import ringpull.v1.MountReadAheadRequest;
import ringpull.v1.MountReleaseRequest;
import ringpull.v1.MountSyncRequest;
import ringpull.volume.folder.ArtifactLinks;

/** Mounts and unmounts sources, for the commands and for the CSI driver. Needs root. Used by one thread. */
public final class Mounter implements AutoCloseable {
    /** A disk with less free space counts as full. */
    private static final long FULL_BYTES = 1 << 20;

    private static final Duration SWEEP_TIMEOUT = Duration.ofMinutes(2);
    private static final Duration READ_AHEAD_TIMEOUT = Duration.ofSeconds(1);

    private final ControlClient daemon;
    private final StoreFiles store;
    private final MountFolders folders;

    /**
     * Who may read a mount.
     *
     * @param user empty: all who can reach the mount point
     * @param ifPrivate whether that user's limit applies only to content that needed credentials
     */
    public record Readers(Optional<UserPrincipal> user, boolean ifPrivate, MountType type) {
        /** @param isPrivate whether a blob needed the caller's credentials */
        Optional<UserPrincipal> of(MountSource source, boolean isPrivate) {
            return user.filter(_ -> !ifPrivate || isPrivate || source.hasSignedUrls());
        }
    }

    /**
     * @param version empty for a shared folder
     * @param whyNoOverlay see {@link MountFolder#mount}
     */
    public record Mounted(
            String version,
            long files,
            long sizeBytes,
            Optional<UserPrincipal> reader,
            String note,
            Optional<String> whyNoOverlay) {}

    /** Runs when a folder is complete, and may delay or prevent its mount. */
    public interface Ready {
        void run() throws IOException, InterruptedException;
    }

    /** Like {@link Ready}, after a download. */
    public interface Downloads {
        /**
         * @param version as {@code ringpull ls} shows it
         * @param contentVersion the same, except for a folder, where it depends on the bytes alone
         */
        void complete(String version, String contentVersion) throws IOException, InterruptedException;
    }

    /** @param scope see {@link MountFolders#open} */
    public Mounter(ControlClient daemon, Path socket, Path state, String scope) throws IOException {
        this.daemon = daemon;
        this.store = StoreFiles.open(state, socket);
        try {
            this.folders = MountFolders.open(store, scope);
        } catch (IOException e) {
            store.close();
            throw withDiskAdvice(e);
        }
    }

    /** For a command. It sees the mounts of all processes in its PID namespace. */
    public static Mounter ofCommand(ControlClient daemon, Path socket) throws IOException {
        Path state =
                Path.of(daemon.status().getStoreDirectory()).resolve("../..").normalize();
        return new Mounter(
                daemon,
                socket,
                state,
                Files.readSymbolicLink(Path.of("/proc/self/ns/pid")).toString());
    }

    public static void checkRoot(String command) throws CommandFailed {
        if (Mounts.user() != 0) {
            throw new CommandFailed(ExitCode.FAILED, "ringpull " + command + " needs root: run it with sudo");
        }
    }

    /** The JDK's exceptions about files have only a path as their message. */
    public static String describe(IOException failure) {
        IOException explained = failure instanceof FileSystemException bare && bare.getFile() != null
                ? FileProblem.writing(Path.of(bare.getFile()), bare)
                : failure;
        return String.valueOf(explained.getMessage());
    }

    /** The path as the kernel lists it. Only its last name may be missing, and is not resolved. */
    public static Path point(Path typed) throws IOException {
        Path path = typed.toAbsolutePath().normalize();
        Path parent = path.getParent();
        return parent == null || !Files.exists(parent)
                ? path
                : parent.toRealPath().resolve(path.getFileName());
    }

    /** Creates the mount point if it is missing, but only when all files are there. After a failure, {@link #sweep} cleans up. */
    public Mounted mount(
            MountSource source, MountLayout layout, Path point, Readers readers, Consumer<ImagePullEvent> events)
            throws IOException, InterruptedException {
        return mount(source, layout, point, readers, events, (_, _) -> {});
    }

    public Mounted mount(
            MountSource source,
            MountLayout layout,
            Path point,
            Readers readers,
            Consumer<ImagePullEvent> events,
            Downloads ready)
            throws IOException, InterruptedException {
        boolean createsPoint = !Files.exists(point, LinkOption.NOFOLLOW_LINKS);
        try (MountFolder folder = folders.create(point, createsPoint);
                MountBlobs blobs = blobs(source, folder, point, events);
                Descriptor files = folder.files()) {
            MountBlobs.Downloaded downloaded = blobs.download();
            try (Descriptor content = Descriptor.openFolder(layout.create(files.path(), downloaded.version()));
                    ArtifactLinks links = new ArtifactLinks(content, blobs, blobs)) {
                links.add(downloaded.entries());
                links.add(source.listing().others());
                if (source.options().getWillRead()) {
                    readAhead(point);
                }
                Optional<UserPrincipal> reader = readers.of(source, blobs.hasPrivate());
                ready.complete(downloaded.version(), downloaded.contentVersion());
                if (createsPoint) {
                    Folders.createOpen(point);
                }
                Optional<String> whyNoOverlay = folder.mount(point, reader, readers.type);
                return new Mounted(
                        downloaded.version(),
                        links.files(),
                        links.sizeBytes(),
                        reader,
                        downloaded.note(),
                        whyNoOverlay);
            }
        } catch (IOException e) {
            throw withDiskAdvice(e);
        }
    }

    MountBlobs blobs(MountSource source, MountFolder folder, Path point, Consumer<ImagePullEvent> events) {
        return new MountBlobs(daemon, source, store, folder, point, events);
    }

    MountFolders folders() {
        return folders;
    }

    ControlClient daemon() {
        return daemon;
    }

    /** Mounts the folder that was {@linkplain #preserve preserved} for this point. Returns false if there is none. Asks no daemon. */
    public boolean mountAgain(Path point, Readers readers, Ready ready) throws IOException, InterruptedException {
        try (MountFolder folder = folders.reopen(point).orElse(null)) {
            if (folder != null) {
                ready.run();
                var _ = folder.mount(point, readers.user, readers.type);
            }
            return folder != null;
        }
    }

    /** See {@link MountFolders#preserve}. */
    public void preserve() throws IOException {
        folders.preserve(store, point -> {
            MountSyncRequest request =
                    MountSyncRequest.newBuilder().setMountPoint(point).build();
            return Set.copyOf(
                    daemon.mounts(stub -> stub.withDeadlineAfter(SWEEP_TIMEOUT).sync(request))
                            .getFilesList());
        });
    }

    /** Asks the daemon to read the files of a mount into the page cache. The mount works without that, so a failure is ignored. */
    public void readAhead(Path point) {
        MountReadAheadRequest request = MountReadAheadRequest.newBuilder()
                .setMountPoint(point.toString())
                .build();
        try {
            var _ = daemon.mounts(
                    stub -> stub.withDeadlineAfter(READ_AHEAD_TIMEOUT).readAhead(request));
        } catch (CommandFailed e) {
            // The daemon is stopped or slow.
        }
    }

    /** The kernel's error for a full disk names no disk, and the paths of descriptors mean nothing to a user. */
    IOException withDiskAdvice(IOException failure) {
        File disk = store.hostPath().toFile();
        if (disk.getTotalSpace() == 0 || disk.getUsableSpace() >= FULL_BYTES) {
            return failure;
        }
        String advice = ". The disk of " + store.hostPath()
                + " is full, and a mount needs some space there: free disk space, for example with ringpull rm";
        return switch (failure) {
            case CommandFailed failed -> failed.is(Reason.STORE_FULL) ? failed : failed.with(advice);
            case FileSystemException bare ->
                new IOException(FileProblem.writing(store.hostPath(), bare).getMessage() + advice, bare);
            default -> new IOException(failure.getMessage() + advice, failure);
        };
    }

    /** See {@link MountFolders#createdPoint}. */
    public Optional<Boolean> createdPoint(Path point) throws IOException {
        return folders.createdPoint(point);
    }

    /** See {@link MountFolders#sweep}. */
    public Map<String, String> sweep() throws IOException {
        return sweep(SWEEP_TIMEOUT);
    }

    /** @param timeout for each call to the daemon */
    public Map<String, String> sweep(Duration timeout) throws IOException {
        try {
            return folders.sweep(points -> retainPins(points, timeout));
        } catch (IOException e) {
            throw withDiskAdvice(e);
        }
    }

    private void retainPins(Set<String> points, Duration timeout) throws CommandFailed {
        for (String point : daemon.mounts(
                        stub -> stub.withDeadlineAfter(timeout).list(MountListRequest.getDefaultInstance()))
                .getMountPointsList()) {
            if (!points.contains(point)) {
                var _ = daemon.mounts(stub -> stub.withDeadlineAfter(timeout)
                        .release(MountReleaseRequest.newBuilder()
                                .setMountPoint(point)
                                .build()));
            }
        }
    }

    /** Cleans up after a failure, whose message matters more than one from here. */
    public void trySweep() {
        try {
            var _ = sweep();
        } catch (IOException e) {
            // The next sweep does it.
        }
    }

    @Override
    public void close() {
        folders.close();
        store.close();
    }
}
