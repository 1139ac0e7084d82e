/** What a tag means: asked at its registry once for all members, and remembered for when that cannot be reached. */
@NullMarked
package ringpull.catalog.tag;

import org.jspecify.annotations.NullMarked;
