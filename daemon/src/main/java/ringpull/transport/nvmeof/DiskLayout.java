package ringpull.transport.nvmeof;

/** The layout of a blob on an exported disk. */
final class DiskLayout {
    /** The block size of a namespace, and the alignment of direct reads. A partial last block would be cut off. */
    static final int BLOCK_BYTES = 4096;

    /**
     * The size of the zero padding before and after the blob. Hosts scan the start and the end of a disk for partition
     * tables and for LVM, md and file system signatures. With the padding, a blob that contains one triggers nothing on
     * the reader's host.
     */
    static final int LEAD_BYTES = 1 << 20;

    private DiskLayout() {}

    static long diskBytes(long blobBytes) {
        return 2L * LEAD_BYTES + Math.ceilDiv(blobBytes, (long) BLOCK_BYTES) * BLOCK_BYTES;
    }
}
