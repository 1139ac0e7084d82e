/** Files that lie on this host, as blobs of the ring. */
@NullMarked
package ringpull.jobs.local;

import org.jspecify.annotations.NullMarked;
