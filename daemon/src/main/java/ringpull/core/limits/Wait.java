package ringpull.core.limits;

import static java.time.Duration.ofMillis;
import static java.time.Duration.ofMinutes;
import static java.time.Duration.ofSeconds;

import java.time.Duration;
import java.util.EnumSet;
import java.util.Set;

/**
 * The daemon's waits whose expiry changes a source, blames a peer or fails a request, with their standard lengths. Code
 * reads them from its {@link Timeouts}. {@code TimeoutsTest} has the order that they must keep.
 *
 * <p>Polls, cache lifetimes and configuration keys do not belong here. Nor do the limits with which a port
 * drops idle or stalled clients, or waits for commands and helpers on this host.
 */
public enum Wait {
    // Membership

    /** The time between a member's regular probes. */
    PROBE_INTERVAL(ofSeconds(1)),
    /** A whole probe, direct and indirect. */
    PROBE(ofSeconds(2)),
    /** The direct probe, before other members are asked to probe too. */
    PROBE_DIRECT(ofMillis(500)),
    /** A probe on behalf of another member. */
    PROBE_FOR_OTHER(ofSeconds(1)),
    /** The least time from suspicion to death in a small ring. */
    SUSPICION_MIN(ofSeconds(4)),
    /** The least time between two pushes of gossip. */
    PUSH_INTERVAL(ofMillis(250)),
    /** The time between anti-entropy rounds after joining. */
    SYNC_INTERVAL(ofSeconds(1)),
    /** One response in such a round. */
    SYNC(ofSeconds(5)),
    /** A member's answer to a search for holders. It gets twice as long if it answers for its group. */
    HOLDER_ANSWER(ofSeconds(3)),
    /** A search for holders, before the origin is used. */
    HOLDER_SEARCH(ofSeconds(1)),
    /** The same, for a blob without an origin. */
    HOLDER_SEARCH_WITHOUT_ORIGIN(ofSeconds(15)),
    /** The announcement of a blob that a command names by its digest, and that another node may just have added. */
    NEW_HOLDER(ofSeconds(3)),
    /** One address of a seed, before the next is tried too. */
    SEED_ADDRESS(ofSeconds(1)),
    /** A seed that is a load balancer. */
    SEED_BALANCER(ofSeconds(3)),
    /** The least time after startup before a member can be a home. */
    ELIGIBLE_AFTER(ofSeconds(5)),
    /** Connecting to a member that has asked for a check of its ports. */
    DIAL_BACK(ofSeconds(3)),
    /** The result of such a check. */
    DIAL_BACK_RESULT(ofSeconds(10)),
    /** The same for a command, which also waits for a member to ask. */
    PORT_CHECK(ofSeconds(15)),

    // Any source

    /** A source that sends nothing for this long is silent, and the next one is asked too. */
    SILENCE(ofSeconds(2)),
    /** The response to a ping, which distinguishes a busy member from a frozen one. */
    PING(ofSeconds(5)),
    /** Progress of a download that a command waits for. */
    FETCH_STALL(ofMinutes(16)),

    // Holders

    /** Connecting to a data port, and again the TLS handshake or the greeting. */
    PEER_CONNECT(ofSeconds(2)),
    /** Progress of a read from a data port. */
    PEER_STALL(ofSeconds(3)),
    /** A reader's TLS handshake or greeting on this node's data port. */
    READER_HANDSHAKE(ofSeconds(5)),
    /** Progress of a response from this node's data port. */
    READER_STALL(ofSeconds(30)),
    /** A session for a member's plain-text data port. */
    SESSION(ofSeconds(2)),
    /** A ladder. It exists to save time, and a slower one would not. */
    LADDER(ofSeconds(2)),
    /** The most by which waiting for another puller's rungs may delay the verification of a blob. */
    HINTS(ofMillis(250)),
    /** A chunk that is read again over TLS, to distinguish a bad path from a bad holder. */
    REREAD(ofSeconds(5)),
    /** The turn of such a read at the holder. */
    REREAD_TURN(ofSeconds(2)),
    /** A batch of small blobs, before each is downloaded by itself. */
    BATCH(ofSeconds(4)),
    /** A read that arrives before this node knows which blobs it withholds. */
    HOLDER_STARTUP(ofSeconds(5)),
    /** Each of two answers to a probe of a data port. Together they allow for three retransmissions. */
    PATH_ANSWER(ofMillis(800)),
    /** The answer to a small probe. A slower member is overloaded, which explains its silence too. */
    PATH_PROMPT(ofMillis(500)),
    /** A call about an NVMe-oF export. */
    DISK_LEASE(ofSeconds(4)),
    /** The copy of a blob for an export. A slower copy continues, but the reader tries another source. */
    DISK_COPY(ofMillis(1_500)),
    /** Exporting a blob and opening its disk on this node. */
    DISK_OPEN(ofSeconds(6)),
    /** Reading one piece from that disk. */
    DISK_STALL(ofSeconds(4)),

