package ringpull.volume.list;

import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import ringpull.core.text.SafeText;

/**
 * A path that cannot leave its folder. The names come from an artifact, so they are not trusted.
 *
 * @param text the names, joined by single slashes; empty for the folder itself
 */
public record RelativePath(String text) {
    /** The folder itself. */
    public static final RelativePath TOP = new RelativePath("");

    private static final int BYTES_MAX = 4_000;
    private static final int DEPTH_MAX = 100;

    /** Linux's limit for one component of a path. */
    private static final int NAME_BYTES_MAX = 255;

    private static final int CHARS_PRINTED = 100;

    public RelativePath(List<String> names) {
        this(String.join("/", names));
    }

    /** @throws IllegalArgumentException if the path is unsafe or too long */
    public static RelativePath parse(String text) {
        if (isPlain(text)) {
            return new RelativePath(text);
        }
        if (text.startsWith("/")) {
            throw new IllegalArgumentException("a name that begins with / leads out of the folder");
        }
        if (bytes(text) > BYTES_MAX) {
            throw new IllegalArgumentException("a name of more than " + BYTES_MAX + " bytes");
        }
        List<String> names = new ArrayList<>();
        for (String name : text.split("/", -1)) {
            checkCharacters(name);
            if (!name.isEmpty() && !name.equals(".")) {
                names.add(name);
            }
        }
        if (names.contains("..")) {
            throw new IllegalArgumentException("a name with .. may lead out of the folder");
        }
        if (names.size() > DEPTH_MAX
                || (bytes(text) > NAME_BYTES_MAX && names.stream().anyMatch(name -> bytes(name) > NAME_BYTES_MAX))) {
            throw new IllegalArgumentException(
                    "a name beyond the limit of " + DEPTH_MAX + " levels, or of " + NAME_BYTES_MAX + " bytes for each");
        }
        return new RelativePath(names);
    }

    /** Recognizes most valid paths without a copy, which counts in a tree of many files. */
    private static boolean isPlain(String text) {
        int start = 0;
        int depth = 0;
        for (int at = 0; at <= text.length(); at++) {
            char next = at < text.length() ? text.charAt(at) : '/';
            if (next == '/') {
                int length = at - start;
                boolean mayBeDots = length <= 2 && (length == 0 || text.charAt(start) == '.');
                if (mayBeDots || length > NAME_BYTES_MAX || ++depth > DEPTH_MAX) {
                    return false;
                }
                start = at + 1;
            } else if (next < ' ' || next > '~') {
                return false;
            }
        }
        return text.length() <= BYTES_MAX;
    }

    private static void checkCharacters(String name) {
        for (int at = 0; at < name.length(); ) {
            int point = name.codePointAt(at);
            if (Character.isISOControl(point)) {
                throw new IllegalArgumentException("a name with control characters");
            }
            if (isSurrogate(point)) {
                throw new IllegalArgumentException("a name that is not valid UTF-8");
            }
            at += Character.charCount(point);
        }
    }

    /** Empty if the path is invalid, or is that of the folder itself. */
    public static Optional<RelativePath> ofEntry(String text) {
        try {
            return Optional.of(parse(text)).filter(path -> !path.isTop());
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    /** Shortens a name for a message. */
    public static String brief(String name) {
        return SafeText.shorten(name, CHARS_PRINTED + 1, "…");
    }

    private static int bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8).length;
    }

    public boolean isTop() {
        return text.isEmpty();
    }

    public List<String> names() {
        return isTop() ? List.of() : List.of(text.split("/", -1));
    }

    public boolean isBelow(RelativePath folder) {
        return folder.isTop() ? !isTop() : text.startsWith(folder.text + "/");
    }

    /** Whether a link at this path can have this target, and then stays inside the top folder. */
    boolean canLinkTo(String target) {
        return isLinkTarget(target) && staysInside(target, parent().names().size());
    }

    /**
     * A link's target may go up only at its start, through real folders: after another link, {@code ..} could lead anywhere.
     *
     * @param depth the number of folders between the top folder and the link
     */
    public static boolean staysInside(String link, int depth) {
        List<String> names = Stream.of(link.split("/", -1))
                .filter(name -> !name.isEmpty() && !name.equals("."))
                .toList();
        long up = names.stream().takeWhile(".."::equals).count();
        return !link.isEmpty() && !link.startsWith("/") && names.lastIndexOf("..") < up && up <= depth;
    }

    /** Whether any link can have this target, wherever it leads. */
    static boolean isLinkTarget(String target) {
        return !target.isEmpty()
                && bytes(target) <= BYTES_MAX
                && target.codePoints().allMatch(RelativePath::isAllowed);
    }

    private static boolean isAllowed(int point) {
        return !Character.isISOControl(point) && !isSurrogate(point);
    }

    private static boolean isSurrogate(int point) {
        return point >= Character.MIN_SURROGATE && point <= Character.MAX_SURROGATE;
    }

    /** The folder that contains it; the top folder is its own parent. */
    public RelativePath parent() {
        return new RelativePath(text.substring(0, Math.max(0, text.lastIndexOf('/'))));
    }

    /** The folders above it, from the top down, and then itself. Without the top folder. */
    public List<RelativePath> withParents() {
        List<RelativePath> paths = new ArrayList<>();
        for (RelativePath path = this; !path.isTop(); path = path.parent()) {
            paths.add(path);
        }
        return paths.reversed();
    }

    public RelativePath resolve(RelativePath below) {
        return parse(this + "/" + below);
    }

    public String name() {
        return text.substring(text.lastIndexOf('/') + 1);
    }

    @Override
    public String toString() {
        return isTop() ? "." : text;
    }
}
