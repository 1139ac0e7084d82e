/** Shares the blobs in containerd's content store as blobs of this node. */
@NullMarked
package ringpull.jobs.content;

import org.jspecify.annotations.NullMarked;