    // Homes

    /** A call to the home of a tag or a blob. */
    HOME_CALL(ofSeconds(5)),
    /** A home always responds about a tag within this time, so that the caller knows that it is alive. */
    HOME_ANSWER(ofSeconds(2)),
    /** Other members' last answers for a tag, after the origin has failed. */
    HOME_RECALL(ofSeconds(1)),
    /** A manifest or a small blob that its home reads from a slow origin. A substitute is asked too after {@link #HOME_CALL}. */
    HOME_READ(ofMinutes(2)),
    /** A call to the home of an origin's pause, before this node decides by itself. */
    HOME_PAUSE(ofSeconds(1)),
    /** A range from its home. Its clients time out soon, and the origin must be tried before that. */
    HOME_PIECE(ofSeconds(2)),
    /** A sign of life from the member that reads a URL first, before another takes over. */
    FIRST_READER(ofSeconds(10)),

    // Swarms

    /** The acknowledgement of an envelope of messages. */
    SWARM_ACKNOWLEDGEMENT(ofSeconds(5)),
    /** Direct reads from holders wait for the home, which knows whether there are too many pullers for that. */
    FIRST_GRANT(ofMillis(100)),
    /** The home's response to a report. A report may be as late. */
    GRANT(ofSeconds(1)),
    /** The search for a home, before a puller continues without the swarm. */
    HOME_SEARCH(ofSeconds(4)),
    /** A probe of an unresponsive home. */
    HOME_PROBE(ofSeconds(1)),
    /** Extends that probe while only the member that would take over reports the home as unresponsive. */
    HOME_WITNESS(ofSeconds(6)),
    /** Progress of a lease, before it is revoked. */
    LEASE_STALL(ofSeconds(4)),
    /** A report from a puller with leases, before it is dropped. */
    LEASEHOLDER_SILENCE(ofSeconds(6)),
    /** The least stall of a read before another neighbour is asked for its chunk too. */
    READ_HEDGE_MIN(ofMillis(300)),
    /** The same before any read has shown how long a chunk takes. */
    READ_HEDGE_INITIAL(ofMillis(1_500)),
    /** The least stall of a read from a neighbour before it is cancelled. */
    READ_STALL(ofSeconds(3)),
    /** Progress of a read across racks, and of its lease. A restart is expensive there. */
    CROSS_RACK_STALL(ofSeconds(12)),
    /** Any activity of a neighbour that is still downloading. */
    NEIGHBOUR_SILENCE(ofSeconds(15)),
    /** Data from neighbours, for a puller that has neither holders nor an origin. */
    NEIGHBOUR_DATA(ofSeconds(5)),
    /** The least time without data from the swarm before a puller reads from a holder without a lease. */
    STARVED_MIN(ofSeconds(2)),
    /** The least time for such a read before another holder is asked for its chunk too. */
    STARVED_GRACE(ofMillis(500)),
    /** Any data from the swarm, before the download continues without it. */
    SWARM_STALL(ofSeconds(20)),
    /** The same while the home reports that other pullers are receiving data. */
    SWARM_ADVANCING(ofMinutes(2)),
    /** The least time before a read is compared with those from other members. A home compares leases after half of it. */
    SLOW_READ(ofSeconds(1)),
    /** The first interval over which the members' speed is compared with the origin's. */
    SLOW_CHECK(ofSeconds(4)),
    /** The interval that confirms slow members. On a node with busy CPUs, all sources are slow at first. */
    SLOW_RECHECK(ofSeconds(2)),
    /** A blob's turn, while members deliver other blobs quickly enough. */
    SLOW_TURN(ofSeconds(20)),
    /** Replaces {@link #SLOW_CHECK} for all but one puller of a swarm. */
    SLOW_SWARM(ofMinutes(1)),
    /** The probe that measures the origin's speed. */
    SLOW_ORIGIN_PROBE(ofSeconds(2)),

