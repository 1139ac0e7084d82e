package ringpull.cluster.ring.wire;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import ringpull.cluster.ring.Bucket;
import ringpull.cluster.ring.BucketListing;
import ringpull.cluster.ring.Hashes;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.MessageBody;
import ringpull.cluster.ring.RingLimits;
import ringpull.cluster.ring.Version;
import ringpull.core.blob.Digest;
import ringpull.v1.RingAck;
import ringpull.v1.RingBusy;
import ringpull.v1.RingCheck;
import ringpull.v1.RingChecked;
import ringpull.v1.RingCompare;
import ringpull.v1.RingCompared;
import ringpull.v1.RingCompares;
import ringpull.v1.RingFind;
import ringpull.v1.RingFound;
import ringpull.v1.RingListed;
import ringpull.v1.RingListing;
import ringpull.v1.RingMessage;
import ringpull.v1.RingPart;
import ringpull.v1.RingPing;
import ringpull.v1.RingProbe;
import ringpull.v1.RingProbed;
import ringpull.v1.RingRepair;
import ringpull.v1.RingRepaired;
import ringpull.v1.RingVersion;

/** Encodes and decodes the bodies of ring messages for {@link RingCodec}. */
final class MessageBodyCodec {
    /**
     * Maximum number of buckets in a request or listings in a response. Equals the number of buckets in a hash tree.
     */
    private static final int BUCKETS = 1_024;

    private MessageBodyCodec() {}

    static void encode(MessageBody body, RingMessage.Builder wire) {
        switch (body) {
            case MessageBody.Ping() -> wire.setPing(RingPing.getDefaultInstance());
            case MessageBody.Ack() -> wire.setAck(RingAck.getDefaultInstance());
            case MessageBody.Probe(MemberId target) ->
                wire.setProbe(RingProbe.newBuilder().setTarget(RingCodec.encode(target)));
            case MessageBody.Probed(boolean reached, boolean inVain) ->
                wire.setProbed(RingProbed.newBuilder().setReached(reached).setInVain(inVain));
            case MessageBody.Compare(long members, long inventories, int known, long identities) ->
                wire.setCompare(RingCompare.newBuilder()
                        .setMembers(members)
                        .setInventories(inventories)
                        .setKnown(known)
                        .setIdentities(identities));
            case MessageBody.Compared(Hashes members, Hashes inventories, int known, boolean sameMembers) ->
                wire.setCompared(RingCompared.newBuilder()
                        .addAllMembers(longs(members))
                        .addAllInventories(longs(inventories))
                        .setKnown(known)
                        .setSameMembers(sameMembers));
            case MessageBody.Compares compares -> wire.setCompares(encode(compares));
            case MessageBody.Listed(MessageBody.Part part, List<BucketListing> listings, int done) ->
                wire.setListed(RingListed.newBuilder()
                        .setPart(encode(part))
                        .addAllListings(RingCodec.each(listings, MessageBodyCodec::encode))
                        .setDone(done));
            case MessageBody.Repair(List<BucketListing> wanted, List<Version> known, long salt) ->
                wire.setRepair(RingRepair.newBuilder()
                        .addAllWanted(RingCodec.each(wanted, MessageBodyCodec::encode))
                        .addAllKnown(RingCodec.each(known, MessageBodyCodec::encode))
                        .setSalt(salt));
            case MessageBody.Repaired(List<Version> wanted) ->
                wire.setRepaired(
                        RingRepaired.newBuilder().addAllWanted(RingCodec.each(wanted, MessageBodyCodec::encode)));
            case MessageBody.Busy() -> wire.setBusy(RingBusy.getDefaultInstance());
            case MessageBody.Check() -> wire.setCheck(RingCheck.getDefaultInstance());
            case MessageBody.Checked(String problem) ->
                wire.setChecked(RingChecked.newBuilder().setProblem(problem));
            case MessageBody.Find(List<Digest> digests, boolean isForGroup) ->
                wire.setFind(RingFind.newBuilder()
                        .addAllDigests(RingCodec.each(digests, digest -> ByteString.copyFrom(digest.bytes())))
                        .setForGroup(isForGroup));
            case MessageBody.Found(List<MessageBody.Holding> holdings) ->
                wire.setFound(
                        RingFound.newBuilder().addAllHoldings(RingCodec.each(holdings, MessageBodyCodec::encode)));
            case MessageBody.Unknown() -> {}
        }
    }

