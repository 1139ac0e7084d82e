/**
 * Downloads for members without a route out. A gateway is a member that reaches an origin, and runs another member's
 * {@link ringpull.origin.Origin} calls for it. To the swarm, that member then reads from the origin like any other.
 */
@NullMarked
package ringpull.cluster.gateway;

import org.jspecify.annotations.NullMarked;
