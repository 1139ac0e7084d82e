package ringpull.cluster.swarm.wire;

import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.swarm.ChunkRun;
import ringpull.cluster.swarm.OriginReading;
import ringpull.cluster.swarm.PullMessage;
import ringpull.cluster.swarm.PullMessage.Report;
import ringpull.cluster.swarm.PullerCounts;
import ringpull.cluster.swarm.RunLease;
import ringpull.cluster.swarm.Statement;
import ringpull.cluster.swarm.StreamDemand;
import ringpull.cluster.swarm.SwarmLimits;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.v1.SwarmGrant;
import ringpull.v1.SwarmLease;
import ringpull.v1.SwarmMessage;
import ringpull.v1.SwarmNeed;
import ringpull.v1.SwarmReport;
import ringpull.v1.SwarmStatement;

/** Decodes swarm messages from protobuf, and rejects those that exceed {@link SwarmLimits}. */
public final class SwarmDecoder {
    private static final int RACK_CHARS = 256;
    private static final int ID_BYTES = 16;

    private SwarmDecoder() {}

    /** @throws IllegalArgumentException if the message is invalid */
    static PullMessage decode(SwarmMessage from) {
        return switch (from.getBodyCase()) {
            case REPORT -> report(digest(from.getDigest()), from.getReport());
            case GRANT -> grant(digest(from.getDigest()), from.getGrant());
            case HELLO ->
                new PullMessage.Hello(
                        digest(from.getDigest()),
                        from.getHello().getReply(),
                        runs(from.getHello().getHaveList(), SwarmLimits.RUNS_PER_HAVE),
                        statements(from.getHello().getStatementsList()),
                        from.getHello().getLadder());
            case HAVE ->
                new PullMessage.Have(
                        digest(from.getDigest()),
                        runs(from.getHave().getRunsList(), SwarmLimits.RUNS_PER_HAVE),
                        statements(from.getHave().getStatementsList()),
                        from.getHave().getLadder());
            case BYE ->
                new PullMessage.Bye(digest(from.getDigest()), from.getBye().getGone());
            case PROBE ->
                new PullMessage.Probe(
                        member(from.getProbe().getTarget()),
                        member(from.getProbe().getAsker()),
                        from.getProbe().getNonce());
            case ALIVE ->
                new PullMessage.Alive(
                        member(from.getAlive().getTarget()),
                        member(from.getAlive().getAsker()),
                        from.getAlive().getNonce());
            case NEED -> {
                SwarmNeed need = from.getNeed();
                yield new PullMessage.Need(
                        text(need.getRegistry(), SwarmLimits.SOURCE_CHARS),
                        digest(from.getDigest()),
                        number(need.getStreams()),
                        number(need.getAddedStreams()),
                        number(need.getHops()),
                        member(need.getHome()));
            }
            case ALLOW ->
                new PullMessage.Allow(
                        text(from.getAllow().getRegistry(), SwarmLimits.SOURCE_CHARS),
                        digest(from.getDigest()),
                        number(from.getAllow().getStreams()),
                        number(from.getAllow().getAddedStreams()));
            case BODY_NOT_SET ->
                throw new IllegalArgumentException("a message of a kind that this release does not know");
        };
    }

    private static Report report(Digest digest, SwarmReport m) {
        require(m.getEndedCount() <= SwarmLimits.LEASES_PER_PULLER, "ended leases");
        return new Report(
                digest,
                new Report.Route(
                        text(m.getScope(), RACK_CHARS),
                        member(m.getPuller()),
                        text(m.getRack(), RACK_CHARS),
                        number(m.getHops())),
                new Report.Registered(
                        m.getNonce(), m.getVeteran(), members(m.getSilentList(), SwarmLimits.SILENT_HOMES)),
                new Report.Progress(
                        m.hasSizeBytes() ? size(m.getSizeBytes()) : -1,
                        number(m.getHeld()),
                        runs(m.getHaveList(), SwarmLimits.RUNS_PER_REPORT)),
                new Report.Leases(
                        leases(m.getLeasesList()),
                        List.copyOf(m.getEndedList()),
                        number(m.getSlots()),
                        new StreamDemand(
                                Math.min(number(m.getStreams()), SwarmLimits.LEASES_PER_PULLER),
                                nanos(m.getChunkNanos()))),
                new Report.Upstream(
                        text(m.getSource(), SwarmLimits.SOURCE_CHARS),
                        switch (m.getTrouble()) {
                            case SWARM_TROUBLE_BUSY -> PullMessage.Trouble.BUSY;
                            case SWARM_TROUBLE_REFUSED -> PullMessage.Trouble.REFUSED;
                            case SWARM_TROUBLE_UNSPECIFIED, UNRECOGNIZED ->
                                m.getSlowHolders() ? PullMessage.Trouble.SLOW_HOLDERS : PullMessage.Trouble.NONE;
                        },
                        PauseCodec.decode(m.hasPause(), m.getPause())),
                new Report.Neighbours(
                        number(m.getNeighbours()), members(m.getContactsList(), SwarmLimits.MEMBERS_PER_MESSAGE)));
    }

