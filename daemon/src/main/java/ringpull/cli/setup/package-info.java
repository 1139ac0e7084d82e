/** The commands that configure or repair a client, such as containerd. */
@NullMarked
package ringpull.cli.setup;

import org.jspecify.annotations.NullMarked;
