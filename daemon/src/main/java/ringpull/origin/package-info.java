/** The interface to origins, from which a blob is downloaded when no member has it. */
@NullMarked
package ringpull.origin;

import org.jspecify.annotations.NullMarked;
