/** Verifies stored blobs: before they are read, on request, and continuously at a low rate. */
@NullMarked
package ringpull.scrub;

import org.jspecify.annotations.NullMarked;
