/** Reads tar archives that are not trusted. */
@NullMarked
package ringpull.core.tar;

import org.jspecify.annotations.NullMarked;
