/** Folders that are published under a name, {@code ring://NAME}: publishing, resolving and withdrawing their versions, and the deltas between them. */
@NullMarked
package ringpull.catalog.publish;

import org.jspecify.annotations.NullMarked;
