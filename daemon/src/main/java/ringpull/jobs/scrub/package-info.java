/** Verifies stored blobs: before they are read, on request, and continuously at a low rate. */
@NullMarked
package ringpull.jobs.scrub;

import org.jspecify.annotations.NullMarked;
