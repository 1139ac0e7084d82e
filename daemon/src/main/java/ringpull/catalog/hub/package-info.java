/** Model hubs for the clients on this node: asked once for the whole ring. */
@NullMarked
package ringpull.catalog.hub;

import org.jspecify.annotations.NullMarked;
