package ringpull.cli.common;

import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.core.blob.Reference;
import ringpull.v1.ListRequest;
import ringpull.volume.pull.PullTarget;

/** The names that commands take as arguments. */
public final class NameArgument {
    public static final String HELP = "An image, hf://org/model, ring://NAME, a URL, the path of added files, or a"
            + " digest. NAME@VERSION selects one version, by at least 12 digits.";

    private static final int VERSION_CHARS = 12;

    private NameArgument() {}

    /** Makes a path absolute, as {@code add} records it, and adds the account to a name in Azure. */
    public static String of(String typed) {
        return Reference.parse(typed) instanceof Reference.Bucket objects
                ? objects.withAccount(System.getenv()).text()
                : PullTarget.withAbsolutePath(typed);
    }

    private static String absolute(String path) {
        return Path.of(path).toAbsolutePath().normalize().toString();
    }

    /** Like {@link #of}, for a command that only reads this node's content. See {@link #ofAdded}. */
    public static String local(ControlClient daemon, String typed) throws CommandFailed {
        return ofAdded(daemon, typed).orElseGet(() -> of(typed));
    }

    /**
     * The full name of files that were added as {@code add PATH} or {@code add --name NAME}, if the text is that path or name. Such a
     * text is also an image's name, and an image on this node takes precedence.
     */
    private static Optional<String> ofAdded(ControlClient daemon, String typed) throws CommandFailed {
        Reference reference = Reference.parse(typed);
        if (!(reference instanceof Reference.Image)
                || reference.hasScheme()
                || typed.isBlank()
                || typed.contains("\0")) {
            return Optional.empty();
        }
        for (String name :
                List.of(absolute(typed), Reference.Published.of(typed).text())) {
            if (isListed(daemon, name)) {
                return isListed(daemon, typed) ? Optional.empty() : Optional.of(name);
            }
        }
        return Optional.empty();
    }

    private static boolean isListed(ControlClient daemon, String name) throws CommandFailed {
        try {
            return daemon.list(ListRequest.newBuilder().setName(name).build()).getTotal() > 0;
        } catch (CommandFailed e) {
            if (e.exitCode() != ExitCode.WRONG_USAGE) {
                throw e;
            }
            return false;
        }
    }

    /**
     * Advice for a name that was not found as an image; may be empty. A command that downloads, pins or removes never falls back
     * to added files: any user of the ring could publish files in place of an image, and a repeated rm could remove their only copy.
     */
    public static String hint(ControlClient daemon, String typed) {
        try {
            return ofAdded(daemon, typed)
                    .map(name -> ". For the added files, write " + name)
                    .orElse("");
        } catch (CommandFailed e) {
            return ""; // the command reports its own failure
        }
    }

    /** Whether a source, such as {@code hf://org/model}, was typed in place of a folder. A path has one slash of the two. */
    public static boolean hasScheme(Path typed) {
        return typed.toString().matches("(?is)[a-z][a-z0-9+]*:/.*");
    }

    /** The first digits of a digest or a commit. */
    public static String brief(String version) {
        String digits = version.replaceFirst("^sha256:", "");
        return digits.substring(0, Math.min(VERSION_CHARS, digits.length()));
    }

    public static void refuseShared(String name) throws CommandFailed {
        if (Reference.parse(name) instanceof Reference.Shared) {
            throw new CommandFailed(
                    ExitCode.WRONG_USAGE,
                    "only pull and mount take file:///PATH, because the ring does not record such names");
        }
    }
}
