/** What commands, volumes and prefetching need from an object store, whichever provider it has. */
@NullMarked
package ringpull.origin.bucket;

import org.jspecify.annotations.NullMarked;
