package ringpull.core.metrics;

import java.util.Arrays;
import java.util.List;

/**
 * The table of every metric that the daemon exports: its name, what kind it is, its unit, its labels, and what it means.
 * The metrics page shows the meaning as the HELP text, and docs/operate.md repeats the table in this order.
 */
enum Metric {
    ANSWERS(
            Kind.COUNTER,
            "ringpull.mirror.answers",
            "answers",
            "Answers that the mirror gave to clients, by HTTP status and reason; the reason is ok for a full answer.",
            "status",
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
            "Memory that requests have reserved for buffers. The limit is three eighths of the heap."),
    SENT(
            Kind.COUNTER,
            "ringpull.mirror.sent.bytes",
            "bytes",
            "Blob bytes that clients received from the mirror. Without it registries would have sent them."),
    PULL(
            Kind.HISTOGRAM,
            "ringpull.image.pull.seconds",
            "seconds",
            "Time that clients took to download an image, from the first request to the last byte. What was unpacked"
                    + " later is not in it."),
    RECEIVED(
            Kind.COUNTER,
            "ringpull.received.bytes",
            "bytes",
            "Blob bytes that arrived on this node, by source: peer (another member) or origin (a registry).",
            "source"),
    SERVED(
            Kind.COUNTER,
            "ringpull.served.bytes",
            "bytes",
            "Blob bytes that this daemon sent to other members. What the kernel serves over NVMe-oF is not counted."),
    TRANSPORT_RECEIVED(
            Kind.COUNTER,
            "ringpull.transport.received.bytes",
            "bytes",
            "Blob bytes that other members sent, by transport: tcp, rdma, nvmeof, or inline (a small blob in one"
                    + " message). The rail is this node's address on the RDMA network, and empty for other transports.",
            "transport",
            "rail"),
    TRANSPORT_SERVED(
            Kind.COUNTER,
            "ringpull.transport.served.bytes",
            "bytes",
            "Blob bytes that this daemon sent to other members, by transport (tcp, rdma or inline) and rail.",
            "transport",
            "rail"),
    FALLBACKS(
            Kind.COUNTER,
            "ringpull.transport.fallbacks",
            "reads",
            "Reads that failed over one transport (rdma or nvmeof) and continued over another (tcp).",
            "from",
            "to"),
    PROOF_FAILURES(
            Kind.COUNTER,
            "ringpull.proof.failures",
            "failures",
            "Times that fetched bytes did not match their digest, by source: peer (another member) or origin (a"
                    + " registry).",
            "source"),
    PROOF_WAIT(
            Kind.COUNTER,
            "ringpull.proof.wait.seconds",
            "seconds",
            "Time that blobs waited for the end of their proof after their last byte had arrived."),
    HANDOFF_KEEPALIVE(
            Kind.COUNTER,
            "ringpull.handoff.keepalive.bytes",
            "bytes",
            "Bytes read from registries only to keep waiting clients connected while a proof was pending."),
    HANDOFF_WRONG(
            Kind.COUNTER,
            "ringpull.handoff.wrong",
            "blobs",
            "Blobs of which a client received wrong bytes before the proof failed. The client never got the last"
                    + " chunk."),
    HANDOFF_RECALLED(
            Kind.COUNTER,
            "ringpull.handoff.recalled",
            "ingests",
            "Unfinished downloads with wrong bytes that the root helper removed from containerd."),
    STORE_USED(
            Kind.GAUGE,
            "ringpull.store.used.bytes",
            "bytes",
            "Disk space that complete and partial blobs take on this node."),
    STORE_VERIFIED(
            Kind.COUNTER,
            "ringpull.store.verified.bytes",
            "bytes",
            "Bytes of stored blobs that were checked again: by the regular scrub, by ringpull verify, or when they"
                    + " were read."),
    STORE_DAMAGED(
            Kind.COUNTER,
            "ringpull.store.damaged.chunks",
            "chunks",
            "Chunks of 1 MiB on this node's disk that no longer matched their blob."),
    MEMBERS_LIVE(
            Kind.GAUGE,
            "ringpull.members.live",
            "members",
            "Members of the ring that are alive or suspect, this node included."),
    MEMBERS_ELIGIBLE(
            Kind.GAUGE,
            "ringpull.members.eligible",
            "members",
            "Live members that have joined completely and can coordinate pulls, this node included."),
    MEMBERS_QUARANTINED(
            Kind.GAUGE,
            "ringpull.members.quarantined",
            "members",
            "Members that this node does not read from, because they signed false statements about a blob."),
    FAULTS(
            Kind.COUNTER,
            "ringpull.faults",
            "faults",
            "Wrong bytes and false statements that this node found, from other members or from a registry."),
    QUARANTINES(Kind.COUNTER, "ringpull.quarantines", "quarantines", "Quarantines that this node imposed on members."),
    RING_SENT(
            Kind.GAUGE,
            "ringpull.ring.messages.sent",
            "messages",
            "Membership messages that this node sent since it started. It only grows."),
    RING_REJECTED(
            Kind.COUNTER,
            "ringpull.ring.messages.rejected",
            "messages",
            "Membership messages that this node refused, because they were malformed or came from another cluster."),
    SWARM_SENT(
            Kind.GAUGE,
            "ringpull.swarm.messages.sent",
            "messages",
            "Messages that this node sent since it started to coordinate simultaneous pulls. It only grows."),
    TAGS_WAITING(
            Kind.GAUGE,
            "ringpull.tags.waiting",
            "requests",
            "Requests, from this node and from other members, that wait for a registry to resolve a tag."),
    CERTIFICATE_EXPIRY(
            Kind.GAUGE,
            "ringpull.certificate.expiry.timestamp.seconds",
            "seconds since 1970",
            "When this node's certificate expires, as Unix time."),
    CERTIFICATE_STALE(
            Kind.GAUGE,
            "ringpull.certificate.stale",
            "0 or 1",
            "1 if changed certificate files were not accepted and the previous ones are still in use, else 0."),
    CERTIFICATES_REFUSED(
            Kind.COUNTER,
            "ringpull.certificates.refused",
            "certificates",
            "Certificates of other nodes that this node refused."),
    RDMA_READERS(
            Kind.GAUGE,
            "ringpull.rdma.readers",
            "connections",
            "RDMA connections over which other members read from this node."),
    RDMA_HOLDERS(
            Kind.GAUGE,
            "ringpull.rdma.holders",
            "connections",
            "RDMA connections over which this node reads from other members."),
    RDMA_REFUSALS(
            Kind.COUNTER,
            "ringpull.rdma.refusals",
            "connections",
            "RDMA connections that this node refused: no valid session, or no free memory."),
    RDMA_PINNED(Kind.GAUGE, "ringpull.rdma.pinned.bytes", "bytes", "Memory that is pinned for RDMA."),
    NVMEOF_SHOWN(
            Kind.GAUGE,
            "ringpull.nvmeof.shown",
            "disks",
            "Blobs that this node offers to other members as NVMe-oF disks, counted once for each reader.");

    /** What Prometheus calls the type. */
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

    @SuppressWarnings("ImmutableEnumChecker") // as List.of makes it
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

    /** What one of it is; names repeat bytes and seconds. */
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
