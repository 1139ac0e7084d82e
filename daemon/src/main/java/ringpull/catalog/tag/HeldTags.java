package ringpull.catalog.tag;

import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.ToIntFunction;
import ringpull.cluster.home.HomeAnswers.Recalled;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginReply;

/**
 * Keeps a current record for the tags of the images that containerd has. Nobody pulls such a tag, so it would not resolve on another node
 * in an outage. The holders see each other's records, so the ring asks about twice a day. Used by one thread.
 */
public final class HeldTags {
    private static final Duration PERIOD = Duration.ofHours(12);
    private static final Duration AFTER_FAILURE = Duration.ofMinutes(30);

    private final Origin origin;
    private final RecordedTags records;
    private final ToIntFunction<Digest> holders;
    private final Map<Held, Instant> due = new HashMap<>();

    private record Held(ImageName tag, Digest root) {}

    /** @param holders the number of nodes that have a manifest, including this one */
    public HeldTags(Origin origin, RecordedTags records, ToIntFunction<Digest> holders) {
        this.origin = origin;
        this.records = records;
        this.holders = holders;
    }

    /** Asks the registries about those of this node's tags that are due. Blocks. */
    public void renew(Map<ImageName, Digest> tags) throws InterruptedException {
        due.keySet().removeIf(held -> !held.root.equals(tags.get(held.tag)));
        for (Map.Entry<ImageName, Digest> tag : tags.entrySet()) {
            Held held = new Held(tag.getKey(), tag.getValue());
            if (records.keepsTags() && !records.now().isBefore(due.getOrDefault(held, Instant.MIN))) {
                Duration pause = isPublic(held) ? renew(held) : AFTER_FAILURE;
                // The holders must not all ask at the same moment.
                long seconds =
                        (long) (pause.toSeconds() * ThreadLocalRandom.current().nextDouble(1, 1.2));
                due.put(held, records.now().plusSeconds(seconds));
            }
        }
    }

    /** Whether the registry has served the manifest to the node itself, and has not refused it since. */
    private boolean isPublic(Held held) {
        ImageName manifest = new ImageName(held.tag.source(), held.root.toString());
        return !records.isImported(held.tag)
                && records.own(manifest)
                        .filter(known -> records.refusal(manifest, known).isEmpty())
                        .isPresent();
    }

    /** Returns the time until the tag is due again. */
    private Duration renew(Held held) throws InterruptedException {
        Optional<Duration> age = records.last(held.tag).map(Recalled::age);
        if (age.isPresent() && age.get().compareTo(PERIOD) < 0) {
            return PERIOD.minus(age.get());
        }
        Instant asked = records.now();
        try {
            Origin.TagAnswer answer = origin.resolve(held.tag.source(), held.tag.reference());
            if (!answer.digest().equals(held.root)) {
                // The ring may lack the new image, so there is no record that could tell the other holders to wait.
                return PERIOD.multipliedBy(holders.applyAsInt(held.root));
            }
            var _ = records.found(held.tag, answer, asked);
            return PERIOD;
        } catch (OriginException e) {
            if (records.failed(held.tag, e, asked).isPresent()) {
                recheck(new ImageName(held.tag.source(), held.root.toString()));
            }
            return e.reply() == OriginReply.REFUSED ? PERIOD : AFTER_FAILURE;
        }
    }

    /** The registry may have blocked a newer image under the same tag. */
    private void recheck(ImageName manifest) throws InterruptedException {
        Instant asked = records.now();
        try {
            var _ = records.found(manifest, origin.resolve(manifest.source(), manifest.reference()), asked);
        } catch (OriginException e) {
            // The tag's refusal stands for it.
        }
    }
}
