package ringpull.volume.list;

import java.nio.charset.StandardCharsets;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;

/** Names the hidden directories that {@code pull --to} keeps in a folder. They are never part of a version. */
public final class Bookkeeping {
    private static final int KEY_DIGITS = 16;
    private static final Pattern NAME = Pattern.compile("\\.ringpull-[0-9a-f]{16}\\.(lock|state)");

    private Bookkeeping() {}

    public static String lock(String key) {
        return ".ringpull-" + hash(key) + ".lock";
    }

    public static String state(String name) {
        return ".ringpull-" + hash(name) + ".state";
    }

    public static boolean isName(String fileName) {
        return NAME.matcher(fileName).matches();
    }

    /** Whether a path is one of these directories, or leads through one. */
    public static boolean contains(String path) {
        return path.contains(".ringpull-") && Stream.of(path.split("/", -1)).anyMatch(Bookkeeping::isName);
    }

    public static boolean isLock(String fileName) {
        return isName(fileName) && fileName.endsWith(".lock");
    }

    public static String hash(String text) {
        return Digest.of(text.getBytes(StandardCharsets.UTF_8)).hex().substring(0, KEY_DIGITS);
    }
}
