package ringpull.volume.folder;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.volume.folder.ImageTree.Folder;
import ringpull.volume.folder.ImageTree.Found;
import ringpull.volume.folder.ImageTree.Link;
import ringpull.volume.folder.ImageTree.Node;
import ringpull.volume.folder.ImageTree.Special;
import ringpull.volume.list.RelativePath;

/**
 * One folder of an image, in a form that needs nothing around it. Every path leads to the same content as in a container, and no link
 * leads out: a link to a place inside is relative, and any other is replaced with its target.
 */
final class ImageFolder {
    private static final int FOLDERS_NAMED_MAX = 30;

    private final ImageTree tree;
    private final List<String> top;
    private final Visitor visitor;

    /** The folders that are being visited. */
    private final Set<Node> open = new HashSet<>();

    private int entries;
    private long pathChars;

    interface Visitor {
        /** A folder comes before its entries. */
        void visit(RelativePath path, Node node) throws IOException;
    }

    private ImageFolder(ImageTree tree, List<String> top, Visitor visitor) {
        this.tree = tree;
        this.top = top;
        this.visitor = visitor;
    }

    /** @param path of the folder in the image; it may lead through links */
    static void walk(ImageTree tree, RelativePath path, Visitor visitor) throws IOException {
        Optional<Found> found = tree.resolve(List.of(), path.toString());
        if (found.isEmpty() || !(found.get().node() instanceof Folder folder)) {
            throw new IOException("the image has no folder /" + path + nearest(tree, path.parent()));
        }
        new ImageFolder(tree, found.get().names(), visitor)
                .walk(folder, found.get().names(), RelativePath.TOP);
    }

    private static String nearest(ImageTree tree, RelativePath path) {
        if (!(tree.resolve(List.of(), path.toString()).map(Found::node).orElse(null) instanceof Folder folder)) {
            return nearest(tree, path.parent());
        }
        String names = folder.children.entrySet().stream()
                .filter(child -> child.getValue() instanceof Folder)
                .limit(FOLDERS_NAMED_MAX)
                .map(child -> RelativePath.brief(child.getKey()))
                .collect(Collectors.joining(", "));
        return "; /" + String.join("/", path.names()) + " has " + (names.isEmpty() ? "no folders" : names);
    }

    private void walk(Folder folder, List<String> inImage, RelativePath path) throws IOException {
        if (!open.add(folder)) {
            throw new IOException(path
                    + " leads through a link to a folder that contains it: choose a path that includes the"
                    + " link's target");
        }
        for (Map.Entry<String, Node> child : folder.children.entrySet()) {
            if (child.getValue() == Special.MISSING) {
                continue;
            }
            RelativePath below = below(path, child.getKey());
            Found found = child.getValue() instanceof Link link
                    ? follow(link, inImage, path)
                    : new Found(append(inImage, child.getKey()), child.getValue());
            if (found.node() != Special.MISSING) {
                visitor.visit(below, found.node());
            }
            if (found.node() instanceof Folder next) {
                walk(next, found.names(), below);
            }
        }
        open.remove(folder);
    }

    /** Links may repeat a folder many times, so the result has limits of its own. */
    private RelativePath below(RelativePath folder, String name) throws IOException {
        String text = folder + "/" + name;
        pathChars += text.length();
        if (++entries > ImageTree.ENTRIES_MAX || pathChars > ArchiveExtraction.PATH_CHARS_MAX) {
            throw new IOException("the folder exceeds the limit of " + ImageTree.ENTRIES_MAX + " entries, or of "
                    + (ArchiveExtraction.PATH_CHARS_MAX >> 20) + " MiB for their paths");
        }
        try {
            return RelativePath.parse(text);
        } catch (IllegalArgumentException e) {
            throw new IOException("the image has " + e.getMessage() + ": " + RelativePath.brief(text), e);
        }
    }

    /** Returns what takes the place of a link. */
    private Found follow(Link link, List<String> inImage, RelativePath folder) {
        if (isInside(inImage)
                && RelativePath.staysInside(link.target(), folder.names().size())) {
            return new Found(inImage, link);
        }
        Found omitted = new Found(inImage, Special.MISSING);
        Found target = tree.resolve(inImage, link.target()).orElse(null);
        if (target == null) {
            return omitted;
        }
        if (isInside(target.names())) {
            List<String> names =
                    target.names().subList(top.size(), target.names().size());
            return new Found(inImage, new Link(relative(folder.names(), names)));
        }
        return target.node() == Special.DEVICE_OR_PIPE ? omitted : target;
    }

    private boolean isInside(List<String> names) {
        return names.size() >= top.size() && names.subList(0, top.size()).equals(top);
    }

    private static String relative(List<String> from, List<String> to) {
        int common = 0;
        while (common < Math.min(from.size(), to.size()) && from.get(common).equals(to.get(common))) {
            common++;
        }
        List<String> names = new ArrayList<>(Collections.nCopies(from.size() - common, ".."));
        names.addAll(to.subList(common, to.size()));
        return names.isEmpty() ? "." : String.join("/", names);
    }

    private static List<String> append(List<String> names, String name) {
        return Stream.concat(names.stream(), Stream.of(name)).toList();
    }
}
