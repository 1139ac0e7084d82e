/** Transfers chunks with HTTP/1.1 range requests on persistent TCP connections, with or without TLS. Uses Netty. */
@NullMarked
package ringpull.transport.tcp;

import org.jspecify.annotations.NullMarked;
