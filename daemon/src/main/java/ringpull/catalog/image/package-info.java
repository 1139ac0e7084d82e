/** What an image consists of, and bringing all of it to this node. */
@NullMarked
package ringpull.catalog.image;

import org.jspecify.annotations.NullMarked;
