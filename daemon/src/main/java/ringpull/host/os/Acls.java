package ringpull.host.os;

import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;

/** Detects access control lists, with which a file's mode no longer says who can read it. Blocks. */
final class Acls {
    private static final int BYTES_MAX = 4096;
    private static final int ACE4_ACCESS_ALLOWED_ACE_TYPE = 0;
    private static final int ACE4_READ_DATA = 0x1;
    private static final int ACE4_EXECUTE = 0x20;
    private static final Set<String> CLASSES_OF_MODE = Set.of("OWNER@", "GROUP@", "EVERYONE@");

    private Acls() {}

    /** True also if an ACL cannot be read. */
    static boolean mayApplyTo(Descriptor file) {
        return mayApply(attribute -> read(file, attribute));
    }

    /** GPFS before 5.1.7 and some builds of ZFS show an NFS 4 ACL only in formats of their own. */
    static boolean mayApply(Function<String, Optional<ByteBuffer>> attributes) {
        Predicate<String> exists = name -> attributes.apply(name).isPresent();
        return exists.test("system.posix_acl_access")
                || attributes
                        .apply("system.nfs4_acl")
                        .map(Acls::exceedsMode)
                        .orElseGet(() -> exists.test("system.gpfs_nfs4_acl") || exists.test("system.nfs4_acl_xdr"));
    }

    /** An attribute that cannot be read has no bytes. */
    private static Optional<ByteBuffer> read(Descriptor file, String attribute) {
        byte[] value = new byte[BYTES_MAX];
        long length = Libc.LIBC.fgetxattr(file.number(), attribute, value, value.length);
        return length < 0 && (Errno.last() == Errno.ENODATA || Errno.last() == Errno.ENOTSUP)
                ? Optional.empty()
                : Optional.of(ByteBuffer.wrap(value, 0, (int) Math.max(0, length)));
    }

    /** NFS 4 shows an ACL for every file. It matters if it names a user or a group, or denies reading. */
    static boolean exceedsMode(ByteBuffer acl) {
        try {
            int entries = acl.getInt();
            for (int i = 0; i < entries; i++) {
                int type = acl.getInt();
                var _ = acl.getInt(); // flags
                int rights = acl.getInt();
                byte[] who = new byte[Math.clamp(acl.getInt(), 0, BYTES_MAX)];
                acl.get(who).get(new byte[-who.length & 3]);
                if (!CLASSES_OF_MODE.contains(new String(who, StandardCharsets.UTF_8))
                        || (type != ACE4_ACCESS_ALLOWED_ACE_TYPE && (rights & (ACE4_READ_DATA | ACE4_EXECUTE)) != 0)) {
                    return true;
                }
            }
            return entries <= 0;
        } catch (BufferUnderflowException e) {
            return true;
        }
    }
}
