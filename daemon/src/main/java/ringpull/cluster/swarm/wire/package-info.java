/** Drives the swarm over gRPC. */
@NullMarked
package ringpull.cluster.swarm.wire;

import org.jspecify.annotations.NullMarked;
