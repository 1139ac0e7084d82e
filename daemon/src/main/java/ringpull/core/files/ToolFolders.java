package ringpull.core.files;

import java.util.regex.Pattern;

/** Recognizes what git and the hub's client keep beside a user's files. A clone's address may have a token in it. */
public final class ToolFolders {
    private static final Pattern PATH = Pattern.compile("(?:^|/)(?:\\.git|\\.cache/huggingface)(?:/|$)");

    private ToolFolders() {}

    /** Whether a relative path is {@code .git} or {@code .cache/huggingface} at any depth, or leads through one. */
    public static boolean contains(String path) {
        return (path.contains(".git") || path.contains(".cache/"))
                && PATH.matcher(path).find();
    }
}
