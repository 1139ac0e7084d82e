/** Escapes and redacts untrusted text before it reaches a log, a terminal or a client, and words shared messages. */
@NullMarked
package ringpull.core.text;

import org.jspecify.annotations.NullMarked;