    // Ranges and rebuilt layers

    /** A ladder for a range. Holders that miss it are skipped. */
    RANGE_LADDER(ofMillis(500)),
    /** The first response for a range, before the whole blob is downloaded. */
    RANGE_BEGIN(ofSeconds(4)),
    /** A rebuild's turn on this node. */
    REBUILD_TURN(ofSeconds(10)),
    /** A range from the registry. A download waits longer, because a cache may load the layer first. */
    REBUILD_STALL(ofSeconds(20)),
    /** How much longer than a download a rebuild may spend reading its bases from slow members. */
    REBUILD_LATE(ofSeconds(10)),
    /** The least wait for another member that rebuilds the layer. */
    REBUILD_ELSEWHERE_MIN(ofSeconds(20)),
    /** The longest such wait. */
    REBUILD_ELSEWHERE_MAX(ofMinutes(12)),

    // Origins

    /** A DNS lookup. */
    DNS(ofSeconds(5)),
    /** A lookup of a host that a proxy reaches. Only on-site names matter there, and they resolve quickly. */
    DNS_BEHIND_PROXY(ofSeconds(1)),
    /** The second pause after an origin's failures. {@link Retry} derives the others from it. */
    ORIGIN_PAUSE(ofSeconds(1)),
    /** The longest time without a probe, whatever an origin's Retry-After says. */
    ORIGIN_PROBE_INTERVAL(ofMinutes(1)),
    /** Between the checks of an origin that is reported as a problem. */
    ORIGIN_RECHECK(ofSeconds(30)),
    /** The end of an origin's fault, for any request. Its caller may have another source, or an earlier answer. */
    ORIGIN_FAULT_BRIEF(ofSeconds(2)),
    /** The same for a tag or an access check that a container runtime waits for, and for a rate limit on tags and manifests. */
    ORIGIN_FAULT_RUNTIME(ofSeconds(9)),
    /** The same for a model's metadata. A loader then uses its own cache, so this also counts from the start of the outage. */
    ORIGIN_FAULT_HUB(ofMinutes(1)),
    /** The same for a command, and for a download that anyone waits for. */
    ORIGIN_FAULT(ofMinutes(2)),
    /** A free connection. */
    ORIGIN_POOL(ofSeconds(10)),
    /** Connecting to one of a host's addresses. The TLS handshake may take twice as long, as it may for containerd. */
    ORIGIN_CONNECT(ofSeconds(5)),
    /** The response headers, and again a small body. */
    ORIGIN_ANSWER(ofSeconds(30)),
    /** Replaces {@link #ORIGIN_ANSWER} for a probe of whether a site responds. */
    ORIGIN_EARLY(ofSeconds(4)),
    /** The response headers or the next byte of a small body, before the request is sent again in parallel. */
    ORIGIN_REPEAT(ofSeconds(5)),
    /** The same for the first byte of a blob. */
    ORIGIN_CONTENT_REPEAT(ofSeconds(20)),
    /** The first byte of a blob, before {@code status} and a volume's Event report the wait. */
    ORIGIN_OVERDUE(ofMinutes(1)),
    /** The first byte of a blob. A cache may download all of it first. */
    ORIGIN_CONTENT(ofMinutes(15)),
    /** All of a small blob, before its bytes are passed on as they arrive. It must be well below {@link #LEASE_STALL}. */
    ORIGIN_SMALL_BLOB(ofSeconds(1)),
    /** The next byte of a blob. */
    ORIGIN_STALL(ofSeconds(20)),
    /** The next MiB of a blob. A slower body would block a download and all its clients for hours. */
    ORIGIN_MIB(ofMinutes(1)),
    /** An answer of a shared file system, before it is reported and another node may read the file. The pull continues to wait. */
    SHARE_STALL(ofSeconds(10)),

    // Gateways

    /** Offers from some members, before more are asked. */
    GATEWAY_WAVE(ofMillis(500)),
    /** One member's offer. */
    GATEWAY_OFFER(ofSeconds(5)),
    /** A whole search, which another member runs. */
    GATEWAY_SEARCH(ofSeconds(60)),
    /** How long a failed request waits for a search. Later requests use a later result. */
    GATEWAY_FOUND(ofSeconds(6)),
    /** A free stream on the gateway. */
    GATEWAY_TURN(ofSeconds(5)),
    /** A gateway's response. */
    GATEWAY_ANSWER(ofMinutes(1)),
    /** The first byte of a blob from a gateway. */
    GATEWAY_CONTENT(ofMinutes(16)),
    /** The next byte from a gateway. */
    GATEWAY_STALL(ofSeconds(30)),
    /** Progress of the member that reads from this gateway. */
    GATEWAY_READER_STALL(ofSeconds(60)),
    /** Telling a gateway that its origin has sent wrong bytes. */
    GATEWAY_NOTICE(ofSeconds(2)),

