package ringpull.api.admin;

import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.v1.ListEntry;
import ringpull.v1.ListEntryOrBuilder;
import ringpull.v1.ListReply;

/** Merges the listings of several nodes into one row for each version of a name. */
final class RingListing {
    private static final int HOLDERS_NAMED_MAX = 8;
    private static final int TEXT_CHARS_MAX = 4_096;
    private static final Set<String> OWNERS =
            Stream.of(PinOwner.Kind.values()).map(String::valueOf).collect(Collectors.toSet());

    /** Limit for the text of all rows, so that no member can exhaust this node's memory. */
    private static final long CHARS_MAX = 12 << 20;

    private final Map<String, ListEntry.Builder> rows = new HashMap<>();
    private final ListReply.Builder reply = ListReply.newBuilder();
    private long chars;
    private int leftOut;

    void add(String node, ListReply listing) {
        reply.setUnnamedBlobs(reply.getUnnamedBlobs() + listing.getUnnamedBlobs())
                .setUnnamedBytes(reply.getUnnamedBytes() + listing.getUnnamedBytes());
        leftOut += Math.clamp((long) listing.getTotal() - listing.getEntriesCount(), 0, NodeAdmin.ENTRIES_MAX);
        for (ListEntry entry : listing.getEntriesList()) {
            boolean isAdded = entry.getKind().equals(NamedContent.Kind.FILES.toString());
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
        }
    }

    private static void merge(ListEntry.Builder row, String node, ListEntry entry) {
        if (row.getName().equals(row.getVersion())) {
            row.setName(entry.getName()); // only the node that added files knows their path
        }
        List<String> owners = Stream.concat(row.getPinnedByList().stream(), entry.getPinnedByList().stream())
                .filter(OWNERS::contains)
                .distinct()
                .sorted()
                .toList();
        boolean isModel = entry.getKind().equals(NamedContent.Kind.MODEL.toString());
        boolean isLarger = entry.getSizeBytes() > row.getSizeBytes();
        boolean isFirstWhole = isWholeModel(entry) && !row.getComplete() && entry.getBlobSet() != row.getBlobSet();
        if (isModel && !isWholeModel(row) && (isLarger || isFirstWhole)) {
            row.clearComplete().clearNodes().clearHolders().clearBlobSet();
        }
        boolean isHolder = isModel
                ? isWholeModel(entry) || (entry.getPresentBytes() == entry.getSizeBytes() && hasSameFiles(row, entry))
                : entry.getComplete();
        row.setSizeBytes(Math.max(row.getSizeBytes(), entry.getSizeBytes()))
                .setPresentBytes(Math.max(row.getPresentBytes(), entry.getPresentBytes()))
                .setBlobs(Math.max(row.getBlobs(), entry.getBlobs()))
                .setLastUseMs(Math.max(row.getLastUseMs(), entry.getLastUseMs()))
                .setPrivate(row.getPrivate() || entry.getPrivate())
                .clearPinnedBy()
                .addAllPinnedBy(owners);
        if (isHolder) {
            if (entry.getBlobSet() != 0) {
                row.setBlobSet(entry.getBlobSet());
            }
            row.setComplete(row.getComplete() || entry.getComplete()).setNodes(row.getNodes() + 1);
            List<String> holders = Stream.concat(row.getHoldersList().stream(), Stream.of(node))
                    .sorted()
                    .limit(HOLDERS_NAMED_MAX)
                    .toList();
            row.clearHolders().addAllHolders(holders);
        }
    }

    /** Two whole copies can differ in the blobs that describe the model. Earlier releases call every model complete. */
    private static boolean isWholeModel(ListEntryOrBuilder entry) {
        return entry.getComplete() && entry.getBlobSet() != 0;
    }

    /** A node lists the files of a model that it has been asked for. The row stands for the largest such set. */
    private static boolean hasSameFiles(ListEntry.Builder row, ListEntry entry) {
        return entry.getSizeBytes() >= row.getSizeBytes()
                && (row.getBlobSet() == 0 || entry.getBlobSet() == 0 || row.getBlobSet() == entry.getBlobSet());
    }

    ListReply.Builder reply() {
        rows.values().stream()
                .sorted(Comparator.comparing(ListEntry.Builder::getName)
                        .thenComparing(ListEntry.Builder::getLastUseMs, Comparator.reverseOrder()))
                .forEach(reply::addEntries);
        return reply.setTotal(rows.size() + leftOut);
    }
}
