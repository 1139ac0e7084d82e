package ringpull.origin.hub;

import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.Locale;

/**
 * A repository of a model hub, and the paths that loaders request for it.
 *
 * @param kind {@code models}, {@code datasets}, {@code spaces} or {@code kernels}
 * @param name {@code org/model}, or one word
 */
public record HubRepository(String kind, String name) {
    /** A pattern for the kinds that are a prefix in the path of a file. Models have none. */
    static final String PREFIXED_KINDS = "datasets|spaces|kernels";

    static final String KINDS = "models|" + PREFIXED_KINDS;

    private static final HexFormat HEX = HexFormat.of().withUpperCase();

    /** The hub ignores the case of a name. */
    public HubRepository inLowerCase() {
        return new HubRepository(kind, name.toLowerCase(Locale.ROOT));
    }

    /** @param revision a branch, a tag or a commit, not encoded */
    public HubPath info(String revision) {
        return new HubPath(api("revision", revision));
    }

    /** The first page of the list of all files. */
    public HubPath tree(String revision) {
        return new HubPath(api("tree", revision) + "?recursive=true&expand=false");
    }

    /** The name under which nodes record the file list of a revision. */
    public HubPath list(String revision) {
        return new HubPath(inLowerCase().api("tree", revision));
    }

    String folder(String revision, String path) {
        return api("tree", revision) + (path.isEmpty() ? "" : "/" + encode(path, true));
    }

    private String api(String route, String revision) {
        return "api/" + kind + "/" + name + "/" + route + "/" + encode(revision, false);
    }

    /** @throws IllegalArgumentException if the path is too long or invalid */
    public HubPath file(String revision, String path) {
        String prefix = kind.equals("models") ? "" : kind + "/";
        return new HubPath(prefix + name + "/resolve/" + encode(revision, false) + "/" + encode(path, true));
    }

    /** Encodes the same characters as huggingface_hub, so that loaders and {@code pull} share cached answers. */
    private static String encode(String text, boolean keepSlashes) {
        StringBuilder encoded = new StringBuilder();
        for (byte b : text.getBytes(StandardCharsets.UTF_8)) {
            if (b > 0 && (Character.isLetterOrDigit(b) || "_.-~".indexOf(b) >= 0 || (b == '/' && keepSlashes))) {
                encoded.append((char) b);
            } else {
                encoded.append('%').append(HEX.toHexDigits(b));
            }
        }
        return encoded.toString();
    }
}
