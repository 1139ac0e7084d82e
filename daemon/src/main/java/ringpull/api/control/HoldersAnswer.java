package ringpull.api.control;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.catalog.hub.ModelFiles;
import ringpull.catalog.image.Image;
import ringpull.cluster.ring.Holders;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.Membership;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Tasks;
import ringpull.core.manifest.ImagePart;
import ringpull.store.BlobStore;
import ringpull.store.BlobStore.PartialInfo;
import ringpull.store.BlobSummary;
import ringpull.v1.HoldersReply;

/** Builds the reply to {@code holders} from this node's store and the other members' inventories. */
final class HoldersAnswer {
    /** Limit of rows in a reply. Each blob gets an equal share, and its exact number of holders. */
    static final int ROWS_MAX = 50_000;

    /** Limit of blobs without a known holder about which other members are asked. */
    private static final int SEARCHES_MAX = 1_024;

    private final Member self;
    private final Holders ring;
    private final BlobStore store;
    private final Map<Digest, PartialInfo> partials;

    HoldersAnswer(Membership membership, Holders ring, BlobStore store) {
        this.self = membership.self();
        this.ring = ring;
        this.store = store;
        this.partials = store.partials().stream()
                .collect(Collectors.toMap(PartialInfo::digest, Function.identity(), (one, other) -> one));
    }

    HoldersReply of(Digest digest) throws InterruptedException {
        search(Stream.of(digest));
        return HoldersReply.newBuilder()
                .setRoot(digest.toString())
                .addBlobs(blob(digest, ROWS_MAX).setRole("blob"))
                .build();
    }

    HoldersReply of(Image image) throws InterruptedException {
        search(image.parts().stream().map(ImagePart::digest));
        HoldersReply.Builder reply = HoldersReply.newBuilder()
                .setImage(image.name().toString())
                .setRoot(image.root().toString());
        int rows = Math.max(1, ROWS_MAX / Math.max(1, image.parts().size()));
        for (ImagePart part : image.parts()) {
            reply.addBlobs(blob(part.digest(), rows)
                    .setSizeBytes(part.sizeBytes())
                    .setRole(part.role().toString())
                    .setPlatform(part.platform())
                    .setNote(part.foreign() ? "foreign: available only from URLs of its own" : ""));
        }
        return reply.build();
    }

    HoldersReply of(ModelFiles model) throws InterruptedException {
        search(model.files().stream().flatMap(file -> file.digest().stream()));
        HoldersReply.Builder reply = HoldersReply.newBuilder()
                .setImage(model.name().toString())
                .setRoot(model.commit())
                .setNote(note(model));
        int rows = Math.max(1, ROWS_MAX / model.files().size());
        for (ModelFiles.File file : model.files()) {
            reply.addBlobs(file.digest()
                    .map(digest -> blob(digest, rows))
                    .orElseGet(HoldersReply.Blob::newBuilder)
                    .setFile(file.path())
                    .setSizeBytes(file.sizeBytes())
                    .setRole("file")
                    .setNote(file.note()));
        }
        return reply.build();
    }

    private void search(Stream<Digest> blobs) throws InterruptedException {
        List<Digest> unknown = blobs.filter(blob -> ring.holders(blob).isEmpty())
                .limit(SEARCHES_MAX)
                .toList();
        var _ = Tasks.inParallel("find", SEARCHES_MAX, unknown, blob -> () -> ring.find(blob, false));
    }

    /** States the age of a stale hub response; empty if the response is current. */
    static String note(ModelFiles model) {
        return model.age()
                .map(age -> "the hub is unavailable; using its response from " + age.toMinutes() + " min ago")
                .orElse("");
    }

    private HoldersReply.Blob.Builder blob(Digest digest, int rowsMax) {
        List<HoldersReply.Holder> holders = new ArrayList<>();
        own(digest).ifPresent(holders::add);
        ring.holders(digest).stream()
                .filter(holder -> !holder.member().id().equals(self.id()))
                .sorted(Comparator.comparing(
                                (Holders.Holder holder) -> holder.member().name())
                        .thenComparing(holder -> holder.member().id()))
                .map(holder -> holder(holder.member(), holder.sizeBytes(), holder.sizeBytes(), true))
                .forEach(holders::add);
        long sizeBytes = holders.isEmpty() ? 0 : holders.getFirst().getSizeBytes();
        return HoldersReply.Blob.newBuilder()
                .setDigest(digest.toString())
                .setSizeBytes(sizeBytes)
                .addAllHolders(holders.subList(0, Math.min(holders.size(), rowsMax)))
                .setHoldersTotal(holders.size());
    }

    private Optional<HoldersReply.Holder> own(Digest digest) {
        Optional<BlobSummary> stored = store.summary(digest);
        if (stored.isPresent()) {
            long sizeBytes = stored.get().sizeBytes();
            return Optional.of(holder(self, sizeBytes, sizeBytes, true));
        }
        return Optional.ofNullable(partials.get(digest))
                .map(partial -> holder(self, partial.sizeBytes(), partial.presentBytes(), false));
    }

    private HoldersReply.Holder holder(Member member, long sizeBytes, long presentBytes, boolean complete) {
        return HoldersReply.Holder.newBuilder()
                .setMember(member.name())
                .setId(member.id().hex())
                .setRack(member.rack())
                .setZone(member.zone())
                .setSizeBytes(sizeBytes)
                .setPresentBytes(presentBytes)
                .setComplete(complete)
                .setSelf(member.id().equals(self.id()))
                .build();
    }
}
