/** The commands that download and keep content: pull, pin, unpin, mount and unmount. */
@NullMarked
package ringpull.cli.pull;

import org.jspecify.annotations.NullMarked;
