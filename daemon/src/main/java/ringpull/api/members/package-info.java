/** Selects the members that a command is for, and calls them. */
@NullMarked
package ringpull.api.members;

import org.jspecify.annotations.NullMarked;
