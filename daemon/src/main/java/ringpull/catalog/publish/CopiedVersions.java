package ringpull.catalog.publish;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.cluster.records.SharedRecords;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.limits.Caches;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.store.Pins;
import ringpull.store.StoreFull;

/**
 * The published versions that this node keeps pinned for another node, after {@code add --copies} or a drain. It announces that it has
 * some, so publishers tell it of each new version, and it releases those that the name no longer keeps. Thread-safe.
 */
public final class CopiedVersions {
    /** The key of such a pin has the number of versions that the name keeps. */
    private static final Pattern KEY = Pattern.compile("copy ([0-9]{1,9}) .*");

    private static final int KEEP_MAX = 1_000_000;
    private static final int NAMES_MAX = 4_096;

    /** A version is copied before the name moves to it. After this time, its command is assumed to have failed. */
    private static final Duration UNPUBLISHED_KEPT = Duration.ofHours(6);

    private final PublishedNames.Parts parts;
    private final Pins pins;
    private final NameRecords records;

    /** The stamp of each name when a copy was last pinned or released. Only a later version releases copies. */
    private final Map<String, Long> followed = Caches.map(NAMES_MAX);

    CopiedVersions(PublishedNames.Parts parts, NameRecords records) {
        this.parts = parts;
        this.pins = parts.store().pins();
        this.records = records;
    }

    /** The shared record of a node that has copies of a name. */
    static ImageName key(String name) {
        return SharedRecords.key(name, "copies");
    }

    /** The number of versions that the name keeps, if this is the pin of a copy. */
    static Optional<Integer> keep(Pins.Pin pin) {
        Matcher key = KEY.matcher(pin.key());
        return key.matches() ? Optional.of(Integer.parseInt(key.group(1))) : Optional.empty();
    }

    /** Pins the blobs of a version that is about to be copied, if necessary in place of older copies. The current one stays. */
    public void reserve(String name, Map<Digest, Long> blobs, PinOwner owner) throws IOException, StoreFull {
        try {
            owner.pin(blobs);
        } catch (StoreFull e) {
            if (!releaseFor(name, blobs, owner)) {
                throw e;
            }
            owner.pin(blobs);
        }
    }

    /** Releases the oldest copies until the blobs fit. Releases none if that is not enough. */
    private synchronized boolean releaseFor(String name, Map<Digest, Long> blobs, PinOwner owner) throws IOException {
        List<String> history = history(name);
        List<Pins.Pin> copies = copies(name, history);
        long availableBytes = owner.availableBytes() + VersionPins.bytes(VersionPins.sizes(copies));
        // The first is the current version, or the latest copy of a name whose current version is not here.
        for (int staying = copies.size() - 1; staying >= (history.isEmpty() ? 0 : 1); staying--) {
            Map<Digest, Long> needed = VersionPins.sizes(copies.subList(0, staying));
            needed.putAll(blobs);
            if (VersionPins.bytes(needed) <= availableBytes) {
                for (Pins.Pin pin : copies.subList(staying, copies.size())) {
                    pins.release(pin);
                }
                return true;
            }
        }
        return false;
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
        String key = "copy " + Math.min(keep, KEEP_MAX) + " " + content.id() + keySuffix;
        followed.put(name, records.find(name).getStamp());
        pins.pin(PinOwner.Kind.PUBLISHER, key, content);
        synchronized (this) {
            for (Pins.Pin pin : copies(name, List.of())) {
                if (pin.key().endsWith(" " + content.id() + keySuffix)
                        && !pin.key().equals(key)) {
                    pins.release(pin);
                }
            }
            parts.shared().put(key(name), root, "", -1);
            if (!history(name).isEmpty()) {
                PublishedNames.share(parts, records.find(name));
            }
        }
    }

    /** Releases the copies that are no longer among the kept versions of a name. */
    synchronized void follow(String name) throws IOException {
        List<String> history = history(name);
        List<Pins.Pin> copies = copies(name, history);
        Long stamp = records.find(name).getStamp();
        if (copies.isEmpty() || history.isEmpty() || stamp.equals(followed.get(name))) {
            return;
        }
        int keep = keep(copies.getFirst()).orElseThrow();
        for (Pins.Pin pin : copies) {
            int age = history.indexOf(pin.content().version());
            boolean isAbandoned = age < 0
                    && pin.content()
                            .recordedAt()
                            .plus(UNPUBLISHED_KEPT)
                            .isBefore(parts.clock().instant());
            if (age >= keep || isAbandoned) {
                pins.release(pin);
            }
        }
        for (Pins.Pin newest : copies(name, history).stream().limit(1).toList()) {
            parts.shared().put(key(name), Digest.parse(newest.content().version()), "", -1);
            PublishedNames.share(parts, records.find(name));
        }
        followed.put(name, stamp);
    }

    private List<String> history(String name) {
        return VersionPins.history(records.find(name));
    }

    /** The newest first, and those that were never published last. */
    private List<Pins.Pin> copies(String name, List<String> history) {
        return VersionPins.newestFirst(pins, name, history).stream()
                .filter(pin -> keep(pin).isPresent())
                .toList();
    }
}
