/** The blob store of this node: complete blobs by digest, and partial ones during their download. */
@NullMarked
package ringpull.store;

import org.jspecify.annotations.NullMarked;
