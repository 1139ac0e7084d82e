package ringpull.catalog.publish.record;

import com.google.common.base.Ascii;
import com.google.protobuf.ByteString;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import ringpull.catalog.publish.record.NameRecord.Setting;
import ringpull.catalog.publish.record.Witnesses.Witness;
import ringpull.cluster.swarm.wire.SwarmDecoder;
import ringpull.cluster.swarm.wire.SwarmEncoder;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.v1.PublishedVersion;
import ringpull.v1.PublishedVersion.Delta;
import ringpull.v1.PublishedVersion.Publication;
import ringpull.v1.PublishedVersion.Terms;

/** Converts between a name's record and its message. */
public final class RecordCodec {
    public static final int DELTAS_MAX = 1_024;

    /** The limits for the base files of one delta and of a version. The first bounds open files, and the second the size of a record. */
    public static final int BASES_PER_DELTA_MAX = 256;

    public static final int BASES_MAX = 4 * DELTAS_MAX;

    private static final int NAME_CHARS_MAX = 255;

    /** A namespace, a slash and a Pod's name. */
    private static final int POD_CHARS_MAX = 317;

    /** For all versions together. */
    private static final int HOLDERS_MAX = 256;

    private static final long SERIAL_MAX = Long.MAX_VALUE / 2;

    private RecordCodec() {}

    /** Equal for equal records. */
    public static ByteString fingerprint(NameRecord record) {
        return ByteString.copyFrom(Digest.of(encode(record).toByteArray()).bytes());
    }

    public static PublishedVersion encode(NameRecord record) {
        PublishedVersion.Builder message = PublishedVersion.newBuilder()
                .setName(record.name())
                .addAllDeltas(record.deltas())
                .setCopies(encode(record.copies()))
                .setKeep(encode(record.keep()))
                .setRemovedUpTo(record.removedUpTo())
                .setWitnessesSerial(record.witnesses().serial())
                .addAllWitnesses(encode(record.witnesses().members()))
                .addAllLostWitnesses(encode(record.witnesses().lost()));
        int holders = 0;
        for (NameVersion version : record.versions()) {
            holders += version.holders().size();
            Terms.Builder terms = Terms.newBuilder()
                    .setState(Terms.State.valueOf(version.state().name()))
                    .setCopies(version.copies())
                    .setIsPromised(version.isPromised())
                    .addAllHolders(holders <= HOLDERS_MAX ? version.holders() : List.of())
                    .setPod(version.pod());
            String root = version.root().toString();
            if (message.hasTerms()) {
                message.addEarlierRoots(root)
                        .addEarlierPublicationsBuilder()
                        .setRoot(root)
                        .setStamp(version.stamp())
                        .setPublisher(version.publisher())
                        .setTerms(terms);
            } else {
                message.setRoot(root)
                        .setStamp(version.stamp())
                        .setPublisher(version.publisher())
                        .setTerms(terms);
            }
        }
        return message.build();
    }

    private static PublishedVersion.Setting.Builder encode(Setting setting) {
        return PublishedVersion.Setting.newBuilder().setStamp(setting.stamp()).setValue(setting.value());
    }

    private static List<PublishedVersion.Witness> encode(List<Witness> witnesses) {
        return witnesses.stream()
                .map(witness -> PublishedVersion.Witness.newBuilder()
                        .setId(SwarmEncoder.bytes(witness.id()))
                        .setName(witness.name())
                        .build())
                .toList();
    }

