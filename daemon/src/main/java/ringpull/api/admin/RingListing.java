package ringpull.api.admin;

import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.IntPredicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import ringpull.core.blob.Reference;
import ringpull.core.text.HostList;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.v1.ListEntry;
import ringpull.v1.ListEntryOrBuilder;
import ringpull.v1.ListReply;
import ringpull.v1.MissedNode;

/** Merges the listings of several nodes into one row for each version of a name. */
final class RingListing {
    private static final int HOLDERS_NAMED_MAX = 8;
    private static final int ROWS_WITH_LACKING_MAX = 256;
    private static final int TEXT_CHARS_MAX = 4_096;
    private static final Set<String> OWNERS =
            Stream.of(PinOwner.Kind.values()).map(String::valueOf).collect(Collectors.toSet());

    /** From the worst to the best. */
    private static final List<String> OUTAGES = List.of(RowDetails.NONE, RowDetails.RECORDED, RowDetails.PINNED);

    /** Limit for the text of all rows, so that no member can exhaust this node's memory. */
    private static final long CHARS_MAX = 12 << 20;

    private final Map<String, ListEntry.Builder> rows = new HashMap<>();
    private final ListReply.Builder reply = ListReply.newBuilder();
    private long chars;
    private int leftOut;

    /** The nodes that have answered. */
    private final List<String> nodes = new ArrayList<>();

    private final IdentityHashMap<ListEntry.Builder, Positions> positions = new IdentityHashMap<>();
    private final boolean namesLacking;

    /** The nodes in each state, for one row, by their positions in {@code nodes}. A node may list a row under several paths. */
    private static final class Positions {
        final BitSet complete = new BitSet();
        final BitSet pinned = new BitSet();
        final BitSet downloading = new BitSet();
        final Map<String, BitSet> byOwner = new TreeMap<>();
    }

    /** @param namesLacking whether rows name the nodes that lack their content */
    RingListing(boolean namesLacking) {
        this.namesLacking = namesLacking;
    }

    void add(String node, ListReply listing) {
        nodes.add(node);
        reply.setUnnamedBlobs(reply.getUnnamedBlobs() + listing.getUnnamedBlobs())
                .setUnnamedBytes(reply.getUnnamedBytes() + listing.getUnnamedBytes());
        leftOut += Math.clamp((long) listing.getTotal() - listing.getEntriesCount(), 0, NodeAdmin.ENTRIES_MAX);
        for (ListEntry entry : listing.getEntriesList()) {
            boolean isAdded = entry.getKind().equals(NamedContent.Kind.FILES.toString())
                    && !(Reference.parse(entry.getName()) instanceof Reference.Published);
            String id = (isAdded ? "" : entry.getName()) + " " + entry.getVersion();
            int length = entry.getName().length()
                    + entry.getVersion().length()
                    + entry.getKind().length();
            ListEntry.Builder row = rows.get(id);
            if (length > TEXT_CHARS_MAX
                    || (row == null && (rows.size() >= NodeAdmin.ENTRIES_MAX || chars > CHARS_MAX))) {
                leftOut++;
                continue;
            }
            if (row == null) {
                row = ListEntry.newBuilder()
                        .setName(entry.getName())
                        .setKind(entry.getKind())
                        .setVersion(entry.getVersion());
                rows.put(id, row);
                chars += length;
            }
            merge(row, node, entry);
            count(row, entry);
            mergeOutage(row, entry);
        }
    }

    /** Nodes use each other's records and pins, so the best one counts. */
    private static void mergeOutage(ListEntry.Builder row, ListEntry entry) {
        if (OUTAGES.indexOf(entry.getOutage()) > OUTAGES.indexOf(row.getOutage())) {
            row.setOutage(entry.getOutage());
        }
        if (entry.getOutageUntilMs() > row.getOutageUntilMs()) {
            row.setOutageUntilMs(entry.getOutageUntilMs());
        }
    }

    /** A node may still have the record from before a tag moved, but the latest one of the ring wins. */
    private void dropReplacedRecords() {
        Map<String, Long> latest = new HashMap<>();
        rows.values().forEach(row -> latest.merge(row.getName(), row.getOutageUntilMs(), Math::max));
        for (ListEntry.Builder row : rows.values()) {
            if (row.hasOutageUntilMs() && row.getOutageUntilMs() < latest.getOrDefault(row.getName(), 0L)) {
                row.clearOutageUntilMs();
                if (row.getOutage().equals(RowDetails.RECORDED)) {
                    row.setOutage(RowDetails.NONE);
                }
            }
        }
    }

    private Positions positions(ListEntry.Builder row) {
        return positions.computeIfAbsent(row, _ -> new Positions());
    }

