package ringpull.host.extract;

import static ringpull.host.extract.Kernel.c;
import static ringpull.host.os.Libc.AT_FDCWD;
import static ringpull.host.os.Libc.LIBC;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import ringpull.core.layer.Declined;
import ringpull.core.layer.LayerStream;
import ringpull.core.layer.Sink;
import ringpull.core.tar.TarEntry;
import ringpull.core.tar.TarReader;
import ringpull.host.os.Libc;

/**
 * Writes a layer's entries into a new folder, with the result of containerd's {@code pkg/archive} for overlayfs, or declines.
 *
 * <p>One thread decides everything from the names so far, and other threads create the regular files. A parent is always a folder
 * that this class has made, and no folder is ever removed, so no path leads through a link. A path is empty for the root, or starts
 * with a slash.
 */
final class Tree implements AutoCloseable {
    private static final String WHITEOUT = ".wh.";
    private static final String OPAQUE = ".wh..wh..opq";
    private static final int PARENT_MODE = 0755;
    private static final int WAITING_LINKS_MAX = 1024;

    // The approximate memory for a path, apart from its characters.
    private static final int FILE_MEMORY_BYTES = 88;
    private static final int FOLDER_MEMORY_BYTES = 200;

    private final String root;
    private final boolean isBottom;
    private final LayerLimits bounds;

    /** Parents precede their children. */
    private final Map<String, Folder> folders = new LinkedHashMap<>();

    /** All but folders. A whiteout is a character device, and a hard link has the type of its target. */
    private final Map<String, TarEntry.Type> files = new HashMap<>();

    /** The numbers of the standard devices. A pipe holds the place and the metadata of each. */
    private final Map<String, Integer> devices = new HashMap<>();

    /** Hard links wait until their targets are written. */
    private final List<Link> links = new ArrayList<>();

    private final Set<NewFile> unfinished = ConcurrentHashMap.newKeySet();

    private record Link(String path, String target, TarEntry.Type type, Metadata metadata) {}

    private static final class Folder {
        /** Of its last entry. */
        Metadata.@Nullable Times times;

        /** Whether it was needed before it had an entry. */
        boolean wasMissing;

        boolean hasMissingBelow;
        boolean isChanged;
        boolean isOpaque;
    }

    /** @param isBottom whether no layer is below. containerd then writes no whiteouts. */
    Tree(String root, boolean isBottom, LayerLimits bounds) {
        this.root = root;
        this.isBottom = isBottom;
        this.bounds = bounds;
    }

    /** Returns when all is written and has matched the diffID. Close the stream before this tree. */
    void extract(LayerStream stream, Completion.Notes notes) throws IOException {
        Kernel.check(LIBC.mkdirat(AT_FDCWD, c(root), PARENT_MODE), "create", root);
        folders.put("", new Folder());
        TarReader tar = TarReader.strict(stream);
        for (Optional<TarEntry> entry = next(tar); entry.isPresent(); entry = next(tar)) {
            bounds.addEntry();
            add(entry.get(), tar, stream);
        }
        stream.verify();
        flush(stream);
        for (Map.Entry<String, Integer> device : devices.entrySet()) {
            notes.addDevice(device.getKey(), device.getValue());
        }
        for (Map.Entry<String, Folder> named : folders.entrySet()) {
            Folder folder = named.getValue();
            if (folder.times != null) {
                folder.times.apply(root + named.getKey());
            }
            if (folder.wasMissing) {
                Completion.Step unlisted =
                        folder.isChanged ? Completion.Step.INHERIT : Completion.Step.INHERIT_WITH_TIMES;
                notes.add(folder.times == null ? unlisted : Completion.Step.INHERIT_ATTRIBUTES, named.getKey());
            }
            if (folder.isOpaque) {
                notes.add(Completion.Step.MARK_OPAQUE, named.getKey());
            }
        }
    }

    private static Optional<TarEntry> next(TarReader tar) throws Declined {
        try {
            return tar.next();
        } catch (IOException e) {
            throw Declined.of(Declined.Kind.MALFORMED, e);
        }
    }

