/**
 * Downloads a blob together with other members: performs the reads that the swarm assigns to this node, and signs the
 * checksums of the chunks that it reads from the origin.
 */
@NullMarked
package ringpull.fetch.swarm;

import org.jspecify.annotations.NullMarked;
