/** Per-blob diagnostics: the journal for {@code ringpull trace}, and byte counts. */
@NullMarked
package ringpull.core.trace;

import org.jspecify.annotations.NullMarked;
