/** Verifies a blob during its download, either against a holder's ladder or sequentially. */
@NullMarked
package ringpull.fetch.verify;

import org.jspecify.annotations.NullMarked;
