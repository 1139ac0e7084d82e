/** What operators see of each blob: the journal behind {@code ringpull trace}, and the counts of bytes. */
@NullMarked
package ringpull.core.trace;

import org.jspecify.annotations.NullMarked;
