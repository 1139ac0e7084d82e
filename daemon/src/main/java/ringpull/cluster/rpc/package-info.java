/** Answers gRPC calls, of other members and of commands, and converts their failures to statuses. */
@NullMarked
package ringpull.cluster.rpc;

import org.jspecify.annotations.NullMarked;
