/**
 * Reads blobs from another member's kernel as NVMe-oF disks. A holder exports copies of blobs, never the stored files.
 * Each reader has its own target on the holder, and reads from it with direct I/O.
 */
@NullMarked
package ringpull.transport.nvmeof;

import org.jspecify.annotations.NullMarked;
