package ringpull.catalog.name;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.core.text.MountPoints;
import ringpull.store.BlobSummary;
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.store.Pins;
import ringpull.store.StoredBlob;
import ringpull.v1.NodeRemoval;

/** One removal of names from this node. It keeps pinned names, and the blobs that other names need, unless those are hidden. */
public final class Removal {
    /** Limit of blobs whose copies without a name one command removes. */
    public static final int DIGESTS_MAX = 16_384;

    private static final int LINES_MAX = 1_000;

    private final FileBlobStore store;
    private final Holdings holdings;
    private final boolean isDryRun;
    private final boolean isForced;
    private final NodeRemoval.Builder result = NodeRemoval.newBuilder();

    /** The selected blobs that a remaining name needs, each with the first such name. */
    private final Map<Digest, String> needed = new HashMap<>();

    /** The outcome for each blob that was dealt with: empty if it is gone or shared, otherwise why it stays. */
    private final Map<Digest, String> done = new HashMap<>();

    private final Map<Digest, Long> partialBytes = new HashMap<>();

    private final Map<String, String> kept = new HashMap<>();

    private boolean sparesHidden;

    private record Selected(NamedContent header, List<Pins.Pin> pins, List<Digest> blobs) {}

    /** @param isForced whether the operator's pins are released */
    public Removal(FileBlobStore store, Holdings holdings, boolean isDryRun, boolean isForced) {
        this.store = store;
        this.holdings = holdings;
        this.isDryRun = isDryRun;
        this.isForced = isForced;
        notePartials();
    }

    /** @param refusals the ids of published versions that must stay, each with the reason */
    public Removal keeping(Map<String, String> refusals) {
        kept.putAll(refusals);
        return this;
    }

    /** @param spares whether hidden names keep their blobs too */
    public Removal sparingHidden(boolean spares) {
        sparesHidden = spares;
        return this;
    }

    private void notePartials() {
        store.partials().forEach(partial -> partialBytes.put(partial.digest(), partial.presentBytes()));
    }

    /**
     * Returns what was done, without the node's name.
     *
     * @param stop ends the work on the selected versions, before they are removed
     */
    public NodeRemoval.Builder run(List<NamePattern> patterns, Consumer<Stream<Holdings.Entry>> stop)
            throws IOException {
        Map<String, Selected> removed = new LinkedHashMap<>();
        Map<String, NamedContent> obsolete = new HashMap<>();
        List<NamePattern> unmatched = new ArrayList<>(patterns);
        List<NamePattern> accepted = new ArrayList<>(patterns);
        // The versions of a data set have most blobs in common, and share their instances here.
        Map<Digest, Digest> selected = new HashMap<>();
        holdings.records(header -> patterns.stream().anyMatch(pattern -> pattern.selects(header)))
                .forEach(entry -> {
                    NamedContent header = entry.content().header();
                    if (holdings.isObsolete(entry)) {
                        obsolete.put(header.id(), header);
                        return;
                    }
                    unmatched.removeIf(pattern -> pattern.selects(header));
                    if (mayRemove(entry)) {
                        List<Digest> blobs = entry.digests()
                                .map(blob -> selected.computeIfAbsent(blob, _ -> blob))
                                .toList();
                        removed.put(header.id(), new Selected(header, entry.pins(), blobs));
                    } else {
                        accepted.removeIf(pattern -> pattern.isDigest() && pattern.selects(header));
                    }
                });
        // A digest leaves all of its names or none.
        removed.values().removeIf(name -> accepted.stream().noneMatch(pattern -> pattern.selects(name.header)));
        holdings.records(header -> ServerNames.isOne(header)
                        && patterns.stream().anyMatch(pattern -> pattern.isBelow(header.name())))
                .filter(entry -> !holdings.isObsolete(entry)
                        && !entry.blobs().stream().map(BlobSummary::digest).allMatch(selected::containsKey))
                .map(Holdings.Entry::content)
                .forEach(older -> {
                    unmatched.removeIf(pattern -> pattern.isBelow(older.name()));
                    refuse("older files of " + older.name() + " may match too, but their paths are no longer recorded:"
                            + " remove " + ServerNames.typed(older) + ", which selects all of them");
                });
        List<Digest> singles = singleBlobs(unmatched);
        singles.forEach(blob -> selected.put(blob, blob));
        holdings.withHidden(header -> !selected.isEmpty()
                        && !removed.containsKey(header.id())
                        && (sparesHidden || !header.isHidden()))
                .forEach(entry -> entry.digests()
                        .filter(selected::containsKey)
                        .forEach(
                                blob -> needed.putIfAbsent(blob, entry.content().name())));
        if (!isDryRun) {
            stop.accept(
                    holdings.records(header -> removed.containsKey(header.id()) || obsolete.containsKey(header.id())));
            notePartials();
            // All pins first, because the names may share blobs.
            for (Pins.Pin pin : removed.values().stream()
                    .flatMap(name -> name.pins.stream())
                    .toList()) {
                store.pins().release(pin);
            }
            for (NamedContent header : obsolete.values()) {
                store.names().forget(header);
            }
        }
        for (Selected name : removed.values()) {
            if (remove(name.header.name(), name.blobs) && !isDryRun) {
                store.names().forget(name.header);
            }
        }
        removed.values().stream()
                .flatMap(name -> name.blobs.stream())
                .filter(blob -> blob.hasContent() && !needed.containsKey(blob))
                .map(Digest::content)
                .distinct()
                .limit(DIGESTS_MAX)
                .forEach(blob -> result.addDigests(ByteString.copyFrom(blob.bytes())));
        for (Digest blob : singles) {
            if (needed.containsKey(blob)) {
                refuse(blob + " is part of " + needed.get(blob) + ": remove that instead");
            } else {
                remove(blob.toString(), List.of(blob));
            }
        }
        if (!isDryRun) {
            store.syncRemovals();
        }
        return result;
    }

