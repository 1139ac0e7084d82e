/** Reads parts of blobs that are not stored on this node, for clients that do not need the whole blob. */
@NullMarked
package ringpull.fetch.range;

import org.jspecify.annotations.NullMarked;