    /** Counts pins and downloads. */
    private void count(ListEntry.Builder row, ListEntry entry) {
        Positions all = positions(row);
        int node = nodes.size() - 1;
        entry.getPinnedByList().stream().filter(OWNERS::contains).forEach(owner -> {
            all.pinned.set(node);
            all.byOwner.computeIfAbsent(owner, _ -> new BitSet()).set(node);
        });
        row.setPinnedNodes(all.pinned.cardinality()).clearPinnedBy().clearPins();
        all.byOwner.forEach((owner, some) -> row.addPinnedBy(owner)
                .addPins(ListEntry.Pins.newBuilder().setOwner(owner).setNodes(some.cardinality())));
        row.setUnpackedNodes(row.getUnpackedNodes() + Math.clamp(entry.getUnpackedNodes(), 0, 1))
                .setNotUnpackedNodes(row.getNotUnpackedNodes() + Math.clamp(entry.getNotUnpackedNodes(), 0, 1));
        if (entry.getDownloadingNodes() > 0) {
            int least = all.downloading.isEmpty() ? 100 : row.getDownloadPercent();
            all.downloading.set(node);
            row.setDownloadingNodes(all.downloading.cardinality())
                    .setDownloadPercent(Math.clamp(entry.getDownloadPercent(), 0, least));
        }
    }

    private void merge(ListEntry.Builder row, String node, ListEntry entry) {
        BitSet complete = positions(row).complete;
        if (row.getName().equals(row.getVersion())) {
            row.setName(entry.getName()); // only the node that added files knows their path
        }
        boolean isModel = entry.getKind().equals(NamedContent.Kind.MODEL.toString());
        boolean isLarger = entry.getSizeBytes() > row.getSizeBytes();
        boolean isFirstWhole = isWholeModel(entry) && !row.getComplete() && entry.getBlobSet() != row.getBlobSet();
        if (isModel && !isWholeModel(row) && (isLarger || isFirstWhole)) {
            row.clearComplete().clearNodes().clearHolders().clearBlobSet();
            complete.clear();
        }
        boolean isHolder = isModel
                ? isWholeModel(entry) || (entry.getPresentBytes() == entry.getSizeBytes() && hasSameFiles(row, entry))
                : entry.getComplete();
        row.setSizeBytes(Math.max(row.getSizeBytes(), entry.getSizeBytes()))
                .setPresentBytes(Math.max(row.getPresentBytes(), entry.getPresentBytes()))
                .setBlobs(Math.max(row.getBlobs(), entry.getBlobs()))
                .setLastUseMs(Math.max(row.getLastUseMs(), entry.getLastUseMs()))
                .setPrivate(row.getPrivate() || entry.getPrivate());
        if (isHolder && !complete.get(nodes.size() - 1)) {
            complete.set(nodes.size() - 1);
            if (entry.getBlobSet() != 0) {
                row.setBlobSet(entry.getBlobSet());
            }
            row.setComplete(row.getComplete() || entry.getComplete()).setNodes(row.getNodes() + 1);
            List<String> first = Stream.concat(row.getHoldersList().stream(), Stream.of(node))
                    .sorted()
                    .limit(HOLDERS_NAMED_MAX)
                    .toList();
            row.clearHolders().addAllHolders(first);
        }
    }

    /** Two whole copies can differ in the blobs that describe the model. */
    private static boolean isWholeModel(ListEntryOrBuilder entry) {
        return entry.getComplete() && entry.getBlobSet() != 0;
    }

    /** A node lists the files of a model that it has been asked for. The row stands for the largest such set. */
    private static boolean hasSameFiles(ListEntry.Builder row, ListEntry entry) {
        return entry.getSizeBytes() >= row.getSizeBytes()
                && (row.getBlobSet() == 0 || entry.getBlobSet() == 0 || row.getBlobSet() == entry.getBlobSet());
    }

    ListReply reply(List<MissedNode> missed) {
        dropReplacedRecords();
        if (namesLacking) {
            dropFilesOfFolders();
        }
        rows.values().stream()
                .sorted(Comparator.comparing(ListEntry.Builder::getName)
                        .thenComparing(ListEntry.Builder::getLastUseMs, Comparator.reverseOrder()))
                .forEach(row -> reply.addEntries(
                        namesLacking && reply.getEntriesCount() < ROWS_WITH_LACKING_MAX ? withLacking(row) : row));
        return reply.setTotal(rows.size() + leftOut)
                .setSelected(nodes.size() + missed.size())
                .addAllMissed(missed)
                .build();
    }

    /** A node that has got a bucket's folder as a whole has no names for its files, and would seem to lack them. */
    private void dropFilesOfFolders() {
        List<String> folders = rows.values().stream()
                .map(ListEntry.Builder::getName)
                .filter(name -> name.endsWith("/") && Reference.parse(name) instanceof Reference.Bucket)
                .distinct()
                .limit(ROWS_WITH_LACKING_MAX)
                .toList();
        rows.values()
                .removeIf(
                        row -> !row.getName().endsWith("/") && folders.stream().anyMatch(row.getName()::startsWith));
    }

    private ListEntry.Builder withLacking(ListEntry.Builder row) {
        Positions all = positions(row);
        return row.setLacking(hostList(node -> !all.complete.get(node)))
                .setUnpinned(hostList(node -> all.complete.get(node) && !all.pinned.get(node)));
    }

    private String hostList(IntPredicate isListed) {
        return HostList.compress(IntStream.range(0, nodes.size())
                .filter(isListed)
                .mapToObj(nodes::get)
                .toList());
    }
}
