package ringpull.volume.mount;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Stream;
import ringpull.core.files.WholeFile;
import ringpull.host.os.Descriptor;
import ringpull.host.os.Mounts;

/**
 * The folder {@code mounts} in the state directory, which only root can enter. It has a {@link MountFolder} for each mount, and the
 * layers that these have unpacked. The kernel's tables say which are still needed, so a crash or a reboot leaves nothing that
 * {@link #sweep} does not remove, except the folders that are {@linkplain #preserve preserved}.
 * Processes and threads take turns through locks on the folders. Used by one thread.
 */
public final class MountFolders implements AutoCloseable {
    static final String UNPACKED = "unpacked";

    /** An empty file in a folder that is completely on disk. */
    private static final String PRESERVED = "preserved";

    private final Descriptor root;
    private final String scope;

    /** The daemon's pins of mounts. */
    public interface Pinned {
        /** Releases all pins except those of these mount points. */
        void retain(Set<String> points) throws IOException;
    }

    private MountFolders(Descriptor root, String scope) {
        this.root = root;
        this.scope = scope;
    }

    /** @param scope is the same for all processes that see the same mounts. Only they can tell that one has ended */
    public static MountFolders open(StoreFiles store, String scope) throws IOException {
        Descriptor root = Folders.make(store.state(), "mounts");
        if (Folders.owner(root) != Mounts.user() || !Folders.isClosed(root)) {
            root.close();
            Path hostPath = store.hostPath().resolve("mounts");
            throw new IOException(hostPath + " must belong to root and have mode 700: unmount all, and remove it");
        }
        return new MountFolders(root, scope);
    }

    /** Creates an empty folder for a mount. It is kept while it is open, and after that while it is mounted. */
    public MountFolder create(Path point, boolean createdPoint) throws IOException {
        String name = MountTable.PREFIX + UUID.randomUUID().toString().replace("-", "");
        Mounts.lock(root);
        try {
            Descriptor folder = Folders.make(root, name);
            try {
                Mounts.lock(folder);
                new MountRecord(MountRecord.thisBoot(), scope, createdPoint, point.toString()).write(folder);
                return new MountFolder(root, folder, name);
            } catch (IOException e) {
                folder.close();
                throw e;
            }
        } finally {
            Mounts.unlock(root);
        }
    }

    /** Whether a folder was made for this mount point, and whether the point was created for it. */
    public Optional<Boolean> createdPoint(Path point) throws IOException {
        Mounts.lock(root);
        try {
            Optional<Boolean> created = Optional.empty();
            for (String name : mountNames()) {
                try (Descriptor folder = Folders.open(root, name)) {
                    Optional<MountRecord> record = MountRecord.read(folder)
                            .filter(found -> found.point().equals(point.toString()));
                    if (record.isPresent()) {
                        created = Optional.of(
                                created.orElse(false) || record.get().createdPoint());
                    }
                }
            }
            return created;
        } finally {
            Mounts.unlock(root);
        }
    }

    /**
     * Syncs the complete, mounted folders of this scope. From then on each is kept for as long as its mount point exists, also when a reboot has
     * ended the mount. This can take long, and holds no lock meanwhile. A folder that fails does not stop the others.
     */
    void preserve(StoreFiles store, LinkedFiles.Sync daemon) throws IOException {
        Set<String> mounted = MountTable.users().keySet();
        IOException failure = null;
        for (String name : mountNames()) {
            try (Descriptor folder = Folders.open(root, name)) {
                Optional<MountRecord> record =
                        MountRecord.read(folder).filter(found -> found.scope().equals(scope));
                if (mounted.contains(name)
                        && !isPreserved(folder)
                        && Files.notExists(folder.path().resolve(MountFolder.FILLING))
                        && record.isPresent()) {
                    LinkedFiles.awaitSynced(folder, record.get().point(), store, daemon);
                    for (String layer : MountFolder.layers(folder)) {
                        syncTree(root.path().resolve(UNPACKED).resolve(layer));
                    }
                    syncTree(root.path().resolve(name));
                    WholeFile.write(
                            folder.path().resolve(PRESERVED), folder.path().resolve("next"), new byte[0]);
                }
            } catch (NoSuchFileException e) {
                // Another sweep has removed it.
            } catch (IOException e) {
                failure = e;
            }
        }
        if (failure != null) {
            throw failure;
        }
    }

    private static void syncTree(Path top) throws IOException {
        try (Stream<Path> all = Files.walk(top)) {
            for (Path path : (Iterable<Path>) all.filter(entry -> !Files.isSymbolicLink(entry))::iterator) {
                WholeFile.sync(path);
            }
        }
        WholeFile.syncParent(top);
    }

    private static boolean isPreserved(Descriptor folder) {
        return Files.exists(folder.path().resolve(PRESERVED), LinkOption.NOFOLLOW_LINKS);
    }

