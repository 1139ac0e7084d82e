/** Model hub metadata for the clients on this node, requested once for the whole ring. */
@NullMarked
package ringpull.catalog.hub;

import org.jspecify.annotations.NullMarked;
