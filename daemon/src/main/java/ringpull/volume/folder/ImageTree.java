package ringpull.volume.folder;

import com.google.common.base.Splitter;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import ringpull.core.tar.TarEntry;
import ringpull.volume.list.RelativePath;

/**
 * The names in an image, in memory. It follows containerd's overlayfs snapshotter: each layer is unpacked by itself, so its paths and hard
 * links never lead through a lower layer, and the layers are then stacked. They are added from the top down. Used by one thread.
 */
final class ImageTree {
    /** With these limits, unpacking needs about half of a command's heap. */
    static final int ENTRIES_MAX = 300_000;

    static final long NAME_CHARS_MAX = 16L << 20;

    /** Linux's limit for a path, and for the target of a link. */
    private static final int PATH_CHARS_MAX = 4_096;

    /** The limit of names in one path, including those of its links. It ends loops. */
    private static final int STEPS_MAX = 500;

    private static final String WHITEOUT = ".wh.";
    private static final String OPAQUE = ".wh..wh..opq";
    private static final Splitter NAMES = Splitter.on('/').omitEmptyStrings();

    private final Folder root = new Folder();
    private Folder layer = new Folder();
    private int entries;
    private long nameChars;

    sealed interface Node {}

    static final class Folder implements Node {
        final Map<String, Node> children = new TreeMap<>();

        /** Whether it hides the folders of this name in lower layers. */
        private boolean isOpaque;
    }

    /** All hard links to a file are the same object. */
    static final class File implements Node {
        final int layer;
        final long offset;
        int mode;

        private File(int layer, TarEntry entry) {
            this.layer = layer;
            this.offset = entry.offset();
            this.mode = entry.mode();
        }
    }

    record Link(String target) implements Node {}

    enum Special implements Node {
        DEVICE_OR_PIPE,
        /** Also a whiteout. */
        MISSING
    }

    /** @param names a path without links */
    record Found(List<String> names, Node node) {}

    /**
     * Adds an entry to the current layer, and returns its place there.
     *
     * @param index of the current layer; 0 for the lowest
     * @throws IOException if containerd would refuse the entry, or a limit is exceeded
     */
    Found add(TarEntry entry, int index) throws IOException {
        if (entry.name().length() > PATH_CHARS_MAX || entry.link().length() > PATH_CHARS_MAX) {
            throw new IOException("a path has more than " + PATH_CHARS_MAX + " characters");
        }
        count(entry.link());
        List<String> typed = clean(entry.name());
        if (typed.isEmpty() || entry.type() == TarEntry.Type.GLOBAL_HEADER) {
            return new Found(List.of(), Special.MISSING);
        }
        String name = typed.getLast();
        List<String> names = new ArrayList<>(resolve(layer, typed.subList(0, typed.size() - 1))
                .orElseThrow(() -> refusal(entry, "has too many levels of folders or links"))
                .names());
        Folder parent = makeFolders(names, entry);
        names.add(name);
        nameChars += name.length();
        if (name.startsWith(WHITEOUT)) {
            whiteout(parent, name, entry, index);
            return new Found(names, Special.MISSING);
        }
        if (entry.type() == TarEntry.Type.FOLDER && parent.children.get(name) instanceof Folder existing) {
            return new Found(names, existing);
        }
        parent.children.remove(name);
        Node node = node(entry, index);
        parent.children.put(name, node);
        return new Found(names, node);
    }

    private void count(String text) throws IOException {
        nameChars += text.length();
        if (++entries > ENTRIES_MAX || nameChars > NAME_CHARS_MAX) {
            throw new IOException("the image exceeds the limit of " + ENTRIES_MAX + " entries, or of "
                    + (NAME_CHARS_MAX >> 20) + " MiB for their names");
        }
    }

    private Folder makeFolders(List<String> names, TarEntry entry) throws IOException {
        Folder folder = layer;
        for (String name : names) {
            if (!folder.children.containsKey(name)) {
                count(name);
            }
            if (!(folder.children.computeIfAbsent(name, _ -> new Folder()) instanceof Folder next)) {
                throw refusal(entry, "is below an entry that is not a folder");
            }
            folder = next;
        }
        return folder;
    }

    private static void whiteout(Folder parent, String name, TarEntry entry, int index) throws IOException {
        String hidden = name.substring(WHITEOUT.length());
        if (name.equals(OPAQUE)) {
            parent.isOpaque = true;
        } else if (List.of("", ".", "..").contains(hidden)) {
            throw refusal(entry, "is a whiteout without a name");
        } else if (index == 0) { // the lowest layer is a plain folder
            parent.children.remove(hidden);
        } else if (parent.children.putIfAbsent(hidden, Special.MISSING) != null) {
            throw refusal(entry, "is a whiteout of an entry in its own layer");
        }
    }

