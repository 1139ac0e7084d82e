package ringpull.cluster.blame;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.cluster.ring.LadderSignature;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.swarm.OriginReading;
import ringpull.cluster.swarm.Statement;
import ringpull.core.blob.Digest;
import ringpull.core.files.RotatedFile;
import ringpull.core.text.Mapper;

/**
 * Logs every fault with its evidence and the resulting rulings, as one line of JSON each. A full file is rotated to
 * {@code audit.log.1}, replacing the previous one. Thread-safe.
 */
final class AuditLog {
    /** Size at which the file is rotated. At most two files exist. */
    static final long FILE_BYTES_MAX = 8L << 20;

    private static final Logger log = LoggerFactory.getLogger(AuditLog.class);

    private final Optional<RotatedFile> file;
    private final InstantSource clock;

    private AuditLog(Optional<RotatedFile> file, InstantSource clock) {
        this.file = file;
        this.clock = clock;
    }

    static AuditLog none(InstantSource clock) {
        return new AuditLog(Optional.empty(), clock);
    }

    static AuditLog in(Path file, InstantSource clock) {
        return new AuditLog(Optional.of(new RotatedFile(file, FILE_BYTES_MAX, 1)), clock);
    }

    synchronized void write(Fault fault, List<Ruling> rulings) {
        if (file.isEmpty()) {
            return;
        }
        ObjectNode entry =
                Mapper.JSON.createObjectNode().put("at", clock.instant().toString());
        evidence(entry, fault);
        ArrayNode list = entry.putArray("rulings");
        rulings.forEach(ruling -> ruling(list.addObject(), ruling));
        try {
            file.get().append(Mapper.JSON.writeValueAsString(entry));
        } catch (IOException e) {
            log.warn("cannot write to the audit log {}: {}", file.get().path(), e.toString());
        }
    }

    private static void evidence(ObjectNode entry, Fault fault) {
        switch (fault) {
            case Fault.WrongChunk f ->
                chunk(entry, "wrong_chunk", f.from(), f.digest(), f.chunk())
                        .put("channel", f.channel().name().toLowerCase(java.util.Locale.ROOT))
                        .put("proven", f.verified());
            case Fault.ReadAgain f ->
                chunk(entry, "read_again_over_tls", f.from(), f.digest(), f.chunk())
                        .put("right", f.right())
                        .put("proven", f.verified());
            case Fault.FalseStatement f -> {
                chunk(entry, "false_statement", f.statement().signer(), f.digest(), f.chunk())
                        .put("proven_hash", f.right().toString());
                statement(entry.putObject("statement"), f.statement());
            }
            case Fault.FalseLadder f -> about(entry, "false_ladder", f.from(), f.digest());
            case Fault.FalseLadderSignature f ->
                signature(about(entry, "false_word", f.signature().signer(), f.digest()), f.signature())
                        .put("proven_hash", f.right().map(Digest::toString).orElse(""));
            case Fault.ForgedStatement f ->
                about(entry, "forged_statement", f.from(), f.digest()).put("why", f.why());
            case Fault.Slow f -> about(entry, "slow", f.from(), f.digest());
            case Fault.OriginWrong f ->
                entry.put("fault", "origin_wrong").put("digest", f.digest().toString());
        }
    }

    private static ObjectNode about(ObjectNode entry, String fault, MemberId member, Digest digest) {
        return entry.put("fault", fault).put("member", member.hex()).put("digest", digest.toString());
    }

    private static ObjectNode chunk(ObjectNode entry, String fault, MemberId member, Digest digest, int chunk) {
        return about(entry, fault, member, digest).put("chunk", chunk);
    }

    /** Writes everything needed to verify the statement's signature. */
    private static void statement(ObjectNode to, Statement statement) {
        OriginReading reading = statement.reading();
        to.put("epoch", reading.epoch())
                .put("size", reading.sizeBytes())
                .put("first_chunk", reading.run().first())
                .put("endpoint", reading.endpoint())
                .put("authentic", reading.authentic());
        ArrayNode hashes = to.putArray("hashes");
        reading.hashes().forEach(hash -> hashes.add(hash.toString()));
        to.put("signature", Base64.getEncoder().encodeToString(statement.signature()))
                .put("certificates", Base64.getEncoder().encodeToString(statement.certificates()));
    }

    /** Writes everything needed to verify the signature on a ladder part. */
    private static ObjectNode signature(ObjectNode to, LadderSignature signature) {
        to.putObject("word")
                .put("epoch", signature.epoch())
                .put("first_page", signature.firstPage())
                .put("rungs", signature.rungs())
                .put("hash", signature.hash().toString())
                .put("signature", signature.signature())
                .put("certificates", signature.certificates());
        return to;
    }

    private static void ruling(ObjectNode to, Ruling ruling) {
        switch (ruling) {
            case Ruling.ReadOverTls r ->
                to.put("ruling", "read_over_tls").put("member", r.from().hex()).put("chunk", r.chunk());
            case Ruling.PathLowered r -> limited(to, "path_lowered", r.member(), r.untilMillis(), r.reason());
            case Ruling.Lowered r -> limited(to, "lowered", r.member(), r.untilMillis(), r.reason());
            case Ruling.Quarantined r -> limited(to, "quarantined", r.member(), r.untilMillis(), r.reason());
            case Ruling.OriginInconsistent r ->
                to.put("ruling", "origin_inconsistent")
                        .put("digest", r.digest().toString())
                        .put("reason", r.reason());
        }
    }

    private static void limited(ObjectNode to, String ruling, MemberId member, long untilMillis, String reason) {
        to.put("ruling", ruling)
                .put("member", member.hex())
                .put("until", Instant.ofEpochMilli(untilMillis).toString())
                .put("reason", reason);
    }
}
