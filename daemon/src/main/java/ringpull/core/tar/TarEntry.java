package ringpull.core.tar;

import java.time.Instant;
import java.util.Map;
import java.util.Optional;

/**
 * One entry of an archive, with its extended headers applied. In all texts, a byte that is not valid UTF-8 is the lone surrogate
 * U+DC00 plus that byte, so different bytes never give the same text.
 *
 * @param name unchecked: it may be absolute, or contain {@code ..}
 * @param link the target of a link
 * @param mode the permissions, with the setuid, setgid and sticky bits
 * @param attributes the extended attributes
 * @param offset the position of its data in the uncompressed archive
 * @param sizeBytes of its data; 0 for types that have none
 */
public record TarEntry(
        Type type,
        String name,
        String link,
        int mode,
        Owner owner,
        Times times,
        Map<String, byte[]> attributes,
        long deviceMajor,
        long deviceMinor,
        long offset,
        long sizeBytes) {

    public enum Type {
        FILE,
        FOLDER,
        SYMBOLIC_LINK,
        HARD_LINK,
        CHARACTER_DEVICE,
        BLOCK_DEVICE,
        PIPE,
        /** Has pax records for all later entries. Go does not apply them, and neither does this reader. */
        GLOBAL_HEADER,
        UNKNOWN
    }

    /** The names may be empty. */
    public record Owner(long uid, long gid, String user, String group) {}

    public record Times(Instant modified, Optional<Instant> accessed, Optional<Instant> changed) {}
}
