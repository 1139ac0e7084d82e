package ringpull.core.metrics;

import java.util.Arrays;
import java.util.List;

/**
 * Every metric that the daemon exports, with its name, type, unit, labels and description.
 * The metrics page shows the meaning as the HELP text, and docs/reference/metrics.md is generated from this table.
 */
enum Metric {
    PROBLEMS(
            Kind.GAUGE,
            "ringpull.problems",
            "problems",
            "Problems that ringpull status lists, by kind: client, config, certificate, ring, origin, store,"
                    + " sharing, prefetch, transport, volume or internal.",
            "kind"),
    BUILD(Kind.GAUGE, "ringpull.build.info", "always 1", "The version of this daemon, as a label.", "version"),
    ANSWERS(
            Kind.COUNTER,
            "ringpull.mirror.answers",
            "answers",
            "Responses of the mirror to clients, by HTTP status and reason. The reason is ok for a complete response.",
            "status",
            "reason"),
    BYPASSED(
            Kind.COUNTER,
            "ringpull.mirror.bypassed",
            "pulls",
            "Image pulls that the mirror could not serve, so that the client turned to the registry, by reason. The"
                    + " reason xet counts downloads from a model hub's own storage. Those of one repository within a"
                    + " minute count once.",
            "reason"),
    DROPPED(
            Kind.COUNTER,
            "ringpull.mirror.connections.dropped",
            "connections",
            "Client connections that were closed at a limit: refused, replaced by another client's, or no_memory.",
            "reason"),
    BUFFERED(
            Kind.GAUGE,
            "ringpull.buffers.used.bytes",
            "bytes",
            "Memory that requests have reserved for buffers. The limit is three eighths of the memory for network"
                    + " buffers, or of the heap if that is smaller: 96 MiB by default."),
    SENT(Kind.COUNTER, "ringpull.mirror.sent.bytes", "bytes", "Blob bytes that the mirror sent to clients."),
    DELIVERED(
            Kind.COUNTER,
            "ringpull.delivered.bytes",
            "bytes",
            "Blob bytes that this node delivered: through the mirror, to ringpull pull, and as mounts and volumes."),
    PULL(
            Kind.HISTOGRAM,
            "ringpull.image.pull.seconds",
            "seconds",
            "Image download time, from a client's first request to the last byte. containerd's own unpacking is not"
                    + " included."),
    UNPACK(
            Kind.COUNTER,
            "ringpull.unpack.layers",
            "layers",
            "Layers that the unpacker was asked for, by result: unpacked, present, or why containerd had to unpack"
                    + " them.",
            "result"),
    RECEIVED(
            Kind.COUNTER,
            "ringpull.received.bytes",
            "bytes",
            "Blob bytes that this node downloaded, by source: peer (another node) or origin (a registry,"
                    + " hub or web server).",
            "source"),
    ORIGIN(
            Kind.COUNTER,
            "ringpull.origin.received.bytes",
            "bytes",
            "Blob bytes that this node downloaded from origins, by the reason why no other node sent them, as in"
                    + " ringpull trace. The sum equals the received bytes from origins.",
            "reason"),
    ORIGIN_PAUSES(
            Kind.GAUGE,
            "ringpull.origin.pauses",
            "pauses",
            "Kinds of requests that this node holds back because an origin keeps failing them, by status: 429 or 5xx."
                    + " ringpull status has the origin's message.",
            "status"),
    REUSED(
            Kind.COUNTER,
            "ringpull.reused.bytes",
            "bytes",
            "Bytes of new blobs that this node took from older versions of them, so that the origin or publisher did"
                    + " not send them."),
    SERVED(
            Kind.COUNTER,
            "ringpull.served.bytes",
            "bytes",
            "Blob bytes that this daemon sent to other nodes, excluding those that the kernel serves over NVMe-oF."),
    TRANSPORT_RECEIVED(
            Kind.COUNTER,
            "ringpull.transport.received.bytes",
            "bytes",
            "Blob bytes received from other nodes, by transport: tcp, rdma, nvmeof, or inline (a small blob"
                    + " in one message). The rail is this node's address on the RDMA network, and is empty for other"
                    + " transports.",
            "transport",
            "rail"),
    TRANSPORT_SERVED(
            Kind.COUNTER,
            "ringpull.transport.served.bytes",
            "bytes",
            "Blob bytes that this daemon sent to other nodes, by transport (tcp, rdma, inline or gateway) and rail.",
            "transport",
            "rail"),
    FALLBACKS(
            Kind.COUNTER,
            "ringpull.transport.fallbacks",
            "reads",
            "Reads that failed over one transport (rdma or nvmeof) and continued over another (tcp).",
            "from",
            "to"),
    VERIFICATION_FAILURES(
            Kind.COUNTER,
            "ringpull.proof.failures",
            "failures",
            "Downloads that did not match their digest, by source: peer (another node) or origin (a"
                    + " registry, hub or web server).",
            "source"),
    SIGNATURES(
            Kind.COUNTER,
            "ringpull.signature.checks",
            "checks",
            "Signature checks, by kind (image or model), the policy's mode (warn or enforce) and verdict: verified,"
                    + " partial, unsigned, invalid or unavailable.",
            "kind",
            "mode",
            "verdict"),
    VERIFICATION_WAIT(
            Kind.COUNTER,
            "ringpull.proof.wait.seconds",
            "seconds",
            "Time that blobs waited for verification after their last byte had arrived."),
    HANDOFF_KEEPALIVE(
            Kind.COUNTER,
            "ringpull.handoff.keepalive.bytes",
            "bytes",
            "Bytes downloaded from registries only to prevent client timeouts during verification."),
    HANDOFF_WRONG(
            Kind.COUNTER,
            "ringpull.handoff.wrong",
            "blobs",
            "Blobs for which a client received corrupt data before verification failed. The last chunk was"
                    + " never sent."),
    HANDOFF_RECALLED(
            Kind.COUNTER,
            "ringpull.handoff.recalled",
            "ingests",
            "Corrupt partial downloads that the root helper removed from containerd."),
    STORE_USED(
            Kind.GAUGE,
            "ringpull.store.used.bytes",
            "bytes",
            "Disk space used by complete and partial blobs on this node."),
    STORE_LIMIT(
            Kind.GAUGE,
            "ringpull.store.limit.bytes",
            "bytes",
            "Disk space that blobs may use now: the quota, or less if min_free requires it."),
    STORE_PINNED(
            Kind.GAUGE,
            "ringpull.store.pinned.bytes",
            "bytes",
            "Disk space that is used or reserved by pinned and prefetched content."),
    PINS_INCOMPLETE(
            Kind.GAUGE,
            "ringpull.pins.incomplete",
            "pins",
            "Pinned or prefetched names of which a blob is missing on this node."),
    PUBLISHED_VERSIONS(
            Kind.GAUGE,
            "ringpull.published.versions",
            "versions",
            "Versions that published names keep, by state: copies_missing, or lost (without any copy). Each node that"
                    + " has a name's record or a copy counts them.",
            "state"),
    PREFETCH_NAMES(
            Kind.GAUGE,
            "ringpull.prefetch.names",
            "names",
            "Names that this node prefetches, by state: here, missing (waiting or downloading) or failed.",
            "state"),
    VOLUMES(
            Kind.GAUGE,
            "ringpull.volumes",
            "volumes",
            "Volumes of the CSI driver on this node, by state: mounted, waiting (for their download) or failing.",
            "state"),
    VOLUME_WAIT(
            Kind.GAUGE,
            "ringpull.volumes.wait.seconds",
            "seconds",
            "How long the volume that has waited longest for its download has waited so far."),
    STORE_EVICTED(
            Kind.COUNTER,
            "ringpull.store.evicted.bytes",
            "bytes",
            "Bytes of evicted blobs, by kind: replicated (another node has the blob), last_copy, or pinned (evicted to"
                    + " keep min_free).",
            "kind"),
    STORE_VERIFIED(
            Kind.COUNTER,
            "ringpull.store.verified.bytes",
            "bytes",
            "Bytes of stored blobs that were verified again: by the periodic scrub, by ringpull verify, or on a read."),
    STORE_DAMAGED(
            Kind.COUNTER,
            "ringpull.store.damaged.chunks",
            "chunks",
            "Corrupt chunks of 1 MiB that were found on this node's disk."),
    RESTRICTED(
            Kind.GAUGE,
            "ringpull.restrained",
            "0 or 1",
            "1 while this node holds back its work for others, by reason: paused, cordoned, or pressure on its host.",
            "reason"),
    MEMBERS_LIVE(
            Kind.GAUGE,
            "ringpull.members.live",
            "members",
            "Nodes in the ring that are alive or suspect, including this node."),
    MEMBERS_ELIGIBLE(
            Kind.GAUGE,
            "ringpull.members.eligible",
            "members",
            "Live nodes that have joined completely and can coordinate pulls, including this node."),
    MEMBERS_QUARANTINED(
            Kind.GAUGE,
            "ringpull.members.quarantined",
            "members",
            "Nodes that this node does not read from, because they signed false statements about a blob."),
    FAULTS(
            Kind.COUNTER,
            "ringpull.faults",
            "faults",
            "Cases of corrupt data or false statements that this node detected, from other nodes or from a registry."),
    QUARANTINES(
            Kind.COUNTER, "ringpull.quarantines", "quarantines", "Quarantines that this node imposed on other nodes."),
    RING_SENT(
            Kind.GAUGE,
            "ringpull.ring.messages.sent",
            "messages",
            "Membership messages that this node has sent since it started. The value never decreases."),
    RING_REJECTED(
            Kind.COUNTER,
            "ringpull.ring.messages.rejected",
            "messages",
            "Membership messages that this node refused, because they were malformed or came from another cluster."),
    SWARM_SENT(
            Kind.GAUGE,
            "ringpull.swarm.messages.sent",
            "messages",
            "Messages that this node has sent to coordinate simultaneous pulls since it started. The value"
                    + " never decreases."),
    TAGS_WAITING(
            Kind.GAUGE,
            "ringpull.tags.waiting",
            "requests",
            "Requests from this node and other nodes that are waiting for a registry to resolve a tag."),
    TASKS_RUNNING(
            Kind.GAUGE,
            "ringpull.tasks.running",
            "tasks",
            "Responses to clients, responses on the data port, and downloads that have not ended. At 0, their blobs"
                    + " are stored and their bytes are counted."),
    CERTIFICATE_EXPIRY(
            Kind.GAUGE,
            "ringpull.certificate.expiry.timestamp.seconds",
            "seconds since 1970",
            "When this node's certificate expires, as Unix time."),
    CERTIFICATE_STALE(
            Kind.GAUGE,
            "ringpull.certificate.stale",
            "0 or 1",
            "1 if changed certificate files could not be loaded and the previous ones are still in use, otherwise 0."),
    CERTIFICATES_REFUSED(
            Kind.COUNTER,
            "ringpull.certificates.refused",
            "certificates",
            "Certificates of other nodes that this node refused."),
    RDMA_READERS(
            Kind.GAUGE,
            "ringpull.rdma.readers",
            "connections",
            "RDMA connections over which other nodes read from this node."),
    RDMA_HOLDERS(
            Kind.GAUGE,
            "ringpull.rdma.holders",
            "connections",
            "RDMA connections over which this node reads from other nodes."),
    RDMA_REFUSALS(
            Kind.COUNTER,
            "ringpull.rdma.refusals",
            "connections",
            "RDMA connections that this node refused: no valid session, or no free memory."),
    RDMA_PINNED(Kind.GAUGE, "ringpull.rdma.pinned.bytes", "bytes", "Memory that is pinned for RDMA."),
    NVMEOF_EXPORTED(
            Kind.GAUGE,
            "ringpull.nvmeof.shown",
            "disks",
            "Blobs that this node exports as NVMe-oF disks, counted once for each reader.");

