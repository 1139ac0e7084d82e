/**
 * A pure state machine that coordinates the members that download the same blob (the <em>pullers</em>). The blob's home
 * leases runs of chunks to them to read from the origin or from holders. Each puller exchanges chunks with a subset of the
 * others, its <em>neighbours</em>, which form its <em>mesh</em>.
 */
@NullMarked
package ringpull.cluster.swarm;

import org.jspecify.annotations.NullMarked;