    // Names and access

    /** The silence of a registry or of the hub's API, before it counts as an outage. containerd waits 30 s for a response. */
    REGISTRY_SILENCE(ofSeconds(24)),
    /** The same for a file at the hub. Loaders wait 10 s. */
    HUB_SILENCE(ofSeconds(9)),
    /** Replaces both for a digest or a commit, if the origin has been silent and has not answered since. */
    KNOWN_SILENCE(ofSeconds(1)),
    /** The response to a GET that only checks a manifest. A HEAD must still fit into {@link #REGISTRY_SILENCE} after it. */
    MANIFEST_CHECK(ofSeconds(12)),
    /** Another member's own lookup of a name, which shows whether this node's failure is an outage. */
    WITNESS(ofSeconds(4)),
    /** The home's answer on whether content is public. */
    ATTESTATION(ofSeconds(8)),
    /** The origin's answer on who may read. The check then continues without the client. */
    ACCESS_CHECK(ofSeconds(2)),
    /** The hub's answer about a commit, which cannot change, before the records are used. */
    HUB(ofSeconds(4)),
    /** The body of an answer that is shared, or a file without a digest. It must still be relayed after this time. */
    HUB_BODY(ofSeconds(3)),
    /** Memory for reading an answer of the hub. */
    HUB_MEMORY(ofSeconds(4)),
    /** Memory for a batch request of git-lfs. */
    LFS_MEMORY(ofSeconds(10)),
    /** A call to a member about a published name. */
    NAME_CALL(ofSeconds(3)),
    /** The announcement of a new version's blobs, which is slower than its record. */
    NAME_HOLDERS(ofSeconds(10)),
    /** The current version of a published model. A loader waits ten seconds, and then loads the version in its cache. */
    NAME_FOR_LOADER(ofSeconds(8)),
    /** The return of a node that keeps a published name's record or a copy. Reboots and updates take less. */
    NAME_ABSENCE(ofMinutes(10)),
    /** The next bytes of a copy that no command demands. The taker sends no progress while it syncs the files. */
    COPY_STALL(ofMinutes(1)),
    /** A verdict for containerd. It waits 10 s for its verifier, which waits 9 s for the daemon. */
    SIGNATURE_FOR_RUNTIME(ofSeconds(7)),
    /** A verdict for a command. */
    SIGNATURE_FOR_COMMAND(ofSeconds(90)),
    /** The verdict of a policy that only warns. */
    SIGNATURE_WARNING(ofSeconds(1)),

    // Clients and commands