    static MessageBody decode(RingMessage wire) {
        return switch (wire.getBodyCase()) {
            case PING -> new MessageBody.Ping();
            case ACK -> new MessageBody.Ack();
            case PROBE -> new MessageBody.Probe(RingCodec.decode(wire.getProbe().getTarget()));
            case PROBED ->
                new MessageBody.Probed(
                        wire.getProbed().getReached(), wire.getProbed().getInVain());
            case COMPARE ->
                new MessageBody.Compare(
                        wire.getCompare().getMembers(),
                        wire.getCompare().getInventories(),
                        wire.getCompare().getKnown(),
                        wire.getCompare().getIdentities());
            case COMPARED ->
                new MessageBody.Compared(
                        hashes(wire.getCompared().getMembersList()),
                        hashes(wire.getCompared().getInventoriesList()),
                        wire.getCompared().getKnown(),
                        wire.getCompared().getSameMembers());
            case COMPARES -> decode(wire.getCompares());
            case LISTED ->
                new MessageBody.Listed(
                        decode(wire.getListed().getPart()),
                        listings(wire.getListed().getListingsList()),
                        wire.getListed().getDone());
            case REPAIR ->
                new MessageBody.Repair(
                        listings(wire.getRepair().getWantedList()),
                        versions(wire.getRepair().getKnownList()),
                        wire.getRepair().getSalt());
            case REPAIRED ->
                new MessageBody.Repaired(versions(wire.getRepaired().getWantedList()));
            case BUSY -> new MessageBody.Busy();
            case CHECK -> new MessageBody.Check();
            case CHECKED -> new MessageBody.Checked(wire.getChecked().getProblem());
            case FIND -> decode(wire.getFind());
            case FOUND -> decode(wire.getFound());
            case BODY_NOT_SET -> new MessageBody.Unknown();
        };
    }

    private static MessageBody.Find decode(RingFind wire) {
        RingCodec.atMost(wire.getDigestsCount(), RingLimits.DIGESTS_PER_FIND);
        return new MessageBody.Find(
                RingCodec.each(wire.getDigestsList(), digest -> Digest.ofBytes(digest.toByteArray())),
                wire.getForGroup());
    }

    private static RingFound.Holding encode(MessageBody.Holding holding) {
        return RingFound.Holding.newBuilder()
                .setDigest(ByteString.copyFrom(holding.digest().bytes()))
                .setMember(RingCodec.encode(holding.member()))
                .setSizeBytes(holding.sizeBytes())
                .build();
    }

    private static MessageBody.Found decode(RingFound wire) {
        RingCodec.atMost(wire.getHoldingsCount(), RingLimits.HOLDINGS_PER_MESSAGE);
        return new MessageBody.Found(RingCodec.each(
                wire.getHoldingsList(),
                holding -> new MessageBody.Holding(
                        Digest.ofBytes(holding.getDigest().toByteArray()),
                        RingCodec.decode(holding.getMember()),
                        holding.getSizeBytes())));
    }

    private static RingCompares encode(MessageBody.Compares compares) {
        RingCompares.Builder wire =
                RingCompares.newBuilder().setPart(encode(compares.part())).setSalt(compares.salt());
        for (Bucket bucket : compares.buckets()) {
            if (!bucket.wide()) {
                wire.addBuckets(bucket.number()).addHashes(bucket.hash());
            }
        }
        for (Bucket bucket : compares.buckets()) {
            if (bucket.wide()) {
                wire.addGroups(bucket.number()).addHashes(bucket.hash());
            }
        }
        return wire.build();
    }

    private static MessageBody.Compares decode(RingCompares wire) {
        int narrow = wire.getBucketsCount();
        int count = narrow + wire.getGroupsCount();
        RingCodec.atMost(narrow, BUCKETS);
        RingCodec.atMost(count, BUCKETS);
        if (wire.getHashesCount() != count) {
            throw RingCodec.invalid("buckets whose lists differ in length");
        }
        List<Bucket> buckets = new ArrayList<>(count);
        for (int i = 0; i < count; i++) {
            boolean wide = i >= narrow;
            int number = wide ? wire.getGroups(i - narrow) : wire.getBuckets(i);
            buckets.add(new Bucket(number, wide, wire.getHashes(i)));
        }
        return new MessageBody.Compares(decode(wire.getPart()), buckets, wire.getSalt());
    }

