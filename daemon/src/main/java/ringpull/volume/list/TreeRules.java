package ringpull.volume.list;

import java.util.Collection;
import java.util.stream.Collectors;
import ringpull.core.files.PathFilter;
import ringpull.core.files.ToolFolders;

/**
 * The options of {@code ringpull add} that decide what it takes from a folder.
 *
 * @param filter selects by the paths below the folder. The other files are not opened, and may change
 * @param takesAllFiles whether private files and {@link ToolFolders} are taken too
 */
public record TreeRules(PathFilter filter, OuterLinks outerLinks, boolean takesAllFiles) {
    public static final TreeRules DEFAULT = new TreeRules(PathFilter.ALL, OuterLinks.REFUSE, false);

    private static final int NAMED_MAX = 5;

    /** What becomes of a link that leaves the tree. */
    public enum OuterLinks {
        REFUSE,
        KEEP,
        FOLLOW
    }

    boolean omits(String path) {
        return !takesAllFiles && ToolFolders.contains(path);
    }

    boolean omitsLinkTo(String path) {
        return !takesAllFiles && ToolFolders.hidesTarget(path);
    }

    /** Names the first few entries for a message. */
    static String some(Collection<String> names) {
        return names.stream().limit(NAMED_MAX).collect(Collectors.joining(", "))
                + (names.size() > NAMED_MAX ? " and " + (names.size() - NAMED_MAX) + " more" : "");
    }
}
