package ringpull.catalog.name;

import com.google.common.collect.Comparators;
import io.netty.util.collection.LongObjectHashMap;
import io.netty.util.collection.LongObjectMap;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import ringpull.catalog.hub.WholeModels;
import ringpull.core.blob.Digest;
import ringpull.origin.SignatureTags;
import ringpull.store.BlobStore;
import ringpull.store.BlobSummary;
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.store.Pins;

/**
 * This node's content by name: the records of names and pins, joined with the stored blobs. The records may list millions of blobs
 * together, so streams read them one at a time, and throw {@link UncheckedIOException} if that fails. Used by one thread.
 */
public final class Holdings {
    /** Beyond this many records, the least recently used ones are forgotten. Hidden names count separately. */
    private static final int NAMES_MAX = 16_384;

    /** A record may be written before its blobs arrive. */
    private static final Duration ARRIVAL_MAX = Duration.ofHours(1);

    private final FileBlobStore store;
    private final List<NamedContent> headers;
    private final Set<String> ids;
    private final Map<String, List<Pins.Pin>> pins;
    private final Set<Digest> partial;

    /** How the names use each stored blob, by its {@link #key}. It is computed when it is first needed. */
    private @Nullable LongObjectMap<Use> uses;

    private enum Use {
        BY_ONE_INCOMPLETE,
        BY_ONE_COMPLETE,
        SHARED_BY_INCOMPLETE,
        SHARED_WITH_COMPLETE;

        boolean isShared() {
            return this == SHARED_BY_INCOMPLETE || this == SHARED_WITH_COMPLETE;
        }

        boolean isByComplete() {
            return this == BY_ONE_COMPLETE || this == SHARED_WITH_COMPLETE;
        }

        Use and(Use other) {
            return isByComplete() || other.isByComplete() ? SHARED_WITH_COMPLETE : SHARED_BY_INCOMPLETE;
        }
    }

    /**
     * One version of a name.
     *
     * @param blobs the distinct blobs of it that are stored
     * @param missing the distinct parts that are not
     * @param unreadable the blobs of missing parts that are set aside
     */
    public record Entry(
            NamedContent content,
            List<Pins.Pin> pins,
            List<BlobSummary> blobs,
            List<NamedContent.Part> missing,
            List<BlobSummary> unreadable) {
        public Entry(
                NamedContent content, List<Pins.Pin> pins, List<BlobSummary> blobs, List<NamedContent.Part> missing) {
            this(content, pins, blobs, missing, List.of());
        }

        public boolean isComplete() {
            return missing.isEmpty();
        }

        public long presentBytes() {
            return blobs.stream().mapToLong(BlobSummary::sizeBytes).sum();
        }

        public long sizeBytes() {
            return presentBytes()
                    + missing.stream().mapToLong(NamedContent.Part::sizeBytes).sum();
        }

        public List<String> mountPoints() {
            return pins.stream()
                    .filter(pin -> pin.owner() == PinOwner.Kind.MOUNT)
                    .map(Pins.Pin::key)
                    .sorted()
                    .toList();
        }

        /** The stored and the missing blobs. */
        public Stream<Digest> digests() {
            return Stream.concat(
                    blobs.stream().map(BlobSummary::digest),
                    Stream.concat(
                                    unreadable.stream().map(BlobSummary::digest),
                                    missing.stream().map(NamedContent.Part::digest))
                            .distinct());
        }
    }

    Holdings(FileBlobStore store) throws IOException {
        this.store = store;
        pins = store.pins().all().stream()
                .collect(Collectors.groupingBy(pin -> pin.content().id()));
        Map<String, NamedContent> byId = new HashMap<>();
        store.names().headers().forEach(header -> byId.put(header.id(), header));
        pins.forEach((id, all) ->
                all.forEach(pin -> byId.merge(id, pin.content().header(), (recorded, pinned) -> pinned.and(recorded))));
        ids = byId.keySet();
        headers = byId.values().stream()
                .sorted(Comparator.comparing(NamedContent::name)
                        .thenComparing(NamedContent::recordedAt, Comparator.reverseOrder()))
                .toList();
        // The partial blobs are listed first. Otherwise one that completes meanwhile would be in neither list.
        partial = store.partials().stream().map(BlobStore.PartialInfo::digest).collect(Collectors.toSet());
    }

    /** Like {@link #entries(Predicate)}, including the obsolete ones. */
    Stream<Entry> records(Predicate<NamedContent> selects) {
        return headers.stream().filter(selects).flatMap(header -> read(header.id()).stream());
    }

