package ringpull.cluster.swarm.wire;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.swarm.ChunkRun;
import ringpull.cluster.swarm.OriginReading;
import ringpull.cluster.swarm.PullMessage;
import ringpull.cluster.swarm.RunLease;
import ringpull.cluster.swarm.Statement;
import ringpull.core.blob.Digest;
import ringpull.v1.SwarmAlive;
import ringpull.v1.SwarmAllow;
import ringpull.v1.SwarmBye;
import ringpull.v1.SwarmGrant;
import ringpull.v1.SwarmHave;
import ringpull.v1.SwarmHello;
import ringpull.v1.SwarmLease;
import ringpull.v1.SwarmMessage;
import ringpull.v1.SwarmNeed;
import ringpull.v1.SwarmOriginAdvice;
import ringpull.v1.SwarmProbe;
import ringpull.v1.SwarmReport;
import ringpull.v1.SwarmStatement;
import ringpull.v1.SwarmTrouble;

/** Writes swarm messages as protobuf. */
public final class SwarmEncoder {
    private SwarmEncoder() {}

    static SwarmMessage encode(PullMessage message) {
        SwarmMessage.Builder to = SwarmMessage.newBuilder();
        switch (message) {
            case PullMessage.Report m -> to.setDigest(bytes(m.digest())).setReport(report(m));
            case PullMessage.Grant m -> to.setDigest(bytes(m.digest())).setGrant(grant(m));
            case PullMessage.Hello m ->
                to.setDigest(bytes(m.digest()))
                        .setHello(SwarmHello.newBuilder()
                                .setReply(m.reply())
                                .setLadder(m.ladder())
                                .addAllHave(numbers(m.have()))
                                .addAllStatements(statementsOf(m.statements())));
            case PullMessage.Have m ->
                to.setDigest(bytes(m.digest()))
                        .setHave(SwarmHave.newBuilder()
                                .setLadder(m.ladder())
                                .addAllRuns(numbers(m.runs()))
                                .addAllStatements(statementsOf(m.statements())));
            case PullMessage.Bye m ->
                to.setDigest(bytes(m.digest())).setBye(SwarmBye.newBuilder().setGone(m.gone()));
            case PullMessage.Probe m ->
                to.setProbe(SwarmProbe.newBuilder()
                        .setTarget(bytes(m.target()))
                        .setAsker(bytes(m.asker()))
                        .setNonce(m.nonce()));
            case PullMessage.Alive m ->
                to.setAlive(SwarmAlive.newBuilder()
                        .setTarget(bytes(m.target()))
                        .setAsker(bytes(m.asker()))
                        .setNonce(m.nonce()));
            case PullMessage.Need m ->
                to.setDigest(bytes(m.digest()))
                        .setNeed(SwarmNeed.newBuilder()
                                .setRegistry(m.registry())
                                .setStreams(m.streams())
                                .setAddedStreams(m.addedStreams())
                                .setHops(m.hops())
                                .setHome(bytes(m.home())));
            case PullMessage.Allow m ->
                to.setDigest(bytes(m.digest()))
                        .setAllow(SwarmAllow.newBuilder()
                                .setRegistry(m.registry())
                                .setStreams(m.streams())
                                .setAddedStreams(m.addedStreams()));
        }
        return to.build();
    }

    private static SwarmReport report(PullMessage.Report m) {
        SwarmReport.Builder to = SwarmReport.newBuilder()
                .setScope(m.route().scope())
                .setPuller(bytes(m.route().puller()))
                .setRack(m.route().rack())
                .setHops(m.route().hops())
                .setNonce(m.registered().nonce())
                .setSource(m.upstream().source())
                .setHeld(m.progress().heldChunks())
                .addAllHave(numbers(m.progress().have()))
                .addAllLeases(all(m.leases().active(), SwarmEncoder::lease))
                .addAllEnded(m.leases().ended())
                .setSlots(m.leases().limit())
                .setStreams(m.leases().demand().streams())
                .setChunkNanos(m.leases().demand().nanosPerChunk())
                .setNeighbours(m.neighbours().count())
                .setVeteran(m.registered().isReregistering())
                .addAllContacts(all(m.neighbours().contacts(), SwarmEncoder::bytes))
                .addAllSilent(all(m.registered().silentHomes(), SwarmEncoder::bytes))
                .setSlowHolders(m.upstream().trouble() == PullMessage.Trouble.SLOW_HOLDERS)
                .setTrouble(
                        switch (m.upstream().trouble()) {
                            case NONE, SLOW_HOLDERS -> SwarmTrouble.SWARM_TROUBLE_UNSPECIFIED;
                            case BUSY -> SwarmTrouble.SWARM_TROUBLE_BUSY;
                            case REFUSED -> SwarmTrouble.SWARM_TROUBLE_REFUSED;
                        });
        m.upstream().pause().map(PauseCodec::encode).ifPresent(to::setPause);
        if (m.progress().sizeBytes() >= 0) {
            to.setSizeBytes(m.progress().sizeBytes());
        }
        return to.build();
    }

