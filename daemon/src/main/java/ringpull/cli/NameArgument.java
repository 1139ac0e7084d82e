package ringpull.cli;

import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.List;
import ringpull.v1.MissedNode;

/** The name that {@code ls}, {@code rm}, {@code pin} and {@code unpin} take. */
final class NameArgument {
    static final String HELP =
            "An image, hf://org/model, ring://NAME, a URL, the path of added files (beginning with / or .), or a"
                    + " digest. NAME@VERSION selects one version, by at least 12 digits.";

    private static final int VERSION_CHARS = 12;

    private NameArgument() {}

    /** Makes a path absolute, as {@code add} records it. */
    static String of(String typed) {
        return isPath(typed) ? Path.of(typed).toAbsolutePath().normalize().toString() : typed;
    }

    static boolean isPath(String typed) {
        return typed.startsWith("/") || typed.startsWith(".");
    }

    /** Whether a source, such as {@code hf://org/model}, was typed in place of a folder. A path has one slash of the two. */
    static boolean hasScheme(Path typed) {
        return typed.toString().matches("(?is)[a-z][a-z0-9+]*:/.*");
    }

    /** The first digits of a digest or a commit. */
    static String brief(String version) {
        String digits = version.replaceFirst("^sha256:", "");
        return digits.substring(0, Math.min(VERSION_CHARS, digits.length()));
    }

    /** Prints a line for each node that did not carry out a command. */
    static void print(List<MissedNode> missed, PrintWriter err) {
        missed.forEach(
                node -> err.println("ringpull: " + node.getNode() + ": " + node.getReason() + ": " + node.getDetail()));
    }
}
