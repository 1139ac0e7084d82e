package ringpull.catalog.publish;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import ringpull.catalog.publish.keep.NameSite.VersionPin;
import ringpull.catalog.publish.record.NameRecord;
import ringpull.catalog.publish.record.NameRecords;
import ringpull.catalog.publish.record.NameVersion;
import ringpull.cluster.records.SharedRecords;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.files.TextFile;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.store.Pins;
import ringpull.store.StoreFull;
import ringpull.store.TagRecords.TagRecord;

/** The pins by which this node keeps versions for their names. It announces each name of which it has one. Thread-safe. */
public final class VersionPins {
    /**
     * A key has the number of versions that the name keeps, which 0.9.0 needs after a rollback, and then the content's id. It may end with
     * the stamp that the version's publication will exceed, and with the id of a cordon. A publisher of 0.9.0 wrote only the id.
     */
    private static final Pattern KEY = Pattern.compile("(?:copy (\\d{1,9}) )?\\S+ \\S+(?: after (\\d{1,18}))?(.*)");

    private static final int KEEP_MAX = 1_000_000;
    private static final int NUMBER_BYTES_MAX = 64;

    private final PublishedNames.Parts parts;
    private final Pins pins;
    private final NameRecords records;

    /** By name and key. */
    private final Map<String, Map<String, Pins.Pin>> held = new ConcurrentHashMap<>();

    /** @param changed is told of each name whose pins change, and must not block */
    VersionPins(PublishedNames.Parts parts, NameRecords records, Consumer<String> changed) {
        this.parts = parts;
        this.pins = parts.store().pins();
        this.records = records;
        pins.listen((pin, isReleased) -> {
            if (pin.owner() == PinOwner.Kind.PUBLISHER) {
                String name = pin.content().name();
                Map<String, Pins.Pin> ofName = held.computeIfAbsent(name, _ -> new ConcurrentHashMap<>());
                ofName.compute(pin.key(), (_, _) -> isReleased ? null : pin);
                held.remove(name, Map.of());
                changed.accept(name);
            }
        });
    }

    /** The shared record of a node that has copies of a name. */
    static ImageName key(String name) {
        return SharedRecords.key(name, "copies");
    }

    Set<String> names() {
        return held.keySet();
    }

    List<Pins.Pin> of(String name) {
        return List.copyOf(held.getOrDefault(name, Map.of()).values());
    }

    static VersionPin describe(Pins.Pin pin) {
        return new VersionPin(
                pin.key(),
                root(pin),
                pin.content().recordedAt(),
                group(pin, 2).stream().mapToLong(Long::parseLong).findAny(),
                group(pin, 3).filter(suffix -> !suffix.isEmpty()).isPresent());
    }

    private static Digest root(Pins.Pin pin) {
        return Digest.parse(pin.content().version());
    }

    private static Optional<String> group(Pins.Pin pin, int number) {
        Matcher key = KEY.matcher(pin.key());
        return key.matches() ? Optional.ofNullable(key.group(number)) : Optional.empty();
    }

    /** The versions whose blobs are all stored, each with whether all its pins belong to cordons. */
    Map<Digest, Boolean> whole(String name) {
        return of(name).stream()
                .filter(pin ->
                        pin.content().parts().stream().noneMatch(parts.store().names()::isMissing))
                .collect(
                        Collectors.toMap(VersionPins::root, pin -> describe(pin).isBorrowed(), Boolean::logicalAnd));
    }

    /**
     * Pins a version whose blobs are stored. Returns when the pin is on disk.
     *
     * @param keySuffix sets this pin apart from others of the same version, so that it can be released alone
     */
    public void pin(NamedContent sent, int keep, String keySuffix) throws IOException, StoreFull {
        String name = ImageName.checkPublished(sent.name());
        Digest root = Digest.parse(sent.version());
        NamedContent content = new NamedContent(
                name, sent.kind(), sent.version(), sent.parts(), parts.clock().instant());
        NameRecord record = records.find(name);
        String key = "copy " + Math.min(keep, KEEP_MAX) + " " + content.id()
                + (record.find(root).filter(NameVersion::isKept).isPresent() ? "" : " after " + record.stamp())
                + keySuffix;
        pins.pin(PinOwner.Kind.PUBLISHER, key, content);
        synchronized (this) {
            // Of two commands that pin the same version, each would otherwise release the other's pin.
            for (Pins.Pin pin : pins.find(PinOwner.Kind.PUBLISHER, key).isPresent() ? of(name) : List.<Pins.Pin>of()) {
                if (root(pin).equals(root)
                        && !pin.key().equals(key)
                        && group(pin, 3).equals(Optional.of(keySuffix))) {
                    pins.release(pin);
                }
            }
        }
        announce(name);
    }

    void release(VersionPin released) throws IOException {
        Optional<Pins.Pin> pin = pins.find(PinOwner.Kind.PUBLISHER, released.key());
        if (pin.isPresent()) {
            NameRecord record = records.find(pin.get().content().name());
            pins.release(pin.get());
            announce(record.name());
            if (record.find(released.root()).filter(NameVersion::isKept).isEmpty()) {
                OldVersions.supersede(parts.store(), record, pin.get().sizes().keySet());
            }
        }
    }

    /** Announces whether this node has copies of the name. */
    void announce(String name) {
        Optional<Pins.Pin> newest =
                of(name).stream().max(Comparator.comparing(pin -> pin.content().recordedAt()));
        if (!newest.map(VersionPins::root).equals(parts.shared().own(key(name)).map(SharedRecords.Found::digest))) {
            parts.shared()
                    .derive(
                            key(name),
                            () -> newest.map(pin -> new TagRecord(
                                    root(pin), "", -1, parts.clock().instant())));
        }
    }

    /**
     * With 0.9.0, each node remembered for itself how many versions a name keeps. This moves the number into the name's record.
     *
     * @param isPublishing whether this node's number counts even if it has no pin from that time
     */
    void adoptKeep(String name, boolean isPublishing) throws IOException {
        NameRecord record = records.find(name);
        if (!record.isKnown() || record.keep().isGiven()) {
            return;
        }
        List<Pins.Pin> earlier = of(name).stream()
                .filter(pin -> record.find(root(pin))
                        .filter(version -> !version.isPromised())
                        .isPresent())
                .toList();
        OptionalInt saved = earlier.isEmpty() && !isPublishing ? OptionalInt.empty() : savedKeep(name);
        OptionalInt keep = earlier.isEmpty()
                ? saved
                : earlier.stream()
                        .mapToInt(pin -> Math.max(
                                saved.orElse(0),
                                group(pin, 1).map(Integer::parseInt).orElse(saved.orElse(NameRecord.DEFAULT_KEEP))))
                        .max();
        if (keep.isPresent()) {
            var _ = records.change(name, known -> known.withKeepOfNode(keep.getAsInt()));
        }
    }

    private OptionalInt savedKeep(String name) throws IOException {
        Path file = parts.folder()
                .resolveSibling("published-keep")
                .resolve(Digest.of(name.getBytes(StandardCharsets.UTF_8)).hex());
        try {
            return Files.exists(file)
                    ? OptionalInt.of(Integer.parseUnsignedInt(
                            TextFile.readAscii(file, NUMBER_BYTES_MAX).strip()))
                    : OptionalInt.empty();
        } catch (NumberFormatException e) {
            throw new IOException(file + " is damaged: delete it, and run the command again with --keep", e);
        }
    }
}
