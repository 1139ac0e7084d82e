package ringpull.host.extract;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static ringpull.host.extract.Kernel.c;
import static ringpull.host.os.Libc.AT_FDCWD;
import static ringpull.host.os.Libc.LIBC;

import java.io.BufferedInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import ringpull.core.layer.Declined;
import ringpull.host.os.Errno;
import ringpull.host.os.Libc;

/**
 * What the confined process cannot do for a layer: it has no access to the layers below, and lacks CAP_SYS_ADMIN for opaque folders
 * and CAP_MKNOD for devices. It leaves notes instead. They are not trusted, so each must name a folder or a pipe of the layer to which no
 * link leads.
 */
final class Completion {
    // Offsets in struct statx.
    private static final int STATX_BYTES = 256;
    private static final int STX_UID = 20;
    private static final int STX_GID = 24;
    private static final int STX_MODE = 28;
    private static final int STX_ATIME = 64;
    private static final int STX_MTIME = 112;

    private static final int STATX_BASIC_STATS = 0x7ff;
    private static final int S_IFDIR = 0040000;
    private static final int S_IFLNK = 0120000;
    private static final int S_ISGID = 02000;
    private static final int XATTR_CREATE = 1;

    /** Linux's limit for the names of a file's attributes, and for one value. */
    private static final int XATTR_SIZE_MAX = 64 << 10;

    private final String root;
    private final List<String> lowers;
    private final byte[] buffer = new byte[XATTR_SIZE_MAX];

    /** The missing parents whose lower folder passes its group on. */
    private final Set<String> setgid = new HashSet<>();

    enum Step {
        MARK_OPAQUE,
        /** A parent without an entry takes the owner, mode and attributes from the first lower layer that has its path. */
        INHERIT,
        /** It also keeps that folder's times if nothing was created in it. */
        INHERIT_WITH_TIMES,
        /** A later entry has replaced all but the attributes. */
        INHERIT_ATTRIBUTES,
        /** A standard device replaces a pipe, and takes its metadata. The major and the minor number follow the path. */
        MAKE_DEVICE
    }

    /** Writes the notes, in the confined process. */
    static final class Notes implements AutoCloseable {
        private final NewFile file;
        private long sizeBytes;

        Notes(String path) {
            file = new NewFile(path, 0600);
        }

        void add(Step step, String path) throws Declined {
            ByteBuffer note = ByteBuffer.allocate(1 + Short.BYTES + path.length());
            note.put((byte) List.of(Step.values()).indexOf(step))
                    .putShort((short) path.length())
                    .put(path.getBytes(ISO_8859_1));
            append(note);
        }

        void addDevice(String path, int number) throws Declined {
            add(Step.MAKE_DEVICE, path);
            append(ByteBuffer.allocate(Short.BYTES).putShort((short) number));
        }

        private void append(ByteBuffer bytes) throws Declined {
            file.write(bytes.flip(), sizeBytes);
            sizeBytes += bytes.limit();
        }

        @Override
        public void close() throws Declined {
            file.close();
        }
    }

    Completion(Path folder, List<Path> lowers) {
        root = Kernel.raw(folder);
        this.lowers = lowers.stream().map(Kernel::raw).toList();
    }

    void apply(Path notes) throws IOException {
        try (DataInputStream in = new DataInputStream(new BufferedInputStream(Files.newInputStream(notes)))) {
            for (int number = in.read(); number >= 0; number = in.read()) {
                String path = new String(in.readNBytes(in.readUnsignedShort()), ISO_8859_1);
                if (number >= Step.values().length || !isClean(path)) {
                    throw invalid();
                }
                Step step = Step.values()[number];
                ByteBuffer status = find(root, path)
                        .filter(found ->
                                (mode(found) & Libc.S_IFMT) == (step == Step.MAKE_DEVICE ? Libc.S_IFIFO : S_IFDIR))
                        .orElseThrow(Completion::invalid);
                if (step == Step.MAKE_DEVICE) {
                    makeDevice(
                            path,
                            status,
                            StandardDevice.number(in.read(), in.read()).orElseThrow(Completion::invalid));
                } else if (step == Step.MARK_OPAQUE) {
                    int result = LIBC.lsetxattr(c(root + path), c("trusted.overlay.opaque"), new byte[] {'y'}, 1, 0);
                    Kernel.check(result, "mark as opaque", path);
                } else {
                    inherit(step, path);
                }
            }
        }
    }

    private static Declined invalid() {
        return new Declined(Declined.Kind.FAILED, "the extractor has left an invalid note");
    }

