/**
 * Membership and inventories, as a pure state machine with no thread, clock, socket or random source of its own.
 *
 * <p>A member is <em>live</em> ("counts" in the code) while it is alive or suspect. Updates spread in two ways: as
 * gossip ("news") piggybacked on other messages, and by anti-entropy ("repair"), in which two nodes compare hash trees.
 */
@NullMarked
package ringpull.cluster.ring;

import org.jspecify.annotations.NullMarked;
