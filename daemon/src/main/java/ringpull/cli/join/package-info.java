/** Adds a node to a ring or removes it, by managing its configuration file, secret and service. */
@NullMarked
package ringpull.cli.join;

import org.jspecify.annotations.NullMarked;
