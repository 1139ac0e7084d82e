/** Applies the signature policies: finds the signatures of images and models through the ring, and verifies them on this node. */
@NullMarked
package ringpull.catalog.signature;

import org.jspecify.annotations.NullMarked;
