/** Runs the pure ring state machine over gRPC. This is the only place where it meets threads, clocks and sockets. */
@NullMarked
package ringpull.cluster.ring.wire;

import org.jspecify.annotations.NullMarked;