    /** The Prometheus metric type. */
    enum Kind {
        COUNTER("counter", "_total"),
        GAUGE("gauge", ""),
        HISTOGRAM("histogram", "");

        private final String type;
        private final String suffix;

        Kind(String type, String suffix) {
            this.type = type;
            this.suffix = suffix;
        }

        String type() {
            return type;
        }
    }

    private final Kind kind;
    private final String id;
    private final String unit;
    private final String meaning;

    @SuppressWarnings("ImmutableEnumChecker") // List.of is immutable
    private final List<String> labels;

    Metric(Kind kind, String id, String unit, String meaning, String... labels) {
        this.kind = kind;
        this.id = id;
        this.unit = unit;
        this.meaning = meaning;
        this.labels = List.of(labels);
    }

    /** @throws IllegalArgumentException if the table has no metric of this kind with this name */
    static Metric named(String id, Kind kind) {
        return Arrays.stream(values())
                .filter(metric -> metric.id.equals(id) && metric.kind == kind)
                .findAny()
                .orElseThrow(() -> new IllegalArgumentException(
                        "no " + kind.type + " is called " + id + ": describe it in the enum Metric"));
    }

    Kind kind() {
        return kind;
    }

    /** The name in the code: {@code ringpull.faults}. */
    String id() {
        return id;
    }

    /** The name on the page: {@code ringpull_faults_total}. */
    String exported() {
        return id.replace('.', '_') + kind.suffix;
    }

    /** The unit. Bytes and seconds also appear in the name. */
    String unit() {
        return unit;
    }

    String meaning() {
        return meaning;
    }

    List<String> labels() {
        return labels;
    }
}