    private Node node(TarEntry entry, int index) throws IOException {
        return switch (entry.type()) {
            case FOLDER -> new Folder();
            case FILE -> new File(index, entry);
            case SYMBOLIC_LINK -> {
                if (entry.link().isEmpty()) {
                    throw refusal(entry, "is a link without a target");
                }
                yield new Link(entry.link());
            }
            case HARD_LINK -> hardLink(entry);
            // To overlayfs, the device 0:0 is a whiteout.
            case CHARACTER_DEVICE ->
                entry.deviceMajor() == 0 && entry.deviceMinor() == 0 ? Special.MISSING : Special.DEVICE_OR_PIPE;
            case BLOCK_DEVICE, PIPE -> Special.DEVICE_OR_PIPE;
            case GLOBAL_HEADER, UNKNOWN -> throw refusal(entry, "has an unknown type");
        };
    }

    private Node hardLink(TarEntry entry) throws IOException {
        List<String> names = clean(entry.link());
        Node target = names.isEmpty()
                ? Special.MISSING
                : resolve(layer, names.subList(0, names.size() - 1))
                        .map(parent -> child(parent.node(), names.getLast()))
                        .orElse(Special.MISSING);
        if (target == Special.MISSING || target instanceof Folder) {
            throw refusal(entry, "is a hard link to a file that its layer does not have");
        }
        if (target instanceof File file) {
            file.mode = entry.mode();
        }
        return target;
    }

    private static IOException refusal(TarEntry entry, String why) {
        return new IOException(RelativePath.brief(entry.name()) + " " + why);
    }

    /** Whether the finished layers hide this path of the current one. */
    boolean hides(List<String> names) {
        Node node = root;
        for (String name : names) {
            if (!(node instanceof Folder folder) || folder.isOpaque) {
                return true;
            }
            node = folder.children.get(name);
            if (node == null) {
                return false;
            }
        }
        return true;
    }

    /** Puts the current layer below the finished ones, and begins the next. */
    void finishLayer() {
        layer.isOpaque = false; // overlayfs ignores this mark on the root
        stack(root, layer);
        layer = new Folder();
    }

    private static void stack(Folder upper, Folder lower) {
        lower.children.forEach((name, below) -> {
            if (upper.children.putIfAbsent(name, below) instanceof Folder above && !above.isOpaque) {
                if (below instanceof Folder folder) {
                    stack(above, folder);
                } else {
                    above.isOpaque = true;
                }
            }
        });
        upper.isOpaque = lower.isOpaque;
    }

    /** Follows a path as a process in a container would. Its node is not a link. Empty if the links form a loop. */
    Optional<Found> resolve(List<String> folder, String path) {
        List<String> names = new ArrayList<>(path.startsWith("/") ? List.of() : folder);
        NAMES.split(path).forEach(names::add);
        return resolve(root, names);
    }

    private static Optional<Found> resolve(Folder top, List<String> path) {
        Deque<String> rest = new ArrayDeque<>(path);
        List<String> names = new ArrayList<>();
        List<Node> nodes = new ArrayList<>(List.of(top));
        int steps = path.size();
        while (!rest.isEmpty() && steps <= STEPS_MAX) {
            String name = rest.pop();
            Node next = child(nodes.getLast(), name);
            if (name.equals("..")) {
                if (!names.isEmpty()) {
                    names.removeLast();
                    nodes.removeLast();
                }
            } else if (next instanceof Link(String target)) {
                List<String> more = NAMES.splitToList(target);
                steps += 1 + more.size();
                more.reversed().forEach(rest::push);
                if (target.startsWith("/")) {
                    names.clear();
                    nodes.subList(1, nodes.size()).clear();
                }
            } else if (!name.equals(".")) {
                names.add(name);
                nodes.add(next);
            }
        }
        return rest.isEmpty() ? Optional.of(new Found(names, nodes.getLast())) : Optional.empty();
    }

    private static Node child(Node parent, String name) {
        return parent instanceof Folder folder ? folder.children.getOrDefault(name, Special.MISSING) : Special.MISSING;
    }

    /** Removes {@code .} and {@code ..} without regard to links. The parent of the root is the root. */
    static List<String> clean(String path) {
        List<String> names = new ArrayList<>();
        for (String name : NAMES.split(path)) {
            if (name.equals("..") && !names.isEmpty()) {
                names.removeLast();
            } else if (!name.equals("..") && !name.equals(".")) {
                names.add(name);
            }
        }
        return names;
    }
}