    /** Opens the preserved folder of a mount point, to mount it again. */
    public Optional<MountFolder> reopen(Path point) throws IOException {
        Mounts.lock(root);
        try {
            for (String name : mountNames()) {
                try (Descriptor folder = Folders.open(root, name)) {
                    Optional<MountRecord> record = MountRecord.read(folder)
                            .filter(found -> found.point().equals(point.toString()));
                    if (record.isPresent() && isPreserved(folder)) {
                        // Processes of other scopes would remove a folder of an earlier boot.
                        new MountRecord(
                                        MountRecord.thisBoot(),
                                        scope,
                                        record.get().createdPoint(),
                                        point.toString())
                                .replace(folder);
                        return Optional.of(new MountFolder(root, Folders.open(root, name), name));
                    }
                }
            }
            return Optional.empty();
        } finally {
            Mounts.unlock(root);
        }
    }

    /** Opens a folder that is mounted, to continue filling it. */
    MountFolder resume(String name) throws IOException {
        Descriptor folder = Folders.open(root, name);
        try {
            Mounts.lock(folder);
            return new MountFolder(root, folder, name);
        } catch (IOException e) {
            folder.close();
            throw e;
        }
    }

    private List<String> mountNames() throws IOException {
        return Folders.names(root).stream()
                .filter(name -> name.startsWith(MountTable.PREFIX) && Folders.hasFolder(root, name))
                .toList();
    }

    /**
     * Removes the folders that are no longer mounted, the layers that only they used, and then their pins.
     *
     * @return for each mount point whose folder is mounted anywhere, a process that has that mount
     */
    public Map<String, String> sweep(Pinned pins) throws IOException {
        Mounts.lock(root);
        try {
            // Only a folder that was unlocked before the tables were read can be judged by them.
            Set<String> finished = new HashSet<>();
            for (String name : mountNames()) {
                try (Descriptor folder = Folders.open(root, name)) {
                    if (Mounts.tryLock(folder)) {
                        finished.add(name);
                    }
                }
            }
            return sweep(finished, MountTable.users(), pins);
        } finally {
            Mounts.unlock(root);
        }
    }

    private Map<String, String> sweep(Set<String> finished, Map<String, String> users, Pinned pins) throws IOException {
        String boot = MountRecord.thisBoot();
        Set<String> points = new HashSet<>();
        Set<String> layers = new HashSet<>();
        Map<String, String> mounted = new HashMap<>();
        for (String name : mountNames()) {
            try (Descriptor folder = Folders.open(root, name)) {
                Optional<MountRecord> record = MountRecord.read(folder);
                boolean isOutOfSight = record.filter(found ->
                                found.boot().equals(boot) && !found.scope().equals(scope))
                        .isPresent();
                boolean isAwaited = isPreserved(folder)
                        && record.filter(found -> Files.isDirectory(Path.of(found.point())))
                                .isPresent();
                if (finished.contains(name) && !users.containsKey(name) && !isOutOfSight && !isAwaited) {
                    Mounts.detach(folder.path().resolve(MountFolder.FILES)); // left by a process that was killed
                    Folders.delete(root, name);
                    continue;
                }
                layers.addAll(MountFolder.layers(folder));
                record.map(MountRecord::point).ifPresent(point -> {
                    points.add(point);
                    Optional.ofNullable(users.get(name)).ifPresent(process -> mounted.put(point, process));
                });
            }
        }
        try (Descriptor unpacked = Folders.make(root, UNPACKED)) {
            for (String key : Folders.names(unpacked)) {
                if (!layers.contains(key)) {
                    MountFolder.deleteLayer(unpacked, key);
                }
            }
        }
        pins.retain(points);
        return mounted;
    }

    @Override
    public void close() {
        root.close();
    }

    /**
     * What a folder was made for, as lines in a file beside its links.
     *
     * @param boot identifies the start of the kernel
     * @param scope identifies the processes that can see whether it is mounted
     * @param createdPoint whether the mount point was created for it
     */
    private record MountRecord(String boot, String scope, boolean createdPoint, String point) {
        private static final String FILE = "record";
        private static final int LINES = 4;
        private static final int BYTES_MAX = 8192;

        static String thisBoot() throws IOException {
            return Files.readString(Path.of("/proc/sys/kernel/random/boot_id")).strip();
        }

        /** Empty if its writer did not get that far. */
        static Optional<MountRecord> read(Descriptor folder) throws IOException {
            Path file = folder.path().resolve(FILE);
            if (!Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
                return Optional.empty();
            }
            try (InputStream in = Files.newInputStream(file, LinkOption.NOFOLLOW_LINKS)) {
                String[] lines = new String(in.readNBytes(BYTES_MAX), StandardCharsets.UTF_8).split("\n", LINES);
                return lines.length < LINES
                        ? Optional.empty()
                        : Optional.of(new MountRecord(lines[0], lines[1], Boolean.parseBoolean(lines[2]), lines[3]));
            }
        }

        private byte[] bytes() {
            return String.join("\n", boot, scope, Boolean.toString(createdPoint), point)
                    .getBytes(StandardCharsets.UTF_8);
        }

        void write(Descriptor folder) throws IOException {
            Files.write(folder.path().resolve(FILE), bytes(), StandardOpenOption.CREATE_NEW);
        }

        void replace(Descriptor folder) throws IOException {
            WholeFile.write(folder.path().resolve(FILE), folder.path().resolve("next"), bytes());
        }
    }
}