    private Optional<Entry> read(String id) {
        List<Pins.Pin> own = pins.getOrDefault(id, List.of());
        try {
            return Stream.concat(store.names().find(id).stream(), own.stream().map(Pins.Pin::content))
                    .reduce((recorded, pinned) -> pinned.and(recorded))
                    .map(content -> entry(withoutReplacedLists(content, own), own));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** A model needs only one file list, and no pull restores the others once they are evicted. */
    private NamedContent withoutReplacedLists(NamedContent content, List<Pins.Pin> pins) {
        List<NamedContent.Part> lists = WholeModels.fileLists(content);
        Set<NamedContent.Part> evicted =
                lists.stream().filter(store.names()::isMissing).collect(Collectors.toCollection(HashSet::new));
        if (evicted.isEmpty() || evicted.containsAll(lists)) {
            return content;
        }
        pins.forEach(pin -> pin.content().parts().forEach(evicted::remove));
        return content.with(
                content.parts().stream().filter(part -> !evicted.contains(part)).toList());
    }

    private Entry entry(NamedContent content, List<Pins.Pin> pins) {
        List<BlobSummary> blobs = new ArrayList<>();
        List<NamedContent.Part> missing = new ArrayList<>();
        Set<Digest> seen = new HashSet<>();
        for (NamedContent.Part part : content.parts()) {
            if (seen.add(part.digest())) {
                Optional<BlobSummary> blob = store.names().stored(part);
                if (blob.isPresent()) {
                    blobs.add(blob.get());
                } else if (part.sizeBytes() > 0) {
                    missing.add(part);
                }
            }
        }
        return new Entry(
                content,
                pins,
                blobs,
                missing,
                missing.stream()
                        .flatMap(part -> store.names().unreadable(part).stream())
                        .toList());
    }

    /** Empty if the blob belongs to no name. */
    private Optional<Use> use(BlobSummary blob) {
        if (uses == null) {
            LongObjectMap<Use> all = new LongObjectHashMap<>();
            records(_ -> true).forEach(entry -> {
                // A hidden name makes no other name obsolete.
                Use use = entry.isComplete() && !entry.content.isHidden() ? Use.BY_ONE_COMPLETE : Use.BY_ONE_INCOMPLETE;
                entry.blobs.forEach(each -> all.merge(key(each), use, Use::and));
            });
            uses = all;
        }
        return Optional.ofNullable(uses.get(key(blob)));
    }

    /** The first 64 bits of a digest tell the blobs of one store apart, in a fraction of the memory. */
    private static long key(BlobSummary blob) {
        return blob.digest().word(0);
    }

    /** A name is obsolete, and not listed, if all that is left of it also belongs to complete names, as a base layer does. */
    boolean isObsolete(Entry entry) {
        return !entry.isComplete()
                && entry.pins.isEmpty()
                && entry.unreadable.isEmpty()
                && entry.missing.stream()
                        .noneMatch(part ->
                                partial.contains(part.digest()) || store.pins().isInUse(part.digest()))
                && entry.blobs.stream()
                        .allMatch(blob -> use(blob).filter(Use::isByComplete).isPresent());
    }

    /** A blob that other names share counts only if the name has no blob of its own. */
    public Instant lastUse(Entry entry) {
        List<BlobSummary> own = entry.blobs.stream()
                .filter(blob -> use(blob).filter(Use::isShared).isEmpty())
                .toList();
        return (own.isEmpty() ? entry.blobs : own)
                .stream().map(BlobSummary::lastUse).reduce(entry.content.recordedAt(), Comparators::max);
    }

    /** An upper bound for the number of entries. */
    public int size() {
        return headers.size();
    }

    /**
     * The names in alphabetical order, each with its newest version first, without the hidden ones.
     *
     * @param selects receives the {@link NamedContent#header} of each
     */
    public Stream<Entry> entries(Predicate<NamedContent> selects) {
        return withHidden(selects.and(header -> !header.isHidden()));
    }

    /** Like {@link #entries}, and also the hidden names that repeat no other name. */
    public Stream<Entry> withHidden(Predicate<NamedContent> selects) {
        return records(selects.and(
                        header -> !header.isHidden() || !ids.contains(header.name() + " " + header.version())))
                .filter(entry -> !isObsolete(entry));
    }

    /** The {@link #entries} that the status page may show. */
    public Stream<Entry> listed() {
        return entries(this::isListed);
    }

    /** The signatures of images are left out of a listing, unless they are pinned. */
    public boolean isListed(NamedContent header) {
        return pins.containsKey(header.id()) || !isSignature(header);
    }

    private static boolean isSignature(NamedContent content) {
        String tag = content.name().substring(content.name().lastIndexOf(':') + 1);
        return content.kind() == NamedContent.Kind.IMAGE && tag.startsWith("sha256-") && SignatureTags.isSignature(tag);
    }

    public Stream<Entry> select(NamePattern pattern) {
        return entries(pattern::selects);
    }

    public boolean isNamed(BlobSummary blob) {
        return use(blob).isPresent();
    }

    /** The stored blobs that belong to no name. */
    public Stream<BlobSummary> unnamed() {
        return store.blobs().filter(blob -> !isNamed(blob));
    }

    void forgetObsolete(Instant now) throws IOException {
        forgetObsolete(now, NAMES_MAX);
    }

    void forgetObsolete(Instant now, int namesMax) throws IOException {
        if (!store.problems().isEmpty()) {
            return; // the blobs of a name may be unreadable for a while
        }
        record Aged(NamedContent header, Instant lastUse, boolean isObsolete) {}
        List<Aged> newestFirst = records(_ -> true)
                .map(entry -> new Aged(entry.content.header(), lastUse(entry), isObsolete(entry)))
                .sorted(Comparator.comparing(Aged::lastUse).reversed())
                .toList();
        List<NamedContent> surplus = new ArrayList<>();
        int hidden = 0;
        int others = 0;
        for (Aged name : newestFirst) {
            if (name.isObsolete && name.header.recordedAt().plus(ARRIVAL_MAX).isBefore(now)) {
                store.names().forget(name.header);
            } else if ((name.header.isHidden() ? ++hidden : ++others) > namesMax) {
                surplus.add(name.header);
            }
        }
        ServerNames.replace(store.names(), surplus, now);
    }
}
