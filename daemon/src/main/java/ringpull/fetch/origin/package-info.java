/** Reads a range of a blob from its origin, across as many responses as that takes. */
@NullMarked
package ringpull.fetch.origin;

import org.jspecify.annotations.NullMarked;
