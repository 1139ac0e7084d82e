/** Requests between members that support reading blobs: sessions, NVMe-oF leases, and rereads of single chunks. */
@NullMarked
package ringpull.cluster.peer;

import org.jspecify.annotations.NullMarked;