    /**
     * Removes the public and private blobs with these digests that have no name or only hidden ones, and that the operator has not added.
     *
     * @param patterns select the names whose blobs {@link #run} has already reported
     */
    public NodeRemoval.Builder ofUnnamed(List<NamePattern> patterns, Set<Digest> digests) throws IOException {
        Predicate<Digest> isCopy = blob -> blob.hasContent() && digests.contains(blob.content());
        Set<Digest> named = holdings.records(
                        header -> !header.isHidden() || patterns.stream().anyMatch(pattern -> pattern.selects(header)))
                .flatMap(Holdings.Entry::digests)
                .filter(isCopy)
                .collect(Collectors.toSet());
        List<Digest> copies = onDisk().filter(blob -> isCopy.test(blob.digest()))
                .filter(blob -> !named.contains(blob.digest()) && !store.isLinked(blob.digest()))
                .flatMap(blob -> store.findOnDisk(blob.digest()).stream())
                .filter(blob -> !blob.sources().contains(StoredBlob.ADDED))
                .map(StoredBlob::digest)
                .toList();
        for (Digest blob : copies) {
            if (!remove(blob).isEmpty()) {
                refuse("a running command uses a copy of " + blob + ": remove that digest when it has ended");
            }
        }
        if (!isDryRun && !copies.isEmpty()) {
            store.syncRemovals();
        }
        return result;
    }

    private Stream<BlobSummary> onDisk() {
        return Stream.concat(store.unreadable(), store.blobs());
    }

    private boolean mayRemove(Holdings.Entry entry) {
        String why = kept.get(entry.content().id());
        if (why != null) {
            refuse(why);
            return false;
        }
        Optional<Pins.Pin> obstacle = entry.pins().stream()
                .filter(pin -> pin.owner() != PinOwner.Kind.PUBLISHER && !DefaultPins.isOne(pin))
                .filter(pin -> !isForced || pin.owner() != PinOwner.Kind.OPERATOR)
                .max(Comparator.comparing(Pins.Pin::owner));
        obstacle.ifPresent(pin -> refuse(entry.content().name()
                + switch (pin.owner()) {
                    case PUBLISHER, OPERATOR, COMMAND -> " is pinned: unpin it, or add --force";
                    case PREFETCH ->
                        " is pinned by [prefetch]: remove " + pin.key()
                                + " from the configuration, and run ringpull reload";
                    case MOUNT -> " is " + MountPoints.of(entry.mountPoints()).withAdvice();
                }));
        return obstacle.isEmpty();
    }

    /** A digest that is no version of a name stands for one blob, of which there may be a public and private copies. */
    private List<Digest> singleBlobs(List<NamePattern> patterns) {
        List<Digest> blobs = new ArrayList<>();
        for (NamePattern pattern : patterns) {
            List<Digest> found = pattern.isDigest()
                    ? Stream.concat(onDisk().map(BlobSummary::digest), partialBytes.keySet().stream())
                            .filter(pattern::selects)
                            .toList()
                    : List.of();
            if (found.isEmpty()) {
                result.addUnknown(pattern.toString());
            }
            blobs.addAll(found);
        }
        return blobs;
    }

    /** True if no blob stays, except for other names. */
    private boolean remove(String name, List<Digest> blobs) throws IOException {
        String whyKept = "";
        for (Digest blob : blobs) {
            String why = done.get(blob);
            if (why == null) {
                why = remove(blob);
                done.put(blob, why);
            }
            whyKept = why.isEmpty() ? whyKept : why;
        }
        if (!whyKept.isEmpty()) {
            refuse(name + " has blobs that " + whyKept);
        } else if (result.getNamesCount() < LINES_MAX) {
            result.addNames(name);
        }
        return whyKept.isEmpty();
    }

    private String remove(Digest blob) throws IOException {
        Optional<Long> sizeBytes = store.summaryOnDisk(blob)
                .map(BlobSummary::sizeBytes)
                .or(() -> Optional.ofNullable(partialBytes.get(blob)));
        if (sizeBytes.isEmpty()) {
            return "";
        }
        if (needed.containsKey(blob)) {
            result.setSharedBytes(result.getSharedBytes() + sizeBytes.get());
            return "";
        }
        if (store.isLinked(blob)) {
            return "belong to containerd or a [[library]] folder: remove them there, for example with crictl rmi";
        }
        if (isDryRun ? store.pins().isInUse(blob) : !store.discard(blob)) {
            return "a running download or command uses: try again when it has ended";
        }
        result.setBlobs(result.getBlobs() + 1).setFreedBytes(result.getFreedBytes() + sizeBytes.get());
        return "";
    }

    private void refuse(String why) {
        if (result.getRefusalsCount() < LINES_MAX && !result.getRefusalsList().contains(why)) {
            result.addRefusals(why);
        }
    }
}
