package ringpull.volume.mount;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.UserPrincipal;
import java.util.List;
import java.util.Optional;
import ringpull.host.os.Descriptor;
import ringpull.host.os.Mounts;
import ringpull.volume.folder.ArtifactLinks;

/** The folder of one mount, while it is being filled. Used by one thread. */
public final class MountFolder implements AutoCloseable {
    /** The folder that is mounted, or that has an unpacked layer. */
    static final String FILES = "files";

    /** Has an empty folder for the key of each unpacked layer that this mount uses. */
    private static final String USES = "uses";

    /** Exists while an early mount is incomplete, and has its {@code EarlyMountState}. */
    static final String FILLING = "filling";

    private static final String UNFINISHED = "new";

    private static final Path SELINUX_MODE = Path.of("/sys/fs/selinux/enforce");

    private final Descriptor root;
    private final Descriptor folder;
    private final String name;

    /** Takes over the folder. It may outlive the descriptor of the root. */
    MountFolder(Descriptor root, Descriptor folder, String name) throws IOException {
        this.root = Descriptor.openFolder(root.path());
        this.folder = folder;
        this.name = name;
    }

    String name() {
        return name;
    }

    /** The folder around the mounted one, which no reader of the mount can see. */
    Descriptor outside() {
        return folder;
    }

    static List<String> layers(Descriptor folder) throws IOException {
        try (Descriptor uses = Folders.make(folder, USES)) {
            return Folders.names(uses);
        }
    }

    /** The files lose their name first, so that no mount uses what an interrupted deletion leaves of them. */
    static void deleteLayer(Descriptor all, String key) throws IOException {
        if (Folders.hasFolder(all, key)) {
            try (Descriptor layer = Folders.open(all, key)) {
                if (Folders.hasFolder(layer, FILES)) {
                    Folders.delete(layer, UNFINISHED);
                    Files.move(
                            layer.path().resolve(FILES),
                            layer.path().resolve(UNFINISHED),
                            StandardCopyOption.ATOMIC_MOVE);
                }
            }
        }
        Folders.delete(all, key);
    }

    /** Opens the folder that receives the links. */
    public Descriptor files() throws IOException {
        return Folders.make(folder, FILES);
    }

    /** See {@link LinkedFiles#add}. */
    void willLink(String fileName, Descriptor file) throws IOException {
        LinkedFiles.add(folder, fileName, file);
    }

    /** See {@link ArtifactLinks.Originals#unpacked}. Waits while another mount unpacks the same layer. */
    public Descriptor unpacked(String key, ArtifactLinks.Filler filler) throws IOException, InterruptedException {
        Mounts.lock(root);
        try (Descriptor uses = Folders.make(folder, USES)) {
            Folders.make(uses, key).close();
        } finally {
            Mounts.unlock(root);
        }
        try (Descriptor all = Folders.make(root, MountFolders.UNPACKED);
                Descriptor layer = Folders.make(all, key)) {
            Mounts.lock(layer);
            if (!Folders.hasFolder(layer, FILES)) {
                Folders.delete(layer, UNFINISHED);
                try (Descriptor unfinished = Folders.make(layer, UNFINISHED)) {
                    filler.fill(unfinished);
                }
                Files.move(
                        layer.path().resolve(UNFINISHED), layer.path().resolve(FILES), StandardCopyOption.ATOMIC_MOVE);
            }
            return Folders.open(layer, FILES);
        }
    }

    /**
     * Mounts the files at an empty folder.
     *
     * @param reader the only user who may enter it; empty: all who can reach the mount point
     * @return why {@link MountType#OVERLAY_IF_POSSIBLE} has become a bind mount
     */
    public Optional<String> mount(Path point, Optional<UserPrincipal> reader, MountType type) throws IOException {
        Mounts.lock(root); // of two mounts at one point, the second must see the first
        try (Descriptor files = files();
                Descriptor target = Descriptor.openFolderItself(point)) {
            if (!Files.readSymbolicLink(target.path()).equals(point)
                    || MountTable.has(point)
                    || !Folders.names(target).isEmpty()) {
                throw new IOException(point + " was changed or mounted during the download: run the command again");
            }
            admit(reader);
            boolean isBind = type == MountType.BIND || type == MountType.LOCKED_BIND;
            Optional<String> obstacle = isBind ? Optional.empty() : overlay(files, target, type);
            if (isBind || obstacle.isPresent()) {
                Mounts.bind(folder, FILES, target, type == MountType.LOCKED_BIND);
            }
            return obstacle;
        } finally {
            Mounts.unlock(root);
        }
    }

    /** See {@link #mount} for the reader. */
    void admit(Optional<UserPrincipal> reader) throws IOException {
        try (Descriptor files = files()) {
            Files.setAttribute(files.path(), "unix:mode", reader.isPresent() ? 0700 : 0755);
            if (reader.isPresent()) {
                Files.setOwner(files.path(), reader.get());
            }
        }
    }

    /** Returns why an optional overlay was not mounted. */
    private Optional<String> overlay(Descriptor files, Descriptor target, MountType type) throws IOException {
        if (type == MountType.OVERLAY_IF_POSSIBLE && isSelinuxEnforcing()) {
            return Optional.of("SELinux may keep containers from reading an overlay");
        }
        try (Descriptor empty = Folders.make(folder, "empty")) {
            Mounts.overlay(files, empty, name, target);
            return Optional.empty();
        } catch (IOException e) {
            if (type == MountType.OVERLAY) {
                throw new IOException(e.getMessage() + ": a volume needs overlayfs, unless it has readOnly", e);
            }
            return Optional.of(String.valueOf(e.getMessage()));
        }
    }

    private static boolean isSelinuxEnforcing() throws IOException {
        return Files.isReadable(SELINUX_MODE) && Files.readString(SELINUX_MODE).startsWith("1");
    }

    @Override
    public void close() {
        folder.close();
        root.close();
    }
}
