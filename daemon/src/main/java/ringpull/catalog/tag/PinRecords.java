package ringpull.catalog.tag;

import com.google.common.collect.HashMultimap;
import com.google.common.collect.Multimaps;
import com.google.common.collect.SetMultimap;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Stream;
import ringpull.cluster.records.SharedRecords;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Source;
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;
import ringpull.store.Pins;
import ringpull.store.TagRecords;
import ringpull.store.TagRecords.TagRecord;

/**
 * Tells the ring which version of a tag or a branch this node has pinned. Thread-safe.
 *
 * <p>A name's own record moves on whenever somebody resolves it, so two shared records stand beside it. One for each version says when
 * the name last resolved to that version, and moves with the pin in a drain or a rollout. One for the name has the best of this node's
 * pinned versions, and is derived from the pins.
 */
public final class PinRecords implements TagRecords.OfPins, Pins.Listener {
    private static final String PINNED = "pinned";
    private static final String PARTLY_PINNED = "partly-pinned";
    private static final String RESOLVED = "resolved";

    private final FileBlobStore store;
    private final SharedRecords shared;
    private final Function<NamedContent, List<Version>> versionsOf;

    /** The pinned versions, under the key of each record that they depend on. */
    private final SetMultimap<ImageName, Held> byKey = Multimaps.synchronizedSetMultimap(HashMultimap.create());

    /** Guarded by {@link #byKey}. */
    private final SetMultimap<String, Held> byPin = HashMultimap.create();

    /**
     * A pinned version of a name.
     *
     * @param name the key of the name's record
     * @param root the blob that this record names: a manifest or a file list
     * @param isStated whether the pin alone shows that this is a version of the name. Otherwise a record must show it
     * @param isSelection whether the pin has only some of the files
     * @param related the keys of further records that an outage needs
     */
    public record Version(
            ImageName name,
            String id,
            NamedContent.Part root,
            boolean isStated,
            boolean isSelection,
            List<ImageName> related) {
        private List<ImageName> keys() {
            return Stream.concat(Stream.of(name, resolvedKey(name, id)), related.stream())
                    .toList();
        }
    }

    private record Held(String pin, Version version, Instant since, boolean isComplete) {
        boolean isWhole() {
            return isComplete && !version.isSelection;
        }
    }

    private PinRecords(FileBlobStore store, SharedRecords shared, Function<NamedContent, List<Version>> versionsOf) {
        this.store = store;
        this.shared = shared;
        this.versionsOf = versionsOf;
    }

    /** @param ofModel the names that a model's pin keeps */
    public static void start(FileBlobStore store, SharedRecords shared, Function<NamedContent, List<Version>> ofModel) {
        PinRecords records = new PinRecords(store, shared, content -> switch (content.kind()) {
            case IMAGE -> ofImage(content);
            case MODEL -> ofModel.apply(content);
            default -> List.of();
        });
        // The stored ones may be of pins that no longer exist.
        store.tags().all().keySet().stream()
                .filter(PinRecords::isDerived)
                .forEach(key -> shared.derive(key, Optional::empty));
        store.followTags(records);
        store.pins().listen(records);
    }

    private static List<Version> ofImage(NamedContent image) {
        ImageName name = ImageName.parse(image.name());
        List<ImageName> access = List.of(new ImageName(name.source(), TagRecords.REPOSITORY));
        return image.parts().stream()
                .filter(part -> ImageName.isTag(name.reference())
                        && part.digest().toString().equals(image.version()))
                .limit(1)
                .map(root -> new Version(name, image.version(), root, true, false, access))
                .toList();
    }

    /** The keys for whole versions and for others. Members return only the latest record of a key, which must not hide a better one. */
    static List<ImageName> pinnedKeys(ImageName name) {
        return List.of(SharedRecords.key(name.wireName(), PINNED), SharedRecords.key(name.wireName(), PARTLY_PINNED));
    }

    /** The key of the record that says when a name last resolved to this digest or commit. */
    public static ImageName resolvedKey(ImageName name, String version) {
        return SharedRecords.key(name.wireName() + " " + version, RESOLVED);
    }

    /** Whether the record describes this node's pins, and so is not true of another node. */
    public static boolean isDerived(ImageName key) {
        return key.source() instanceof Source.Url
                && Set.of(PINNED, PARTLY_PINNED).contains(key.reference());
    }

