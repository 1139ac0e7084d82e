package ringpull.fetch.download;

import ringpull.cluster.home.SmallBlobs;
import ringpull.fetch.swarm.SwarmClient;
import ringpull.fetch.swarm.SwarmPulls;

/**
 * The components needed to download blobs together with other members.
 *
 * @param pulls dispatches the swarm's effects to the running downloads
 * @param smallBlobs reads small blobs for other members when this node is their home
 */
public record SwarmServices(SwarmClient swarmClient, SwarmPulls pulls, SmallBlobs smallBlobs) {}
