/** Shares the blobs in containerd's content store as blobs of this node. */
@NullMarked
package ringpull.content;

import org.jspecify.annotations.NullMarked;
