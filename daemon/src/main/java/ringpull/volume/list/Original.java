package ringpull.volume.list;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Optional;
import java.util.OptionalInt;
import ringpull.host.os.Descriptor;

/**
 * What a source's listing says about a file.
 *
 * @param version changes with the content; empty if the source has no reliable one
 * @param identity equal for all names of one file, within one command
 * @param group if present, the group's permissions of the copy apply only if it gets this group
 * @param modified the mtime for the copy
 */
public record Original(
        Optional<String> version, Optional<String> identity, OptionalInt group, Optional<Instant> modified) {
    public static final Original UNLISTED =
            new Original(Optional.empty(), Optional.empty(), OptionalInt.empty(), Optional.empty());

    private static final int GROUP_BITS = 070;
    private static final int INHERITS_GROUP = 02000;

    /** Of a file in a packed list. */
    static Original modifiedAt(Instant time) {
        return new Original(Optional.empty(), Optional.empty(), OptionalInt.empty(), Optional.of(time));
    }

    public Original withVersion(Optional<String> other) {
        return new Original(other, identity, group, modified);
    }

    /** The permissions for a new copy in a folder. With an ACL, those of the group would also apply to the users that it names. */
    public int modeIn(Descriptor folder, int mode) throws IOException {
        boolean isAllowed = group.isEmpty()
                || (((int) Files.getAttribute(folder.path(), "unix:mode") & INHERITS_GROUP) != 0
                        && hasGroup(folder.path())
                        && !folder.passesOnAcl());
        return isAllowed ? mode : mode & ~GROUP_BITS;
    }

    /** Whether an existing copy is closed to the users who could not read a new one with these permissions. */
    public boolean allows(Path copy, int mode) throws IOException {
        int readers = (int) Files.getAttribute(copy, "unix:mode") & 044;
        return identity.isEmpty() || ((readers & ~mode) == 0 && (readers == 0 || group.isEmpty() || hasGroup(copy)));
    }

    /** Compares whole seconds, because some file systems keep no more. */
    public boolean hasTime(Instant ofCopy) {
        return modified.isEmpty() || modified.get().getEpochSecond() == ofCopy.getEpochSecond();
    }

    private boolean hasGroup(Path path) throws IOException {
        return group.equals(OptionalInt.of((int) Files.getAttribute(path, "unix:gid")));
    }
}
