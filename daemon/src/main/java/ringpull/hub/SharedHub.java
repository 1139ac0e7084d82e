package ringpull.hub;

import java.time.Duration;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.blob.Digest;
import ringpull.blob.ImageName;
import ringpull.image.ImageFailed;
import ringpull.image.ManifestReader;
import ringpull.origin.OriginException;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubOrigin;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubReply;
import ringpull.origin.hub.HubWrite;
import ringpull.swarm.HomeAnswers;
import ringpull.tag.Tags;

/**
 * A model hub as the ring knows it: what anybody may read is asked for once, by its home, for all members. It travels as tags and
 * manifests do: a path is a tag, and what the hub said is the manifest that it means. For any thread.
 */
public final class SharedHub implements Hub {
    private static final Logger log = LoggerFactory.getLogger(SharedHub.class);

    private final HubOrigin origin;
    private final Tags tags;
    private final HomeAnswers homes;
    private final ManifestReader documents;

    /** @param homes the way to the members that ask for all */
    public SharedHub(HubOrigin origin, Tags tags, HomeAnswers homes, ManifestReader documents) {
        this.origin = origin;
        this.tags = tags;
        this.homes = homes;
        this.documents = documents;
    }

    @Override
    public Said ask(HubPath path) throws HubFailed, InterruptedException {
        Optional<HubAnswer> known = origin.known(path);
        if (known.isPresent()) {
            return new Said(known.get(), Optional.empty());
        }
        try {
            return together(path, new ImageName(path.repository().orElseThrow(), HubOrigin.TAG));
        } catch (OriginException e) {
            throw new HubFailed(e);
        }
    }

    private Said together(HubPath path, ImageName tag) throws HubFailed, OriginException, InterruptedException {
        return switch (tags.resolve(tag)) {
            case Tags.TagOutcome.Unresolved(String reason, String detail, Duration retryAfter) ->
                throw new HubFailed(reason, detail, origin.pause(path, retryAfter));
            case Tags.TagOutcome.Resolved(Digest digest, var _, var _, var earlier) -> {
                Optional<HubAnswer> answer = read(tag, digest);
                if (answer.isEmpty() && earlier.isPresent()) {
                    throw new HubFailed("unreachable", earlier.get() + "; and nobody has that answer any more");
                }
                if (answer.isEmpty()) {
                    yield new Said(origin.ask(path), Optional.empty());
                }
                origin.learn(path, answer.get());
                yield new Said(answer.get(), earlier.map(Tags.Earlier::age));
            }
        };
    }

    /** Whoever said what the path means has the answer; so has this node, if it asked the hub itself. */
    private Optional<HubAnswer> read(ImageName tag, Digest digest) throws InterruptedException {
        try {
            Optional<byte[]> told = homes.meaning(tag, digest)
                    .map(HomeAnswers.Inline::bytes)
                    .filter(bytes -> Digest.of(bytes).equals(digest));
            return Optional.of(
                    HubAnswer.parse(told.isPresent() ? told.get() : documents.bytes(digest, tag.repository())));
        } catch (ImageFailed | IllegalArgumentException e) {
            log.debug("no answer for {}: {}", tag, e.toString());
            return Optional.empty();
        }
    }

    @Override
    public HubReply askFor(HubPath path, boolean head, Optional<String> authorization)
            throws HubFailed, InterruptedException {
        try {
            return origin.relay(path, head, authorization);
        } catch (OriginException e) {
            throw new HubFailed(e);
        }
    }

    @Override
    public HubReply write(HubWrite write) throws HubFailed, InterruptedException {
        try {
            return origin.write(write);
        } catch (OriginException e) {
            throw new HubFailed(e);
        }
    }
}
