package ringpull.core.files;

import java.util.regex.Pattern;

/** Recognizes what git and the hub's client keep beside a user's files. A clone's address may have a token in it. */
public final class ToolFolders {
    private static final Pattern PATH = Pattern.compile("(?:^|/)(?:\\.git|\\.cache/huggingface)(?:/|$)");

    /** git-annex, git-lfs and the hub's cache keep the user's own files here, and others link to them. */
    private static final Pattern CONTENT =
            Pattern.compile("(?:^|/)(?:\\.git/(?:annex|lfs)/objects|\\.cache/huggingface/hub)/");

    private ToolFolders() {}

    /** Whether a link to this path must be left out like the path itself. */
    public static boolean hidesTarget(String path) {
        return contains(path) && !CONTENT.matcher(path).find();
    }

    /** Whether a relative path is {@code .git} or {@code .cache/huggingface} at any depth, or leads through one. */
    public static boolean contains(String path) {
        return (path.contains(".git") || path.contains(".cache/"))
                && PATH.matcher(path).find();
    }
}