    private static PullMessage.Grant grant(Digest digest, SwarmGrant m) {
        return new PullMessage.Grant(
                digest,
                text(m.getScope(), RACK_CHARS),
                m.getNonce(),
                m.hasSizeBytes() ? size(m.getSizeBytes()) : -1,
                leases(m.getLeasesList()),
                members(m.getNeighboursList(), SwarmLimits.MEMBERS_PER_MESSAGE),
                new PullerCounts(number(m.getPullers()), number(m.getFinished()), number(m.getOtherRacks())),
                nanos(m.getReportNanos()),
                runs(m.getAskedList(), SwarmLimits.RUNS_PER_REPORT),
                runs(m.getAbroadList(), SwarmLimits.RUNS_PER_REPORT),
                m.getHopeless(),
                runs(m.getLeasedToOtherRacksList(), SwarmLimits.RUNS_PER_REPORT),
                switch (m.getOriginAdvice()) {
                    case SWARM_ORIGIN_ADVICE_PROBE -> PullMessage.OriginAdvice.PROBE;
                    case SWARM_ORIGIN_ADVICE_WAIT -> PullMessage.OriginAdvice.WAIT;
                    case SWARM_ORIGIN_ADVICE_USE -> PullMessage.OriginAdvice.USE;
                    case SWARM_ORIGIN_ADVICE_UNSPECIFIED, SWARM_ORIGIN_ADVICE_NONE, UNRECOGNIZED ->
                        PullMessage.OriginAdvice.NONE;
                },
                PauseCodec.decode(m.hasPause(), m.getPause()));
    }

    private static List<RunLease> leases(List<SwarmLease> leases) {
        require(leases.size() <= SwarmLimits.LEASES_PER_PULLER, "leases");
        return leases.stream()
                .map(m -> new RunLease(
                        m.getId(),
                        m.getAbroad() ? RunLease.Kind.CROSS_RACK : RunLease.Kind.ORIGIN,
                        chunk(m.getFirst()),
                        chunk(m.getNext()),
                        chunk(m.getEnd()),
                        nanos(m.getStillNanos())))
                .toList();
    }

    private static List<Statement> statements(List<SwarmStatement> statements) {
        require(statements.size() <= SwarmLimits.STATEMENTS_PER_HAVE, "statements");
        Map<MemberId, byte[]> received = new HashMap<>();
        List<Statement> from = new ArrayList<>(statements.size());
        for (SwarmStatement m : statements) {
            require(m.getCertificates().size() <= SwarmLimits.CERTIFICATES_BYTES, "bytes of certificates");
            OriginReading reading = reading(m);
            byte[] certificates = m.getCertificates().toByteArray();
            if (certificates.length == 0) {
                certificates = received.getOrDefault(reading.reader(), certificates);
            }
            received.put(reading.reader(), certificates);
            from.add(new Statement(reading, certificates, m.getSignature().toByteArray()));
        }
        return from;
    }

    private static OriginReading reading(SwarmStatement m) {
        int count = m.getHashes().size() / Digest.SIZE_BYTES;
        require(count > 0 && m.getHashes().size() % Digest.SIZE_BYTES == 0, "hashes of a statement");
        require(count <= SwarmLimits.CHUNKS_PER_STATEMENT, "hashes of a statement");
        require(m.getSignature().size() <= SwarmLimits.SIGNATURE_BYTES, "bytes of a signature");
        List<Digest> hashes = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            hashes.add(digest(m.getHashes().substring(i * Digest.SIZE_BYTES, (i + 1) * Digest.SIZE_BYTES)));
        }
        int first = chunk(m.getFirst());
        return new OriginReading(
                member(m.getSigner()),
                m.getEpoch(),
                size(m.getSizeBytes()),
                new ChunkRun(first, chunk(first + count)),
                hashes,
                text(m.getEndpoint(), SwarmLimits.SOURCE_CHARS),
                m.getAuthentic());
    }

    private static List<ChunkRun> runs(List<Integer> numbers, int max) {
        require(numbers.size() <= 2 * max && numbers.size() % 2 == 0, "runs");
        List<ChunkRun> runs = new ArrayList<>(numbers.size() / 2);
        int at = 0;
        for (int i = 0; i < numbers.size(); i += 2) {
            int first = chunk(at + (long) number(numbers.get(i)));
            at = chunk(first + (long) number(numbers.get(i + 1)));
            runs.add(new ChunkRun(first, at));
        }
        return runs;
    }

    public static Digest digest(ByteString bytes) {
        require(bytes.size() == Digest.SIZE_BYTES, "bytes of a digest");
        return Digest.ofBytes(bytes.toByteArray());
    }

    public static MemberId member(ByteString bytes) {
        require(bytes.size() == ID_BYTES, "bytes of a member's id");
        return new MemberId(HexFormat.of().formatHex(bytes.toByteArray()));
    }

    private static List<MemberId> members(List<ByteString> ids, int max) {
        require(ids.size() <= max, "members");
        return ids.stream().map(SwarmDecoder::member).toList();
    }

    public static String text(String text, int max) {
        require(text.length() <= max && text.chars().noneMatch(Character::isISOControl), "text");
        return text;
    }

    private static int number(int number) {
        require(number >= 0, "a number");
        return number;
    }

    private static int chunk(long chunk) {
        require(chunk >= 0 && chunk <= Chunk.count(Chunk.BLOB_BYTES_MAX), "the number of a chunk");
        return (int) chunk;
    }

    private static long size(long bytes) {
        require(bytes >= 0 && bytes <= Chunk.BLOB_BYTES_MAX, "the size of a blob");
        return bytes;
    }

    private static long nanos(long nanos) {
        return Math.clamp(nanos, 0, Long.MAX_VALUE / 4);
    }

    private static void require(boolean valid, String what) {
        if (!valid) {
            throw new IllegalArgumentException("invalid swarm message: " + what);
        }
    }
}
