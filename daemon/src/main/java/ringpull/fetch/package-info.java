/** Downloads blobs to this node from members and origins, and decides when their bytes may be sent to clients. */
@NullMarked
package ringpull.fetch;

import org.jspecify.annotations.NullMarked;