    private static RingListing encode(BucketListing listing) {
        RingListing.Builder wire = RingListing.newBuilder()
                .setBucket(listing.number())
                .setWide(listing.wide())
                .addAllDead(longs(listing.dead()));
        return switch (listing.form()) {
            case HASHES -> wire.addAllCounted(longs(listing.counted())).build();
            case BRIEF -> wire.setBrief(shorts(listing.counted())).build();
            case STATES -> wire.addAllStates(longs(listing.counted())).build();
        };
    }

    private static List<BucketListing> listings(List<RingListing> wire) {
        RingCodec.atMost(wire.size(), BUCKETS);
        return RingCodec.each(wire, MessageBodyCodec::decode);
    }

    private static BucketListing decode(RingListing wire) {
        boolean brief = !wire.getBrief().isEmpty();
        boolean states = wire.getStatesCount() > 0;
        return new BucketListing(
                wire.getBucket(),
                wire.getWide(),
                brief ? BucketListing.Form.BRIEF : states ? BucketListing.Form.STATES : BucketListing.Form.HASHES,
                brief ? hashes(wire.getBrief()) : hashes(states ? wire.getStatesList() : wire.getCountedList()),
                hashes(wire.getDeadList()));
    }

    private static RingVersion encode(Version version) {
        return RingVersion.newBuilder()
                .setMember(RingCodec.encode(version.member()))
                .setEpoch(version.epoch())
                .setInventory(version.inventory())
                .setSegment(version.segment())
                .build();
    }

    private static List<Version> versions(List<RingVersion> wire) {
        RingCodec.atMost(wire.size(), RingLimits.VERSIONS_PER_MESSAGE);
        return RingCodec.each(
                wire,
                version -> new Version(
                        RingCodec.decode(version.getMember()),
                        version.getEpoch(),
                        version.getInventory(),
                        version.getSegment()));
    }

    private static RingPart encode(MessageBody.Part part) {
        return switch (part) {
            case MEMBERS -> RingPart.RING_PART_MEMBERS;
            case INVENTORIES -> RingPart.RING_PART_INVENTORIES;
            case STATES -> RingPart.RING_PART_STATES;
        };
    }

    private static MessageBody.Part decode(RingPart part) {
        return switch (part) {
            case RING_PART_MEMBERS -> MessageBody.Part.MEMBERS;
            case RING_PART_INVENTORIES -> MessageBody.Part.INVENTORIES;
            case RING_PART_STATES -> MessageBody.Part.STATES;
            case RING_PART_UNSPECIFIED, UNRECOGNIZED -> throw RingCodec.invalid("an unknown kind of part");
        };
    }

    private static List<Long> longs(Hashes hashes) {
        List<Long> longs = new ArrayList<>(hashes.size());
        for (int i = 0; i < hashes.size(); i++) {
            longs.add(hashes.at(i));
        }
        return longs;
    }

    private static ByteString shorts(Hashes hashes) {
        ByteBuffer bytes = ByteBuffer.allocate(Short.BYTES * hashes.size());
        for (int i = 0; i < hashes.size(); i++) {
            bytes.putShort((short) hashes.at(i));
        }
        return ByteString.copyFrom(bytes.flip());
    }

    private static Hashes hashes(ByteString shorts) {
        if (shorts.size() % Short.BYTES != 0) {
            throw RingCodec.invalid("short hashes that are not 2 bytes long");
        }
        RingCodec.atMost(shorts.size() / Short.BYTES, RingLimits.ENTRIES_PER_BUCKET);
        ByteBuffer bytes = shorts.asReadOnlyByteBuffer();
        long[] hashes = new long[shorts.size() / Short.BYTES];
        Arrays.setAll(hashes, i -> Short.toUnsignedLong(bytes.getShort()));
        return Hashes.of(hashes);
    }

    private static Hashes hashes(List<Long> wire) {
        RingCodec.atMost(wire.size(), RingLimits.HASHES_PER_MESSAGE);
        return Hashes.of(wire.stream().mapToLong(Long::longValue).toArray());
    }
}
