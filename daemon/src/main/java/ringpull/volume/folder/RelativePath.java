package ringpull.volume.folder;

import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import ringpull.core.text.SafeText;

/**
 * A path that cannot leave its folder. The names come from an artifact, so they are not trusted.
 *
 * @param names the path's components; empty for the folder itself
 */
record RelativePath(List<String> names) {
    /** The folder itself. */
    static final RelativePath TOP = new RelativePath(List.of());

    private static final int BYTES_MAX = 4_000;
    private static final int DEPTH_MAX = 100;

    /** Linux's limit for one component of a path. */
    private static final int NAME_BYTES_MAX = 255;

    private static final int CHARS_PRINTED = 100;

    RelativePath {
        names = List.copyOf(names);
    }

    /** @throws IllegalArgumentException if the path is unsafe or too long */
    static RelativePath parse(String text) {
        if (text.startsWith("/")) {
            throw new IllegalArgumentException("a name that begins with / leads out of the folder");
        }
        if (bytes(text) > BYTES_MAX) {
            throw new IllegalArgumentException("a name of more than " + BYTES_MAX + " bytes");
        }
        if (text.chars().anyMatch(Character::isISOControl)) {
            throw new IllegalArgumentException("a name with control characters");
        }
        if (text.codePoints().anyMatch(point -> Character.getType(point) == Character.SURROGATE)) {
            throw new IllegalArgumentException("a name that is not valid UTF-8");
        }
        List<String> names = Stream.of(text.split("/", -1))
                .filter(name -> !name.isEmpty() && !name.equals("."))
                .toList();
        if (names.contains("..")) {
            throw new IllegalArgumentException("a name with .. may lead out of the folder");
        }
        if (names.size() > DEPTH_MAX || names.stream().anyMatch(name -> bytes(name) > NAME_BYTES_MAX)) {
            throw new IllegalArgumentException(
                    "a name beyond the limit of " + DEPTH_MAX + " levels, or of " + NAME_BYTES_MAX + " bytes for each");
        }
        return new RelativePath(names);
    }

    /** Shortens a name for a message. */
    static String brief(String name) {
        return SafeText.shorten(name, CHARS_PRINTED + 1, "…");
    }

    private static int bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8).length;
    }

    boolean isBelow(RelativePath folder) {
        int depth = folder.names.size();
        return names.size() > depth && names.subList(0, depth).equals(folder.names);
    }

    /** The components before the last. */
    List<String> folders() {
        return names.subList(0, names.size() - 1);
    }

    /** The folder that contains it; the top folder is its own parent. */
    RelativePath parent() {
        return names.isEmpty() ? this : new RelativePath(folders());
    }

    /** The folders above it, from the top down, and then itself. Without the top folder. */
    List<RelativePath> withParents() {
        return IntStream.rangeClosed(1, names.size())
                .mapToObj(depth -> new RelativePath(names.subList(0, depth)))
                .toList();
    }

    RelativePath resolve(RelativePath below) {
        return parse(this + "/" + below);
    }

    String name() {
        return names.getLast();
    }

    @Override
    public String toString() {
        return names.isEmpty() ? "." : String.join("/", names);
    }
}
