package ringpull.core.squashfs;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import ringpull.core.layer.Declined;
import ringpull.core.tar.TarEntry;

/**
 * The tree of one layer, as enroot gets it: GNU tar extracts each layer into an empty folder as an ordinary user, and overlayfs merges
 * the folders. So owners and extended attributes are dropped, and an entry never sees a lower layer. An entry is declined if it makes
 * enroot fail, or if its result depends on details of tar. Used by one thread.
 */
public final class LayerTree {
    private static final String WHITEOUT = ".wh.";
    private static final String OPAQUE = ".wh..wh..opq";
    private static final int NAME_BYTES_MAX = 255;
    private static final int PATH_BYTES_MAX = 4095;
    private static final int SHOWN_CHARS_MAX = 200;

    /** The mode of a folder that has no entry. */
    private static final int FOLDER_MODE = 0755;

    /** enroot makes folders writable for their owner down to this depth. */
    private static final int WRITABLE_DEPTH_MAX = 14;

    final Node.Folder root = new Node.Folder();
    private final TreeBudget budget;

    /** The name of the entry that is being added, for messages. */
    private String current = "";

    public LayerTree(TreeBudget budget) {
        this.budget = budget;
        root.mode = FOLDER_MODE;
    }

    /** Whether enroot omits the entry, because it is below {@code dev}. */
    public static boolean isOmitted(TarEntry entry) {
        String name = entry.name().startsWith("./") ? entry.name().substring(2) : entry.name();
        return name.startsWith("dev/") && name.chars().skip("dev/".length()).anyMatch(letter -> letter != '/');
    }

    /** @param start the position of a file's data in the squashfs file */
    public void add(TarEntry entry, long start) throws Declined {
        current = entry.name();
        List<String> path = path(entry.name());
        int modified = (int) Math.clamp(entry.times().modified().getEpochSecond(), 0, 0xffffffffL);
        Node node = switch (entry.type()) {
            case FILE -> new Node.File(start, entry.sizeBytes());
            case FOLDER -> new Node.Folder();
            case SYMBOLIC_LINK -> link(entry.link());
            case PIPE -> new Node.Pipe();
            case HARD_LINK -> linked(entry.link());
            case CHARACTER_DEVICE, BLOCK_DEVICE -> throw unsupported("is a device outside /dev");
            case GLOBAL_HEADER -> throw unsupported("is a global pax header");
            case UNKNOWN -> throw unsupported("has an unknown type");
        };
        if (entry.type() != TarEntry.Type.HARD_LINK) {
            node.mode = node instanceof Node.Link ? 0777 : readable(entry.mode(), node, path.size());
            node.modified = modified;
        }
        add(path, node, modified);
    }

    public void addFile(String name, int mode, long start, long sizeBytes, int modified) throws Declined {
        current = name;
        Node file = new Node.File(start, sizeBytes);
        file.mode = mode;
        file.modified = modified;
        add(path(name), file, modified);
    }

    /** Adds a folder and its parents, unless they exist. */
    public void addFolder(String name, int modified) throws Declined {
        current = name;
        folder(path(name), modified).modified = modified;
    }

    private static int readable(int mode, Node node, int depth) {
        boolean isFolder = node instanceof Node.Folder;
        return mode
                | 0400
                | (isFolder || (mode & 0111) != 0 ? 0100 : 0)
                | (isFolder && depth <= WRITABLE_DEPTH_MAX ? 0200 : 0);
    }

    private void add(List<String> path, Node node, int modified) throws Declined {
        if (path.isEmpty()) {
            check(node instanceof Node.Folder, "replaces the root");
            return;
        }
        Node.Folder parent = folder(path.subList(0, path.size() - 1), modified);
        String name = path.getLast();
        if (name.equals(OPAQUE)) {
            parent.isOpaque = true;
        } else if (name.startsWith(WHITEOUT)) {
            String hidden = name.substring(WHITEOUT.length());
            check(!hidden.startsWith(WHITEOUT) && !List.of("", ".", "..").contains(hidden), "is an invalid whiteout");
            put(parent, bytes(hidden), new Node.Whiteout());
        } else {
            put(parent, bytes(name), node);
        }
    }

