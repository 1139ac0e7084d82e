/** Downloads one blob into the store, and decides when its bytes may be sent to clients. */
@NullMarked
package ringpull.fetch.download;

import org.jspecify.annotations.NullMarked;
