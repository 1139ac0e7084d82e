/** Escapes and redacts untrusted text before it reaches a log, a terminal or a client. */
@NullMarked
package ringpull.core.text;

import org.jspecify.annotations.NullMarked;
