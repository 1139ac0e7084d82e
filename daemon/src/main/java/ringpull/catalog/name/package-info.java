/** Records the names of content as it arrives, and lists and removes this node's content by name. */
@NullMarked
package ringpull.catalog.name;

import org.jspecify.annotations.NullMarked;
