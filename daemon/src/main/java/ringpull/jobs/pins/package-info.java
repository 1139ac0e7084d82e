/** Restores pinned content, and reports problems with pins. */
@NullMarked
package ringpull.jobs.pins;

import org.jspecify.annotations.NullMarked;