    /** The next byte for lazy-pulling and model hub clients, which time out after five to ten seconds. */
    LAZY_CLIENT(ofSeconds(4)),
    /** The next chunk of a download that a model loader waits for. The keep-alive disables the loader's own timeout. */
    LOADER_STALL(ofMinutes(5)),
    /** All clients of a daemon that stops, unless {@code [node] stop_grace} is set. The unit's and the Pod's timeouts are longer. */
    STOP(ofMinutes(3)),
    /** The part of that time for registry clients and other members, which have another source. */
    STOP_BRIEF(ofSeconds(10)),
    /** Progress of a loader's response, before it no longer delays a stop. It covers a reconnect to the origin. */
    STOP_STALL(ofSeconds(30)),
    /** The start or the exit of a daemon, while connections wait at its ports. */
    HELD_PORT(ofSeconds(25)),
    /** The longest that load may delay response headers. containerd waits 30 s for them. */
    CLIENT_HEADERS(ofSeconds(27)),
    /** The least wait for the store or a keep-alive piece. Only tests with very short client timeouts need one. */
    CLIENT_CALL_MIN(Duration.ZERO),
    /** A command whose daemon has stopped, until the next one is ready. */
    DAEMON_RESTART(ofMinutes(2)),
    /** The next report of the process that fills an early mount. */
    MOUNT_REPORT(ofSeconds(30)),
    /** A command's question whether its daemon still runs. */
    DAEMON_PROBE(ofSeconds(10)),
    /** A credential helper that a command runs. */
    CREDENTIAL_HELPER(ofSeconds(30)),
    /** The exchange of a ticket for an open file of the store. */
    FILE_LOAN(ofSeconds(10)),
    /** A command for other members, while this node is joining its ring. */
    ADMIN_JOIN(ofSeconds(15)),
    /** One member's response to a command. */
    ADMIN_CALL(ofSeconds(30)),
    /** All members' responses. The command line waits longer for the daemon. */
    ADMIN_CALLS(ofSeconds(100)),
    /** A call that spreads labels, or that asks a member whose last known labels do not match a selector. */
    LABELS_CALL(ofSeconds(5)),
    /** The next poll of a rollout's task. Without one, the task is cancelled, and its content is released. */
    ROLLOUT_POLL(ofSeconds(60)),
    /** The last poll of the finished nodes, when a rollout has timed out or was interrupted. */
    ROLLOUT_END(ofSeconds(10)),
    /** The return of a node that has left the ring during a rollout. It covers {@link #STOP} and {@link #DAEMON_RESTART}. */
    ROLLOUT_RESTART(ofMinutes(5)),
    /** The end of a rollout's task or of a download that {@code rm} has cancelled. */
    ROLLOUT_CANCEL(ofSeconds(5)),
    /** Other members' traffic figures. */
    SAVINGS(ofSeconds(1)),
    /** A member's answer on whether it is still cordoned. */
    CORDON_CALL(ofSeconds(5)),

    // Unpacking

    /** Reading a manifest or config that the mirror is about to send. */
    UNPACK_READ(ofSeconds(5)),
    /** An unpacker or containerd that is restarting, while a command waits. */
    UNPACK_RESTART(ofSeconds(15)),
    /** The start of a container, before its layers are also written into containerd's content store. */
    UNPACK_CONTAINER_START(ofSeconds(30)),
    /** The unpacking for a pull that repeats an interrupted one. containerd 2 cancels such a pull after five minutes by default. */
    UNPACK_RETRY(ofMinutes(4)),
    /** A sign that the unpacker does not hang, while a pull is held. */
    UNPACK_HELD_STALL(ofSeconds(9)),
    /** The same while no pull is waiting, and the next byte of a layer. containerd's default for a pull's progress is as long. */
    UNPACK_STALL(ofMinutes(5));

    private static final Set<Wait> GROWING = EnumSet.of(
            PROBE_INTERVAL,
            SUSPICION_MIN,
            PUSH_INTERVAL,
            SYNC_INTERVAL,
            NEW_HOLDER,
            NAME_HOLDERS,
            ORIGIN_CONNECT,
            PROBE,
            PROBE_DIRECT,
            PROBE_FOR_OTHER,
            SYNC,
            DIAL_BACK,
            HOLDER_ANSWER,
            HOLDER_SEARCH,
            SILENCE,
            PING,
            PEER_CONNECT,
            PEER_STALL,
            SESSION,
            LADDER,
            BATCH,
            PATH_ANSWER,
            HOME_CALL,
            SWARM_ACKNOWLEDGEMENT,
            FIRST_GRANT,
            GRANT,
            HOME_SEARCH,
            HOME_PROBE,
            HOME_WITNESS,
            LEASE_STALL,
            LEASEHOLDER_SILENCE,
            READ_HEDGE_MIN,
            READ_HEDGE_INITIAL,
            READ_STALL,
            CROSS_RACK_STALL,
            NEIGHBOUR_SILENCE,
            NEIGHBOUR_DATA,
            STARVED_MIN,
            STARVED_GRACE,
            SWARM_STALL,
            SLOW_READ,
            SLOW_CHECK,
            SLOW_RECHECK,
            SLOW_TURN,
            SLOW_SWARM);

    final Duration standard;

    Wait(Duration standard) {
        this.standard = standard;
    }

    /** Returns the factor for this wait at a level of {@link Congestion}. A manifest must still arrive within containerd's 30 s. */
    int growth(int congestion) {
        if (congestion == 1 || !GROWING.contains(this)) {
            return 1;
        }
        return switch (this) {
            case PROBE_INTERVAL -> Math.ceilDiv(congestion, 5); // probes measure the congestion
            case SILENCE, HOME_CALL, ORIGIN_CONNECT -> Math.min(congestion, 4);
            default -> congestion;
        };
    }
}
