/** The commands that create and inspect certificates. */
@NullMarked
package ringpull.cli.pki;

import org.jspecify.annotations.NullMarked;
