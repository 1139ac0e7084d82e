package ringpull.core.squashfs;

import static ringpull.core.squashfs.MetadataTable.buffer;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;

/**
 * Writes all of a squashfs 4.0 file except its data. Nothing is compressed, and root owns everything. The data of each file is one
 * range, which may start at any byte.
 */
public final class Tables {
    /** The data starts after the superblock. */
    public static final int SUPERBLOCK_BYTES = 96;

    private static final int MAGIC = 0x73717368;
    private static final int BLOCK_LOG = 17;
    private static final int BLOCK_BYTES = 1 << BLOCK_LOG;
    private static final int UNCOMPRESSED_BLOCK = 1 << 24;

    /** A compressor must be named although none is used. Every reader has this one. */
    private static final short GZIP = 1;

    /** Inodes, data, fragments and ids are not compressed, and there are no fragments and no extended attributes. */
    private static final short FLAGS = 0x1 | 0x2 | 0x8 | 0x800 | 0x10 | 0x200;

    /** A loop device ignores an incomplete last block. */
    private static final int PADDING_BYTES = 4096;

    private static final int NONE = -1;

    // The types of inodes. Directory entries have only the basic ones.
    private static final short FOLDER = 1;
    private static final short FILE = 2;
    private static final short LINK = 3;
    private static final short PIPE = 6;
    private static final short EXTENDED_FOLDER = 8;
    private static final short EXTENDED_FILE = 9;

    /** The number of directory entries that may share a header. */
    private static final int RUN_MAX = 256;

    private final Output out;
    private final MetadataTable inodes;
    private final List<ByteBuffer> directoryBlocks = new ArrayList<>();
    private final MetadataTable directories = new MetadataTable(directoryBlocks::add);
    private final List<Node.File> files = new ArrayList<>();
    private int numbered;

    /** The file, which already has all data. */
    public interface Output {
        long sizeBytes();

        void append(ByteBuffer bytes) throws IOException;

        void write(ByteBuffer bytes, long offset) throws IOException;
    }

    private Tables(Output out) {
        this.out = out;
        inodes = new MetadataTable(out::append);
    }

    /**
     * Merges the layers, which cannot be used afterwards, and completes the file. Returns the number of inodes.
     *
     * @param layers the lowest first
     */
    public static int write(List<LayerTree> layers, Output out) throws IOException {
        return new Tables(out).write(LayerTree.merge(layers));
    }

    private int write(Node.Folder root) throws IOException {
        int count = 1 + countLinks(root);
        long inodeStart = out.sizeBytes();
        addFolder(root, count + 1);
        eraseUnusedData(inodeStart);
        inodes.finish();
        directories.finish();
        long directoryStart = out.sizeBytes();
        for (ByteBuffer block : directoryBlocks) {
            out.append(block);
        }
        long idStart = out.sizeBytes();
        MetadataTable ids = new MetadataTable(out::append);
        ids.add(buffer(Integer.BYTES).putInt(0));
        ids.finish();
        long idIndexStart = out.sizeBytes();
        out.append(buffer(Long.BYTES).putLong(idStart).flip());
        long usedBytes = out.sizeBytes();
        out.append(buffer(Math.floorMod(-usedBytes, PADDING_BYTES)));

        ByteBuffer superblock =
                buffer(SUPERBLOCK_BYTES).putInt(MAGIC).putInt(count).putInt(root.modified);
        superblock.putInt(BLOCK_BYTES).putInt(0); // no fragments
        superblock.putShort(GZIP).putShort((short) BLOCK_LOG).putShort(FLAGS);
        superblock.putShort((short) 1); // one id
        superblock.putShort((short) 4).putShort((short) 0); // the version
        superblock.putLong(root.reference).putLong(usedBytes).putLong(idIndexStart);
        superblock.putLong(NONE); // no extended attributes
        superblock.putLong(inodeStart).putLong(directoryStart);
        superblock.putLong(idStart).putLong(NONE); // an empty fragment table, and no export table
        out.write(superblock.flip(), 0);
        return count;
    }

    /** Overwrites the data of files that were deleted or replaced, which may be a build's secrets. Not every file system has holes. */
    private void eraseUnusedData(long dataEnd) throws IOException {
        ByteBuffer zeros = ByteBuffer.allocateDirect(BLOCK_BYTES);
        files.sort(Comparator.comparingLong(file -> file.start));
        long usedEnd = SUPERBLOCK_BYTES;
        for (Node.File file : files) {
            erase(usedEnd, file.start, zeros);
            usedEnd = Math.max(usedEnd, file.start + file.sizeBytes);
        }
        erase(usedEnd, dataEnd, zeros);
    }

    private void erase(long from, long to, ByteBuffer zeros) throws IOException {
        for (long offset = from; offset < to; offset += BLOCK_BYTES) {
            out.write(zeros.clear().limit((int) Math.min(BLOCK_BYTES, to - offset)), offset);
        }
    }

