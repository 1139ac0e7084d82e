/** Serves blobs and ranges past the store, for example because it is full or fails. */
@NullMarked
package ringpull.fetch.unstored;

import org.jspecify.annotations.NullMarked;