    private void put(Node.Folder parent, byte[] name, Node node) throws Declined {
        Node old = parent.children.get(name);
        if (old != null) {
            checkNoWhiteoutClash(old, node instanceof Node.Whiteout);
        }
        if (old instanceof Node.Folder folder) {
            if (node instanceof Node.Folder) {
                folder.mode = node.mode;
                folder.modified = node.modified;
                return;
            }
            check(
                    folder.children.isEmpty() && !folder.isOpaque,
                    "replaces a folder of its own layer that is not empty");
        }
        budget.add(name, node);
        parent.children.put(name, node);
    }

    private void checkNoWhiteoutClash(Node old, boolean isWhiteout) throws Declined {
        check((old instanceof Node.Whiteout) == isWhiteout, "uses a name that its layer both adds and removes");
    }

    private Node.Folder folder(List<String> path, int modified) throws Declined {
        Node.Folder folder = root;
        for (String text : path) {
            check(!text.startsWith(WHITEOUT), "is below a whiteout");
            byte[] name = bytes(text);
            Node child = folder.children.get(name);
            if (child == null) {
                child = new Node.Folder();
                child.mode = FOLDER_MODE;
                child.modified = modified;
                put(folder, name, child);
            }
            checkNoWhiteoutClash(child, false);
            if (!(child instanceof Node.Folder next)) {
                throw unsupported("is below a link or a file of its own layer");
            }
            folder = next;
        }
        return folder;
    }

    private Node link(String text) throws Declined {
        byte[] target = bytes(text);
        check(target.length > 0 && target.length <= PATH_BYTES_MAX, "is a link whose target is empty or too long");
        return new Node.Link(target);
    }

    private Node linked(String target) throws Declined {
        @Nullable Node node = root;
        for (String name : path(target)) {
            node = node instanceof Node.Folder folder ? folder.children.get(bytes(name)) : null;
        }
        if (node == null || node instanceof Node.Folder || node instanceof Node.Whiteout) {
            throw unsupported("is a hard link to a file that is not in its own layer");
        }
        return node;
    }

    private List<String> path(String text) throws Declined {
        check(bytes(text).length <= PATH_BYTES_MAX, "has too long a path");
        List<String> names = new ArrayList<>();
        for (String name : text.split("/", -1)) {
            check(!name.equals(".."), "has .. in a path");
            check(name.indexOf(0) < 0 && bytes(name).length <= NAME_BYTES_MAX, "has an invalid or too long name");
            if (!name.isEmpty() && !name.equals(".")) {
                names.add(name);
            }
        }
        return names;
    }

    /** Returns the bytes that the archive has for a text of a {@link TarEntry}. */
    private static byte[] bytes(String text) {
        byte[] plain = text.getBytes(UTF_8);
        if (plain.length == text.length() && new String(plain, UTF_8).equals(text)) {
            return plain;
        }
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        text.codePoints().forEach(point -> {
            if (Character.getType(point) == Character.SURROGATE) {
                bytes.write(point & 0xff);
            } else {
                bytes.writeBytes(Character.toString(point).getBytes(UTF_8));
            }
        });
        return bytes.toByteArray();
    }

    private void check(boolean isSupported, String otherwise) throws Declined {
        if (!isSupported) {
            throw unsupported(otherwise);
        }
    }

    private Declined unsupported(String problem) {
        String name = current.length() > SHOWN_CHARS_MAX ? current.substring(0, SHOWN_CHARS_MAX) + "…" : current;
        return new Declined(Declined.Kind.UNSUPPORTED, "the entry " + name + " " + problem);
    }

    /** Merges layers, the lowest first, and uses them up. As in overlayfs, a layer's root is never opaque. */
    static Node.Folder merge(List<LayerTree> layers) {
        Node.Folder merged = new Node.Folder();
        layers.forEach(layer -> merge(merged, layer.root));
        return merged;
    }

    private static void merge(Node.Folder lower, Node.Folder upper) {
        lower.mode = upper.mode;
        lower.modified = upper.modified;
        for (Map.Entry<byte[], Node> child = upper.children.pollFirstEntry();
                child != null;
                child = upper.children.pollFirstEntry()) {
            byte[] name = child.getKey();
            switch (child.getValue()) {
                case Node.Whiteout _ -> lower.children.remove(name);
                case Node.Folder folder -> {
                    Node.Folder into = !folder.isOpaque && lower.children.get(name) instanceof Node.Folder old
                            ? old
                            : new Node.Folder();
                    lower.children.put(name, into);
                    merge(into, folder);
                }
                case Node other -> lower.children.put(name, other);
            }
        }
    }
}