    private void add(TarEntry entry, TarReader tar, LayerStream stream) throws IOException {
        String path = path(entry.name());
        if (path.isEmpty()) {
            return;
        }
        String parentPath = parentOf(path);
        String name = path.substring(parentPath.length() + 1);
        Folder parent = parent(parentPath);
        if (entry.type() == TarEntry.Type.GLOBAL_HEADER) {
            // containerd creates its parents, and removes what has its name.
            require(!exists(path) && !name.startsWith(WHITEOUT), "a global header has the name", path);
            return;
        }
        Metadata metadata = Metadata.of(entry);
        if (name.equals(OPAQUE)) {
            // In the bottom layer, containerd would remove the parents below that have no entries.
            require(!isBottom || !parent.hasMissingBelow, "missing parents precede the marker", path);
            parent.isOpaque = !isBottom;
        } else if (name.startsWith(WHITEOUT)) {
            addWhiteout(parent, parentPath, name.substring(WHITEOUT.length()), metadata);
        } else {
            parent.isChanged = true;
            if (files.remove(path) != null) {
                devices.remove(path);
                flush(stream);
                Kernel.check(LIBC.unlinkat(AT_FDCWD, c(root + path), 0), "replace", path);
            }
            if (entry.type() == TarEntry.Type.FOLDER) {
                Folder folder = folders.containsKey(path) ? folders.get(path) : createFolder(path);
                metadata.apply(root + path, TarEntry.Type.FOLDER, false);
                folder.times = metadata.times();
            } else {
                require(!folders.containsKey(path), "a file replaces the folder", path);
                remember(path, addFile(path, entry, metadata, stream));
                tar.contentWasRead();
            }
        }
    }

    /** Returns the type of the resulting file. */
    private TarEntry.Type addFile(String path, TarEntry entry, Metadata metadata, LayerStream stream)
            throws IOException {
        switch (entry.type()) {
            case FILE -> {
                Content content = new Content(root + path, metadata, entry.offset(), entry.sizeBytes());
                long left = entry.sizeBytes();
                do {
                    long step = Math.min(left, LayerLimits.STEP_BYTES);
                    left -= step;
                    bounds.addBytes(step, left);
                    stream.copy(step, content);
                } while (left > 0);
            }
            case SYMBOLIC_LINK -> {
                byte[] target = c(Metadata.raw(entry.link()));
                Kernel.check(LIBC.symlinkat(target, AT_FDCWD, c(root + path)), "create", path);
                metadata.apply(root + path, TarEntry.Type.SYMBOLIC_LINK, false);
            }
            case PIPE -> {
                require(entry.deviceMajor() == 0 && entry.deviceMinor() == 0, "a pipe has a device number:", path);
                createNode(path, Libc.S_IFIFO);
                metadata.apply(root + path, TarEntry.Type.PIPE, false);
            }
            case HARD_LINK -> {
                return addLink(path, entry.link(), metadata, stream);
            }
            case CHARACTER_DEVICE -> {
                int number = StandardDevice.number(entry.deviceMajor(), entry.deviceMinor())
                        .orElseThrow(() -> unsupported("the layer has the device", path));
                require(metadata.attributes().isEmpty(), "a device has extended attributes:", path);
                bounds.addMemory(FILE_MEMORY_BYTES);
                createNode(path, Libc.S_IFIFO);
                metadata.apply(root + path, TarEntry.Type.PIPE, false);
                devices.put(path, number);
            }
            case BLOCK_DEVICE -> throw unsupported("the layer has the device", path);
            default -> throw unsupported("an entry has an unknown type:", path);
        }
        return entry.type();
    }

    private TarEntry.Type addLink(String path, String link, Metadata metadata, LayerStream stream) throws Declined {
        String target = path(link);
        TarEntry.Type type = files.get(target);
        if (type == null || type == TarEntry.Type.CHARACTER_DEVICE || link.endsWith("/") || link.endsWith("/.")) {
            throw unsupported("a hard link leads to no earlier file of its layer:", path);
        }
        links.add(new Link(path, target, type, metadata));
        if (links.size() >= WAITING_LINKS_MAX) {
            flush(stream);
        }
        return type;
    }

    private void addWhiteout(Folder parent, String parentPath, String name, Metadata metadata) throws Declined {
        String path = parentPath + "/" + name;
        require(!name.isEmpty() && !name.equals(".") && !name.equals(".."), "a whiteout has the name", path);
        require(!exists(path), "a whiteout removes a file of its own layer:", path);
        if (!isBottom) {
            parent.isChanged = true;
            remember(path, TarEntry.Type.CHARACTER_DEVICE);
            createNode(path, Libc.S_IFCHR);
            Kernel.setOwner(root + path, metadata.uid(), metadata.gid());
        }
    }

