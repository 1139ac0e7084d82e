/** The entry point ({@code Main}) and the wiring of the daemon's components ({@code Daemon}). */
@NullMarked
package ringpull;

import org.jspecify.annotations.NullMarked;
