package ringpull.host.extract;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static ringpull.host.os.Libc.LIBC;

import com.google.common.base.CharMatcher;
import java.io.ByteArrayOutputStream;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import ringpull.core.layer.Declined;
import ringpull.core.tar.TarEntry;
import ringpull.host.os.Errno;

/** The owner, extended attributes, mode and times of an entry, as containerd sets them. */
record Metadata(int uid, int gid, Map<String, byte[]> attributes, int mode, Times times) {
    private static final long ID_MAX = 0xfffffffeL;
    private static final Instant TIME_MAX = Instant.EPOCH.plusNanos(Long.MAX_VALUE);

    record Times(Instant accessed, Instant modified) {
        void apply(String path) throws Declined {
            Kernel.setTimes(path, accessed, modified);
        }
    }

    static Metadata of(TarEntry entry) throws Declined {
        Map<String, byte[]> attributes = new HashMap<>();
        for (Map.Entry<String, byte[]> attribute : entry.attributes().entrySet()) {
            String name = attribute.getKey();
            if (name.equals("system.posix_acl_default")) {
                // What inherits it would depend on the order in which files are created.
                throw new Declined(Declined.Kind.UNSUPPORTED, "a folder has a default ACL");
            }
            if (!name.startsWith("trusted.")) {
                attributes.put(raw(name), attribute.getValue());
            }
        }
        Instant modified = entry.times().modified();
        Instant accessed = entry.times().accessed().filter(modified::isBefore).orElse(modified);
        return new Metadata(
                id(entry.owner().uid()),
                id(entry.owner().gid()),
                attributes.isEmpty() ? Map.of() : attributes,
                entry.mode(),
                new Times(bounded(accessed), bounded(modified)));
    }

    /** Returns the bytes of a text of a {@link TarEntry}, a character each. */
    static String raw(String text) {
        if (CharMatcher.ascii().matchesAllOf(text)) {
            return text;
        }
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        text.codePoints().forEach(point -> {
            if (Character.getType(point) == Character.SURROGATE) {
                bytes.write(point);
            } else {
                bytes.writeBytes(Character.toString(point).getBytes(UTF_8));
            }
        });
        return bytes.toString(ISO_8859_1);
    }

    private static int id(long id) throws Declined {
        if (id < 0 || id > ID_MAX) {
            throw new Declined(Declined.Kind.UNSUPPORTED, "an owner has the id " + id);
        }
        return (int) id;
    }

    private static Instant bounded(Instant time) {
        return time.isBefore(Instant.EPOCH) || time.isAfter(TIME_MAX) ? Instant.EPOCH : time;
    }

    /**
     * Sets all but a folder's times. The order matters: a new owner removes file capabilities and the setuid bit.
     *
     * @param hasPermissions whether the file was just created with the permissions of this mode
     */
    void apply(String path, TarEntry.Type type, boolean hasPermissions) throws Declined {
        Kernel.setOwner(path, uid, gid);
        for (Map.Entry<String, byte[]> attribute : attributes.entrySet()) {
            byte[] value = attribute.getValue();
            int result = LIBC.lsetxattr(Kernel.c(path), Kernel.c(attribute.getKey()), value, value.length, 0);
            if (result < 0 && !isIgnored(Errno.last(), attribute.getKey(), type)) {
                Kernel.check(result, "set " + Kernel.shown(attribute.getKey()) + " on", path);
            }
        }
        if (type != TarEntry.Type.SYMBOLIC_LINK && !(hasPermissions && mode <= 0777 && attributes.isEmpty())) {
            Kernel.setMode(path, mode);
        }
        if (type != TarEntry.Type.FOLDER) {
            times.apply(path);
        }
    }

    private static boolean isIgnored(int errno, String name, TarEntry.Type type) {
        boolean mayHaveUserAttributes = type == TarEntry.Type.FILE || type == TarEntry.Type.FOLDER;
        return errno == Errno.ENOTSUP || (errno == Errno.EPERM && name.startsWith("user.") && !mayHaveUserAttributes);
    }
}
