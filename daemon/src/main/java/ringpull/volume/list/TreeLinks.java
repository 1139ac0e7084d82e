package ringpull.volume.list;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.regex.Pattern;

/** Decides what {@code ringpull add} makes of a symbolic link. Used by one thread. */
final class TreeLinks {
    private static final Pattern INTERPRETER = Pattern.compile("(?:python|pypy|graalpy)[0-9.]*[a-z]?");
    private static final Pattern HUB_REPOSITORY = Pattern.compile("(?:models|datasets|spaces|kernels)--.+");

    private final Path top;
    private final TreeRules rules;
    private final InnerLinks inner;

    enum Kind {
        /** It works in a copy, because its target is copied too, or is an environment's interpreter. */
        WORKS_IN_COPY,
        DANGLING,
        /** Its target is in the tree, but a copy of the link would not lead there. */
        INTO_TREE,
        INTO_HUB_CACHE,
        OUTSIDE
    }

    /** @param real the path of its target without links; empty if that cannot be reached */
    record Link(Kind kind, Path text, Optional<Path> real) {}

    /** @param top has no links */
    TreeLinks(Path top, TreeRules rules) {
        this.top = top;
        this.rules = rules;
        this.inner = new InnerLinks(top, rules.filter());
    }

    Link classify(RelativePath name) throws IOException {
        Path link = top.resolve(name.text());
        Path text = Files.readSymbolicLink(link);
        if (isInterpreter(link)) {
            return new Link(Kind.WORKS_IN_COPY, text, Optional.empty());
        }
        Path real;
        try {
            real = link.toRealPath();
        } catch (AccessDeniedException e) {
            return new Link(Kind.OUTSIDE, text, Optional.empty());
        } catch (FileSystemException e) {
            boolean lacksBlob = isHubBlob(link, folderOf(link).resolve(text).normalize());
            return new Link(lacksBlob ? Kind.INTO_HUB_CACHE : Kind.DANGLING, text, Optional.empty());
        }
        Kind kind;
        if (worksInCopy(name, text, real)) {
            kind = Kind.WORKS_IN_COPY;
        } else if (isHubBlob(link, real)) {
            kind = Kind.INTO_HUB_CACHE;
        } else {
            kind = real.startsWith(top) ? Kind.INTO_TREE : Kind.OUTSIDE;
        }
        return new Link(kind, text, Optional.of(real));
    }

    private boolean worksInCopy(RelativePath name, Path text, Path real) {
        String target = real.startsWith(top) ? top.relativize(real).toString() : "";
        return isValid(text)
                && name.canLinkTo(text.toString())
                && !rules.omits(target)
                && !rules.omits(
                        Path.of(name.text()).resolveSibling(text).normalize().toString())
                && inner.worksInCopy(Path.of(name.text()));
    }

    /** Whether a list can have this target. Bytes that are not UTF-8 do not survive the conversion to text. */
    static boolean isValid(Path text) {
        return RelativePath.isLinkTarget(text.toString()) && text.toString().indexOf('\uFFFD') < 0;
    }

    /** A copy of the interpreter would look for its libraries in the environment. */
    private static boolean isInterpreter(Path link) {
        return INTERPRETER.matcher(String.valueOf(link.getFileName())).matches()
                && link.resolveSibling("").endsWith("bin")
                && Files.exists(link.resolveSibling("").resolveSibling("pyvenv.cfg"));
    }

    /** The hub's client links a snapshot to its repository's blobs, and those may link to the blobs that its cache shares. */
    private boolean isHubBlob(Path link, Path target) throws IOException {
        Path folder = folderOf(link);
        if (!folder.startsWith(top) || Files.isDirectory(target)) {
            return false;
        }
        for (Path above = folder; above != null; above = above.getParent()) {
            Path repository = above.resolveSibling("");
            if (above.endsWith("snapshots")
                    && HUB_REPOSITORY
                            .matcher(String.valueOf(repository.getFileName()))
                            .matches()
                    && (target.startsWith(repository.resolve("blobs"))
                            || target.startsWith(repository.resolveSibling("blobs")))) {
                return true;
            }
        }
        return false;
    }

    private static Path folderOf(Path link) throws IOException {
        return link.resolveSibling("").toRealPath();
    }
}
