/** The commands for stored content: add, ls, rm and verify. */
@NullMarked
package ringpull.cli.content;

import org.jspecify.annotations.NullMarked;