    /** Private content has none, because a pin gives no client a right to it. */
    private List<Version> versions(Pins.Pin pin) {
        try {
            return pin.content().privateDigests().isEmpty() ? versionsOf.apply(pin.content()) : List.of();
        } catch (IllegalArgumentException e) {
            return List.of(); // no origin has such a name
        }
    }

    @Override
    public void changed(Pins.Pin pin, boolean isReleased) {
        NamedContent content = pin.content();
        List<Version> versions = isReleased ? List.of() : versions(pin);
        boolean isComplete = versions.isEmpty() || content.parts().stream().noneMatch(store.names()::isMissing);
        if (!isReleased
                && content.kind() == NamedContent.Kind.IMAGE
                && content.privateDigests().isEmpty()) {
            recordRoot(content);
        }
        String id = pin.owner() + " " + pin.key();
        Set<ImageName> names = new HashSet<>();
        synchronized (byKey) {
            for (Held old : List.copyOf(byPin.get(id))) {
                // Prefetching pins the next version before its download. The previous one serves for as long as it is
                // stored.
                if (isComplete || !old.isComplete) {
                    names.add(old.version.name);
                    byPin.remove(id, old);
                    old.version.keys().forEach(key -> byKey.remove(key, old));
                }
            }
            for (Version version : versions) {
                Held held = new Held(id, version, content.recordedAt(), isComplete);
                names.add(version.name);
                byPin.put(id, held);
                version.keys().forEach(key -> byKey.put(key, held));
            }
        }
        names.forEach(this::update);
    }

    /** A pin may have come in a rollout or a drain, from the node that asked the registry. */
    private void recordRoot(NamedContent image) {
        image.parts().stream()
                .filter(part -> part.digest().toString().equals(image.version()))
                .forEach(root -> Source.ofWire(root.source())
                        .ifPresent(repository -> ServedManifests.record(store.tags(), repository, root.digest())));
    }

    @Override
    public boolean needs(ImageName key, TagRecord record) {
        return byKey.containsKey(key) || store.hasLastingPin(shared.blob(key, record.digest()));
    }

    @Override
    public void recorded(ImageName key) {
        held(key).stream()
                .map(Held::version)
                .filter(version -> !version.related.contains(key))
                .map(Version::name)
                .distinct()
                .forEach(this::update);
    }

    private List<Held> held(ImageName key) {
        synchronized (byKey) {
            return List.copyOf(byKey.get(key));
        }
    }

    private void update(ImageName name) {
        Optional<TagRecord> current = store.tags().find(name);
        for (Held held : held(name)) {
            ImageName key = resolvedKey(name, held.version.id);
            Digest root = held.version.root.digest();
            Optional<TagRecord> known = store.tags().find(key);
            // The record must name a pinned blob to follow it in a drain. A commit can have several file lists.
            Stream.concat(
                            known.stream(),
                            current.filter(answer -> answer.digest().equals(root)).stream())
                    .map(TagRecord::resolvedAt)
                    .max(Comparator.naturalOrder())
                    .filter(at -> known.filter(old -> old.resolvedAt().equals(at) && isRoot(old.digest(), name))
                            .isEmpty())
                    .ifPresent(at -> shared.adopt(key, record(held, at)));
        }
        shared.derive(pinnedKeys(name).getFirst(), () -> best(name, true));
        shared.derive(pinnedKeys(name).getLast(), () -> best(name, false));
    }

    private Optional<TagRecord> best(ImageName name, boolean isWhole) {
        return held(name).stream()
                .filter(held -> held.isWhole() == isWhole
                        && (held.version.isStated || resolvedAt(held).isPresent()))
                .max(Comparator.comparing(Held::isComplete)
                        .thenComparing(held -> resolvedAt(held).orElse(Instant.MIN))
                        .thenComparing(Held::since))
                .map(held -> record(held, resolvedAt(held).orElse(held.since)));
    }

    private boolean isRoot(Digest blob, ImageName name) {
        return held(name).stream().anyMatch(held -> held.version.root.digest().equals(blob));
    }

    private Optional<Instant> resolvedAt(Held held) {
        return store.tags()
                .find(resolvedKey(held.version.name, held.version.id))
                .map(TagRecord::resolvedAt);
    }

    private static TagRecord record(Held held, Instant at) {
        return new TagRecord(held.version.root.digest(), "", held.version.root.sizeBytes(), at);
    }
}
