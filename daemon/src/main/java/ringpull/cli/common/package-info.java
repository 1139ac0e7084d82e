/** The base classes, options and output formats that several families of commands share. */
@NullMarked
package ringpull.cli.common;

import org.jspecify.annotations.NullMarked;