    private void makeDevice(String path, ByteBuffer pipe, int number) throws Declined {
        String parentPath = path.substring(0, path.lastIndexOf('/'));
        ByteBuffer parent = find(root, parentPath).orElseThrow(Completion::invalid);
        Kernel.check(LIBC.unlinkat(AT_FDCWD, c(root + path), 0), "replace", path);
        long result = LIBC.syscall(SystemCall.MKNODAT.number(), AT_FDCWD, c(root + path), Libc.S_IFCHR, number);
        if (result < 0 && Errno.last() == Errno.EPERM) {
            throw new Declined(
                    Declined.Kind.FAILED,
                    "the unpacker needs CAP_MKNOD, and a device policy that lets it create the standard devices");
        }
        Kernel.check(result, "create", path);
        Kernel.setOwner(root + path, pipe.getInt(STX_UID), pipe.getInt(STX_GID));
        Kernel.setMode(root + path, mode(pipe) & ~Libc.S_IFMT);
        Kernel.setTimes(root + path, time(pipe, STX_ATIME), time(pipe, STX_MTIME));
        Kernel.setTimes(root + parentPath, time(parent, STX_ATIME), time(parent, STX_MTIME));
    }

    private static boolean isClean(String path) {
        String ended = path + "/";
        return ended.startsWith("/")
                && !ended.contains("//")
                && !ended.contains("/./")
                && !ended.contains("/../")
                && !ended.contains("\0");
    }

    /** Like containerd, this looks at each lower layer alone, and ignores the whiteouts and opaque folders above it. */
    private void inherit(Step step, String path) throws Declined {
        for (String lower : lowers) {
            ByteBuffer status = find(lower, path).orElse(null);
            if (status == null) {
                continue;
            }
            if (!isFolder(status)) {
                break;
            }
            if ((mode(status) & S_ISGID) != 0) {
                setgid.add(path);
            }
            if (step != Step.INHERIT_ATTRIBUTES) {
                Kernel.setOwner(root + path, status.getInt(STX_UID), status.getInt(STX_GID));
                Kernel.setMode(root + path, mode(status) & ~Libc.S_IFMT);
            }
            if (step == Step.INHERIT_WITH_TIMES) {
                Kernel.setTimes(root + path, time(status, STX_ATIME), time(status, STX_MTIME));
            }
            copyAttributes(lower + path, path);
            return;
        }
        if (step != Step.INHERIT_ATTRIBUTES && setgid.contains(path.substring(0, Math.max(0, path.lastIndexOf('/'))))) {
            throw unsupported("the group depends on the order of entries for the missing parent", path);
        }
    }

    private void copyAttributes(String from, String path) throws Declined {
        long length = LIBC.llistxattr(c(from), buffer, buffer.length);
        if (length == 0 || (length < 0 && Errno.last() == Errno.ENOTSUP)) {
            return;
        }
        Kernel.check(length, "list the attributes of", from);
        for (String name : new String(buffer, 0, (int) length - 1, ISO_8859_1).split("\0", -1)) {
            if (name.startsWith("system.")) {
                throw unsupported("a lower layer has an ACL for the missing parent", path);
            }
            if (!name.startsWith("trusted.")) {
                long size = Kernel.check(LIBC.lgetxattr(c(from), c(name), buffer, buffer.length), "read", from);
                int result = LIBC.lsetxattr(c(root + path), c(name), buffer, size, XATTR_CREATE);
                if (result < 0 && Errno.last() != Errno.EEXIST && Errno.last() != Errno.ENOTSUP) {
                    Kernel.check(result, "set " + Kernel.shown(name) + " on", path);
                }
            }
        }
    }

    /** Returns the status of a path in a layer, or empty if it is missing. Declines at a link, and at a parent that is no folder. */
    private static Optional<ByteBuffer> find(String layer, String path) throws Declined {
        ByteBuffer status = ByteBuffer.allocate(STATX_BYTES).order(ByteOrder.nativeOrder());
        for (int end = 0; ; ) {
            String part = path.substring(0, end);
            int result = LIBC.statx(
                    AT_FDCWD, c(layer + part), Kernel.AT_SYMLINK_NOFOLLOW, STATX_BASIC_STATS, status.array());
            if (result < 0 && end > 0 && Errno.last() == Errno.ENOENT) {
                return Optional.empty();
            }
            Kernel.check(result, "read", layer + part);
            if (end == path.length() && (mode(status) & Libc.S_IFMT) != S_IFLNK) {
                return Optional.of(status);
            }
            if (!isFolder(status)) {
                throw unsupported("a lower layer has a link or a file for the missing parent", part);
            }
            end = (path + "/").indexOf('/', end + 1);
        }
    }

    private static int mode(ByteBuffer status) {
        return Short.toUnsignedInt(status.getShort(STX_MODE));
    }

    private static boolean isFolder(ByteBuffer status) {
        return (mode(status) & Libc.S_IFMT) == S_IFDIR;
    }

    private static Instant time(ByteBuffer status, int offset) {
        return Instant.ofEpochSecond(status.getLong(offset), status.getInt(offset + Long.BYTES));
    }

    private static Declined unsupported(String problem, String path) {
        return new Declined(Declined.Kind.UNSUPPORTED, problem + " " + Kernel.shown(path));
    }
}
