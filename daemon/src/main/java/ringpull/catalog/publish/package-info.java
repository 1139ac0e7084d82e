/** Folders that are published under a name, {@code ring://NAME}: their versions, and the deltas between them. */
@NullMarked
package ringpull.catalog.publish;

import org.jspecify.annotations.NullMarked;