    /** Creates the folder if it is missing, and those above it. */
    private Folder parent(String path) throws Declined {
        Folder folder = folders.get(path);
        if (folder != null) {
            return folder;
        }
        require(!files.containsKey(path), "a parent is a link or a file:", path);
        parent(parentOf(path)).isChanged = true;
        bounds.addEntry();
        folder = createFolder(path);
        Kernel.setMode(root + path, PARENT_MODE); // removes an inherited setgid bit
        folder.wasMissing = true;
        for (String above = path; isBottom && !above.isEmpty(); ) {
            above = parentOf(above);
            Folder ancestor = parent(above);
            if (ancestor.hasMissingBelow) {
                break;
            }
            ancestor.hasMissingBelow = true;
        }
        return folder;
    }

    private Folder createFolder(String path) throws Declined {
        bounds.addMemory(FOLDER_MEMORY_BYTES + path.length());
        Kernel.check(LIBC.mkdirat(AT_FDCWD, c(root + path), PARENT_MODE), "create", path);
        Folder folder = new Folder();
        folders.put(path, folder);
        return folder;
    }

    /** Since Linux 5.8, the device 0:0 of a whiteout needs no capability. */
    private void createNode(String path, int type) throws Declined {
        Kernel.check(LIBC.syscall(SystemCall.MKNODAT.number(), AT_FDCWD, c(root + path), type, 0), "create", path);
    }

    private void remember(String path, TarEntry.Type type) throws Declined {
        bounds.addMemory(FILE_MEMORY_BYTES + path.length());
        files.put(path, type);
    }

    private boolean exists(String path) {
        return files.containsKey(path) || folders.containsKey(path);
    }

    /** Completes all entries so far. The header of a hard link applies to the shared inode. */
    private void flush(LayerStream stream) throws Declined {
        stream.flush();
        for (Link link : links) {
            String path = root + link.path;
            Kernel.check(LIBC.linkat(AT_FDCWD, c(root + link.target), AT_FDCWD, c(path), 0), "link", path);
            link.metadata.apply(path, link.type, false);
        }
        links.clear();
    }

    private static String path(String name) throws Declined {
        String raw = Metadata.raw(name);
        LayerLimits.checkName(raw);
        StringBuilder path = new StringBuilder(raw.length() + 1);
        for (String part : raw.split("/", -1)) {
            require(!part.equals(".."), "a name leads upwards:", raw);
            if (!part.isEmpty() && !part.equals(".")) {
                path.append('/').append(part);
            }
        }
        return path.toString();
    }

    private static String parentOf(String path) {
        return path.substring(0, path.lastIndexOf('/'));
    }

    private static void require(boolean isSupported, String otherwise, String path) throws Declined {
        if (!isSupported) {
            throw unsupported(otherwise, path);
        }
    }

    private static Declined unsupported(String problem, String path) {
        return new Declined(Declined.Kind.UNSUPPORTED, problem + " " + Kernel.shown(path));
    }

    /** Closes the files that a failure has left open. */
    @Override
    public void close() throws Declined {
        for (NewFile file : unfinished) {
            file.close();
        }
    }

    /** A regular file. The thread that writes its last bytes sets its metadata. */
    private final class Content implements Sink {
        private final String path;
        private final Metadata metadata;
        private final long tarOffset;
        private final NewFile file;
        private long missingBytes;

        Content(String path, Metadata metadata, long tarOffset, long sizeBytes) {
            this.path = path;
            this.metadata = metadata;
            this.tarOffset = tarOffset;
            file = new NewFile(path, metadata.mode() & 0777);
            missingBytes = sizeBytes;
        }

        /** Writers of one file would also wait for each other in the kernel, but spin there. */
        @Override
        public synchronized void write(ByteBuffer bytes, long offset) throws Declined {
            unfinished.add(file);
            missingBytes -= bytes.remaining();
            file.write(bytes, offset - tarOffset);
            if (missingBytes == 0) {
                file.close();
                unfinished.remove(file);
                metadata.apply(path, TarEntry.Type.FILE, true);
            }
        }
    }
}
