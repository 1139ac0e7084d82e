package ringpull.api.control;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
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
import ringpull.core.manifest.ContentPart;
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

    private final Membership membership;
    private final Member self;
    private final Holders ring;
    private final BlobStore store;
    private final Map<Digest, PartialInfo> partials;

    /** The names of private copies, by the digest of their content. */
    private final Map<Digest, Digest> privateNames = new HashMap<>();

    HoldersAnswer(Membership membership, Holders ring, BlobStore store) {
        this.membership = membership;
        this.self = membership.self();
        this.ring = ring;
        this.store = store;
        this.partials = store.partials().stream()
                .collect(Collectors.toMap(PartialInfo::digest, Function.identity(), (one, other) -> one));
    }

    /** Also counts the copies that are stored under these names. Only for administrators. */
    HoldersAnswer withPrivateCopies(Stream<Digest> names) {
        names.filter(Digest::isPrivate).forEach(name -> privateNames.put(name.content(), name));
        return this;
    }

    HoldersReply of(Digest digest) throws InterruptedException {
        search(Stream.of(digest));
        List<HoldersReply.Holder> holders = holders(digest);
        HoldersReply.Blob.Builder blob = blob(digest, holders, ROWS_MAX).setRole("blob");
        Coverage coverage = new Coverage();
        coverage.add(blob.getSizeBytes(), holders);
        return coverage.addTo(
                HoldersReply.newBuilder().setRoot(digest.toString()).addBlobs(blob), membership);
    }

    HoldersReply of(Image image) throws InterruptedException {
        search(image.parts().stream().map(ContentPart::digest));
        HoldersReply.Builder reply = HoldersReply.newBuilder()
                .setImage(image.name().toString())
                .setRoot(image.root().toString());
        int rows = Math.max(1, ROWS_MAX / Math.max(1, image.parts().size()));
        Coverage coverage = new Coverage();
        for (ContentPart part : image.parts()) {
            List<HoldersReply.Holder> holders = holders(part.digest());
            boolean isContent = part.role() != ContentPart.Role.INDEX && part.role() != ContentPart.Role.MANIFEST;
            if (isContent && !part.foreign() && part.sizeBytes() > 0) {
                coverage.add(part.sizeBytes(), holders);
            }
            reply.addBlobs(blob(part.digest(), holders, rows)
                    .setSizeBytes(part.sizeBytes())
                    .setRole(part.role().toString())
                    .setPlatform(part.platform())
                    .setNote(part.foreign() ? "foreign: available only from URLs of its own" : ""));
        }
        return coverage.addTo(reply, membership);
    }

    HoldersReply of(FileSet set) throws InterruptedException {
        search(set.files().stream().flatMap(file -> file.digest().stream()));
        HoldersReply.Builder reply = HoldersReply.newBuilder()
                .setImage(set.name())
                .setRoot(set.version())
                .setNote(set.note());
        int rows = Math.max(1, ROWS_MAX / Math.max(1, set.files().size()));
        Coverage coverage = new Coverage();
        for (ModelFiles.File file : set.files()) {
            List<HoldersReply.Holder> holders = file.digest().map(this::holders).orElse(List.of());
            if (file.sizeBytes() > 0) {
                coverage.add(file.sizeBytes(), holders);
            }
            reply.addBlobs(file.digest()
                    .map(digest -> blob(digest, holders, rows))
                    .orElseGet(HoldersReply.Blob::newBuilder)
                    .setFile(file.path())
                    .setSizeBytes(file.sizeBytes())
                    .setRole("file")
                    .setNote(file.note()));
        }
        return coverage.addTo(reply, membership);
    }

    private void search(Stream<Digest> blobs) throws InterruptedException {
        List<Digest> unknown = blobs.filter(
                        blob -> names(blob).allMatch(name -> ring.holders(name).isEmpty()))
                .flatMap(this::names)
                .limit(SEARCHES_MAX)
                .toList();
        var _ = Tasks.inParallel("find", SEARCHES_MAX, unknown, blob -> () -> ring.find(blob, false));
    }

    private Stream<Digest> names(Digest digest) {
        return Stream.concat(Stream.of(digest), Stream.ofNullable(privateNames.get(digest)));
    }

    /** This node first, and then the others by name. */
    private List<HoldersReply.Holder> holders(Digest digest) {
        List<HoldersReply.Holder> holders = new ArrayList<>();
        names(digest)
                .flatMap(name -> own(name).stream())
                .max(Comparator.comparing(HoldersReply.Holder::getComplete))
                .ifPresent(holders::add);
        names(digest)
                .flatMap(name -> ring.holders(name).stream())
                .filter(holder -> !holder.member().id().equals(self.id()))
                .distinct()
                .sorted(Comparator.comparing(
                                (Holders.Holder holder) -> holder.member().name())
                        .thenComparing(holder -> holder.member().id()))
                .map(holder -> holder(holder.member(), holder.sizeBytes(), holder.sizeBytes(), true))
                .forEach(holders::add);
        return holders;
    }

    private static HoldersReply.Blob.Builder blob(Digest digest, List<HoldersReply.Holder> holders, int rowsMax) {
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