    /** Returns the number of inodes below the folder that had no name before. */
    private static int countLinks(Node.Folder folder) {
        int count = 0;
        for (Node child : folder.children.values()) {
            count += child.links++ == 0 ? 1 : 0;
            count += child instanceof Node.Folder below ? countLinks(below) : 0;
        }
        return count;
    }

    /** Children come first, because a directory entry has the position of its inode. */
    private void addFolder(Node.Folder folder, int parent) throws IOException {
        folder.number = ++numbered;
        int folders = 0;
        for (Node child : folder.children.values()) {
            if (child instanceof Node.Folder below) {
                addFolder(below, folder.number);
                folders++;
            } else if (child.number == 0) {
                addLeaf(child);
            }
        }
        int blockStart = directories.blockStart();
        short offset = directories.offset();
        long start = directories.sizeBytes();
        List<ByteBuffer> index = addListing(folder);
        ByteBuffer inode = begin(folder, EXTENDED_FOLDER, 24).putInt(2 + folders);
        inode.putInt((int) (directories.sizeBytes() - start) + 3); // readers count 3 bytes for . and ..
        inodes.add(inode.putInt(blockStart)
                .putInt(parent)
                .putShort((short) index.size())
                .putShort(offset)
                .putInt(NONE));
        for (ByteBuffer entry : index) {
            inodes.add(entry);
        }
    }

    private void addLeaf(Node node) throws IOException {
        node.number = ++numbered;
        if (node instanceof Node.File file) {
            files.add(file);
            ByteBuffer inode =
                    begin(file, EXTENDED_FILE, 40).putLong(file.start).putLong(file.sizeBytes);
            inode.putLong(0).putInt(file.links); // no holes
            inodes.add(inode.putInt(NONE).putInt(0).putInt(NONE)); // no fragment and no extended attributes
            ByteBuffer block = buffer(Integer.BYTES);
            for (long left = file.sizeBytes; left > 0; left -= BLOCK_BYTES) {
                inodes.add(block.clear().putInt(UNCOMPRESSED_BLOCK | (int) Math.min(left, BLOCK_BYTES)));
            }
        } else if (node instanceof Node.Link link) {
            inodes.add(begin(link, LINK, 8 + link.target.length)
                    .putInt(link.links)
                    .putInt(link.target.length)
                    .put(link.target));
        } else {
            inodes.add(begin(node, PIPE, 4).putInt(node.links));
        }
    }

    /** Notes the position of an inode, and returns a buffer with the fields that all types have. */
    private ByteBuffer begin(Node node, short type, int ownBytes) {
        node.reference = ((long) inodes.blockStart() << Short.SIZE) | inodes.offset();
        ByteBuffer inode = buffer(16 + ownBytes).putShort(type).putShort((short) node.mode);
        return inode.putInt(0).putInt(node.modified).putInt(node.number); // 0 selects the only id as user and group
    }

    /** Returns the folder's index, with which a lookup skips to the right block of a long listing. */
    private List<ByteBuffer> addListing(Node.Folder folder) throws IOException {
        List<ByteBuffer> index = new ArrayList<>();
        long start = directories.sizeBytes();
        int indexedBlock = directories.blockStart();
        List<Map.Entry<byte[], Node>> children = new ArrayList<>(folder.children.entrySet());
        int from = 0;
        while (from < children.size()) {
            if (directories.blockStart() != indexedBlock) {
                indexedBlock = directories.blockStart();
                byte[] name = children.get(from).getKey();
                ByteBuffer entry = buffer(12 + name.length).putInt((int) (directories.sizeBytes() - start));
                index.add(entry.putInt(indexedBlock).putInt(name.length - 1).put(name));
            }
            int to = from + 1;
            while (to < Math.min(children.size(), from + RUN_MAX)
                    && sharesHeader(
                            children.get(from).getValue(), children.get(to).getValue())) {
                to++;
            }
            addRun(children.subList(from, to));
            from = to;
        }
        return index;
    }

    private static boolean sharesHeader(Node first, Node other) {
        return first.reference >> Short.SIZE == other.reference >> Short.SIZE
                && Math.abs(other.number - first.number) <= Short.MAX_VALUE;
    }

    private void addRun(List<Map.Entry<byte[], Node>> run) throws IOException {
        Node first = run.getFirst().getValue();
        directories.add(buffer(12)
                .putInt(run.size() - 1)
                .putInt((int) (first.reference >> Short.SIZE))
                .putInt(first.number));
        for (Map.Entry<byte[], Node> child : run) {
            byte[] name = child.getKey();
            Node node = child.getValue();
            ByteBuffer entry = buffer(8 + name.length)
                    .putShort((short) node.reference)
                    .putShort((short) (node.number - first.number));
            directories.add(entry.putShort(type(node))
                    .putShort((short) (name.length - 1))
                    .put(name));
        }
    }

    private static short type(Node node) {
        return switch (node) {
            case Node.Folder _ -> FOLDER;
            case Node.File _ -> FILE;
            case Node.Link _ -> LINK;
            case Node.Pipe _ -> PIPE;
            case Node.Whiteout _ -> throw new IllegalStateException("a merged tree has no whiteouts");
        };
    }
}