    /**
     * Returns a record of bounded size. {@link Digest#parse} rejects the names of private blobs.
     *
     * @throws IllegalArgumentException if the message is invalid
     */
    public static NameRecord decode(PublishedVersion message) {
        if (message.getStamp() <= 0 || message.getWitnessesSerial() > SERIAL_MAX) {
            throw new IllegalArgumentException("the record has no stamp, or an invalid list of witnesses");
        }
        Map<String, Publication> publications = message.getEarlierPublicationsList().stream()
                .limit(NameRecord.VERSIONS_MAX)
                .collect(Collectors.toMap(Publication::getRoot, one -> one, (first, _) -> first, HashMap::new));
        List<NameVersion> versions = new ArrayList<>();
        versions.add(version(message.getRoot(), message.getStamp(), message.getPublisher(), message.getTerms()));
        Set<String> seen = new HashSet<>(Set.of(message.getRoot()));
        for (String root : message.getEarlierRootsList()) {
            if (versions.size() < NameRecord.VERSIONS_MAX && seen.add(root)) {
                Publication known = publications.getOrDefault(root, Publication.getDefaultInstance());
                long stamp = known.getStamp() > 0 ? known.getStamp() : NameVersion.UNDATED_MAX - versions.size();
                versions.add(
                        version(root, Math.min(stamp, message.getStamp()), known.getPublisher(), known.getTerms()));
            }
        }
        return new NameRecord(
                ImageName.checkPublished(message.getName()),
                versions,
                deltas(message.getDeltasList()),
                setting(message.getCopies(), 1, NameRecord.COPIES_MAX),
                setting(message.getKeep(), 0, Integer.MAX_VALUE),
                Math.max(0, message.getRemovedUpTo()),
                new Witnesses(
                        Math.max(0, message.getWitnessesSerial()),
                        witnesses(message.getWitnessesList()),
                        witnesses(message.getLostWitnessesList())));
    }

    private static NameVersion version(String root, long stamp, String publisher, Terms terms) {
        return new NameVersion(
                Digest.parse(root),
                stamp,
                nodeName(publisher),
                Ascii.truncate(terms.getPod(), POD_CHARS_MAX, ""),
                Math.clamp(terms.getCopies(), 0, NameRecord.COPIES_MAX),
                terms.getIsPromised(),
                terms.getHoldersList().stream()
                        .limit(NameRecord.COPIES_MAX)
                        .map(RecordCodec::nodeName)
                        .toList(),
                NameVersion.State.valueOf(terms.getState().name()));
    }

    private static String nodeName(String text) {
        return Ascii.truncate(text, NAME_CHARS_MAX, "");
    }

    private static Setting setting(PublishedVersion.Setting setting, int least, int most) {
        return setting.getStamp() > 0
                ? new Setting(setting.getStamp(), Math.clamp(setting.getValue(), least, most))
                : Setting.UNSET;
    }

    private static List<Witness> witnesses(List<PublishedVersion.Witness> sent) {
        return sent.stream()
                .limit(Witnesses.MAX)
                .map(witness -> new Witness(SwarmDecoder.member(witness.getId()), nodeName(witness.getName())))
                .toList();
    }

    /**
     * Returns copies without unknown fields.
     *
     * @throws IllegalArgumentException if they are invalid
     */
    public static List<Delta> deltas(List<Delta> sent) {
        List<Delta> deltas = new ArrayList<>();
        int bases = 0;
        for (Delta delta : sent) {
            bases += 1 + delta.getMoreBaseDigestsCount();
            if (deltas.size() == DELTAS_MAX
                    || bases > BASES_MAX
                    || delta.getMoreBaseDigestsCount() >= BASES_PER_DELTA_MAX) {
                throw new IllegalArgumentException("the version has too many deltas, or they have too many base files");
            }
            if (delta.getDeltaBytes() <= 0
                    || delta.getDeltaBytes() > delta.getFileBytes() / 2
                    || delta.getFileBytes() > Chunk.BLOB_BYTES_MAX) {
                throw new IllegalArgumentException("a delta has an invalid size");
            }
            deltas.add(Delta.newBuilder()
                    .setFileDigest(Digest.parse(delta.getFileDigest()).toString())
                    .setFileBytes(delta.getFileBytes())
                    .setBaseDigest(Digest.parse(delta.getBaseDigest()).toString())
                    .addAllMoreBaseDigests(delta.getMoreBaseDigestsList().stream()
                            .map(base -> Digest.parse(base).toString())
                            .toList())
                    .setDeltaDigest(Digest.parse(delta.getDeltaDigest()).toString())
                    .setDeltaBytes(delta.getDeltaBytes())
                    .build());
        }
        return deltas;
    }
}