    private static SwarmGrant grant(PullMessage.Grant m) {
        SwarmGrant.Builder to = SwarmGrant.newBuilder()
                .setScope(m.scope())
                .setNonce(m.nonce())
                .addAllLeases(all(m.leases(), SwarmEncoder::lease))
                .addAllNeighbours(all(m.neighbours(), SwarmEncoder::bytes))
                .setPullers(m.pullers().all())
                .setFinished(m.pullers().finished())
                .setOtherRacks(m.pullers().otherRacks())
                .setReportNanos(m.reportIntervalNanos())
                .addAllAsked(numbers(m.queriedRuns()))
                .addAllAbroad(numbers(m.inOtherRacks()))
                .addAllLeasedToOtherRacks(numbers(m.leasedToOtherRacks()))
                .setOriginAdvice(
                        switch (m.advice()) {
                            case NONE -> SwarmOriginAdvice.SWARM_ORIGIN_ADVICE_NONE;
                            case PROBE -> SwarmOriginAdvice.SWARM_ORIGIN_ADVICE_PROBE;
                            case WAIT -> SwarmOriginAdvice.SWARM_ORIGIN_ADVICE_WAIT;
                            case USE -> SwarmOriginAdvice.SWARM_ORIGIN_ADVICE_USE;
                        })
                .setHopeless(m.isRefusedByOrigin());
        m.pause().map(PauseCodec::encode).ifPresent(to::setPause);
        if (m.sizeBytes() >= 0) {
            to.setSizeBytes(m.sizeBytes());
        }
        return to.build();
    }

    private static SwarmLease lease(RunLease lease) {
        return SwarmLease.newBuilder()
                .setId(lease.id())
                .setAbroad(lease.kind() == RunLease.Kind.CROSS_RACK)
                .setFirst(lease.first())
                .setNext(lease.next())
                .setEnd(lease.end())
                .setStillNanos(Math.max(0, lease.stalledNanos()))
                .build();
    }

    private static List<SwarmStatement> statementsOf(List<Statement> statements) {
        Map<MemberId, byte[]> sent = new HashMap<>();
        List<SwarmStatement> to = new ArrayList<>(statements.size());
        for (Statement statement : statements) {
            byte[] certificates = statement.certificates();
            boolean again = Arrays.equals(sent.put(statement.signer(), certificates), certificates);
            to.add(statement(statement, again ? new byte[0] : certificates));
        }
        return to;
    }

    private static SwarmStatement statement(Statement statement, byte[] certificates) {
        OriginReading reading = statement.reading();
        ByteBuffer hashes = ByteBuffer.allocate(reading.hashes().size() * Digest.SIZE_BYTES);
        reading.hashes().forEach(hash -> hashes.put(hash.bytes()));
        return SwarmStatement.newBuilder()
                .setSigner(bytes(reading.reader()))
                .setEpoch(reading.epoch())
                .setSizeBytes(reading.sizeBytes())
                .setFirst(reading.run().first())
                .setHashes(ByteString.copyFrom(hashes.flip()))
                .setEndpoint(reading.endpoint())
                .setAuthentic(reading.authentic())
                .setCertificates(ByteString.copyFrom(certificates))
                .setSignature(ByteString.copyFrom(statement.signature()))
                .build();
    }

    public static ByteString bytes(Digest digest) {
        return ByteString.copyFrom(digest.bytes());
    }

    public static ByteString bytes(MemberId id) {
        return ByteString.copyFrom(HexFormat.of().parseHex(id.hex()));
    }

    private static <A, B> List<B> all(List<A> from, Function<A, B> each) {
        return from.stream().map(each).toList();
    }

    private static List<Integer> numbers(List<ChunkRun> runs) {
        List<Integer> numbers = new ArrayList<>(2 * runs.size());
        int at = 0;
        for (ChunkRun run : runs) {
            numbers.add(run.first() - at);
            numbers.add(run.count());
            at = run.end();
        }
        return numbers;
    }
}
