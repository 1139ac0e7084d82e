/** The status page on the metrics port. It only reads, needs no login, and so shows nothing that is private. */
@NullMarked
package ringpull.api.page;

import org.jspecify.annotations.NullMarked;
