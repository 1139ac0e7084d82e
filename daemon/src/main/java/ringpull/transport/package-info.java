/**
 * Interfaces for reading chunks from other members, and for serving this node's chunks to them. The member that serves
 * a blob is called the holder, and the member that reads it the reader.
 */
@NullMarked
package ringpull.transport;

import org.jspecify.annotations.NullMarked;
