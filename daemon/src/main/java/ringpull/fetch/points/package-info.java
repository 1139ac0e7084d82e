/** Shares the restart points of gzip layers among the members. */
@NullMarked
package ringpull.fetch.points;

import org.jspecify.annotations.NullMarked;
