package ringpull.catalog.hub;

import java.time.Duration;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.catalog.image.ImageFailed;
import ringpull.catalog.image.ManifestReader;
import ringpull.catalog.tag.Tags;
import ringpull.cluster.home.HomeAnswers;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.limits.MemoryBudget;
import ringpull.core.manifest.ManifestJson;
import ringpull.origin.OriginException;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubOrigin;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.HubRead;
import ringpull.origin.hub.HubReply;
import ringpull.origin.hub.HubWrite;

/**
 * A model hub shared by the ring. The home of a public path requests it once for all members. Answers use the mechanism of
 * tags and manifests: a path is a tag, and the hub's answer is the manifest that it resolves to. Thread-safe.
 */
public final class SharedHub implements Hub {
    private static final Logger log = LoggerFactory.getLogger(SharedHub.class);

    /** A document is copied twice between the network or the store and the parsed answer. */
    private static final int COPIES = 3;

    /** The buffers of one relayed body, with those of its TLS connection. This also limits a client's connections to the hub. */
    private static final int RELAY_BYTES = 128 << 10;

    private static final Duration MEMORY_TIMEOUT = Duration.ofSeconds(4);

    private final HubOrigin origin;
    private final HubAccess access;
    private final Tags tags;
    private final HomeAnswers homes;
    private final ManifestReader documents;

    /** @param homes provides the answers that homes have sent */
    public SharedHub(HubOrigin origin, HubAccess access, Tags tags, HomeAnswers homes, ManifestReader documents) {
        this.origin = origin;
        this.access = access;
        this.tags = tags;
        this.homes = homes;
        this.documents = documents;
    }

    @Override
    public Said ask(HubPath path) throws HubFailed, InterruptedException {
        boolean refused = isRefused(path);
        try {
            Optional<HubAnswer> known = origin.known(path);
            if (known.isPresent()) {
                return retained(known.get());
            }
            // A home may answer for a commit from its cache, so only the hub itself can end a refusal.
            return refused && path.isFixed() ? direct(path) : together(path);
        } catch (HubFailed e) {
            if (access.isRefused(path)) {
                return new Said(access.refusal(path), Optional.empty());
            }
            throw e;
        }
    }

    @Override
    public boolean isRefused(HubPath path) throws InterruptedException {
        return access.check(path, origin);
    }

    private Said direct(HubPath path) throws HubFailed, InterruptedException {
        try {
            return retained(origin.ask(path));
        } catch (OriginException e) {
            throw new HubFailed(e);
        }
    }

    private Said together(HubPath path) throws HubFailed, InterruptedException {
        ImageName tag = new ImageName(path.source().orElseThrow(), HubOrigin.TAG);
        return switch (tags.resolve(tag)) {
            case Tags.TagOutcome.Unresolved(Reason reason, String detail, Duration retryAfter) ->
                throw new HubFailed(reason, detail, origin.pause(path, retryAfter));
            case Tags.TagOutcome.Resolved resolved -> {
                Optional<Said> said = load(tag, resolved);
                Optional<Tags.Earlier> earlier = resolved.earlier();
                if (said.isEmpty() && earlier.isPresent()) {
                    throw new HubFailed(Reason.UNREACHABLE, earlier.get() + "; no node has the cached answer any more");
                }
                yield said.isEmpty() ? direct(path) : checked(path, said.get());
            }
        };
    }

    /** An answer from a record or from a home's cache does not override a refusal. */
    private Said checked(HubPath path, Said said) throws HubFailed, InterruptedException {
        boolean recorded = said.age().isPresent();
        if (!recorded) {
            access.reported(path, said.answer());
        }
        if (said.answer().isRefusal() || !access.isRefused(path)) {
            return said;
        }
        return recorded ? new Said(access.refusal(path), said.age()) : direct(path);
    }

    private Optional<Said> load(ImageName tag, Tags.TagOutcome.Resolved resolved)
            throws HubFailed, InterruptedException {
        long sizeBytes = Math.clamp(resolved.sizeBytes(), 0, ManifestJson.BYTES_MAX);
        MemoryBudget.Reservation memory = reserve(COPIES * sizeBytes);
        Optional<Said> said = Optional.empty();
        try {
            Optional<HubAnswer> answer = read(tag, resolved.digest());
            if (answer.isPresent()) {
                origin.learn(HubPath.of(tag.source()).orElseThrow(), answer.get());
                said = Optional.of(new Said(
                        answer.get().withoutContent(), resolved.earlier().map(Tags.Earlier::age)));
            }
            return said;
        } finally {
            keep(memory, said.map(loaded -> loaded.answer().body().length).orElse(0));
        }
    }

    private static Said retained(HubAnswer answer) throws HubFailed, InterruptedException {
        HubAnswer sent = answer.withoutContent();
        keep(reserve(sent.body().length), sent.body().length);
        return new Said(sent, Optional.empty());
    }

    private static MemoryBudget.Reservation reserve(long bytes) throws HubFailed, InterruptedException {
        try {
            return MemoryBudget.current().reserve(bytes, MEMORY_TIMEOUT);
        } catch (MemoryBudget.Exhausted e) {
            throw new HubFailed(Reason.BUSY, String.valueOf(e.getMessage()));
        }
    }

    /** A client's request holds the body until it ends, and then releases its share. Other callers parse the body at once. */
    private static void keep(MemoryBudget.Reservation memory, int bodyBytes) {
        if (MemoryBudget.current().equals(MemoryBudget.PROCESS)) {
            memory.close();
        } else {
            memory.shrinkTo(bodyBytes);
        }
    }

    /** Reads the answer from the member that resolved the path, or from this node if it queried the hub itself. */
    private Optional<HubAnswer> read(ImageName tag, Digest digest) throws InterruptedException {
        try {
            Optional<byte[]> told = homes.meaning(tag, digest)
                    .map(HomeAnswers.Inline::bytes)
                    .filter(bytes -> Digest.of(bytes).equals(digest));
            return Optional.of(HubAnswer.parse(told.isPresent() ? told.get() : documents.bytes(digest, tag.source())));
        } catch (ImageFailed | IllegalArgumentException e) {
            log.debug("no answer for {}: {}", tag, e.toString());
            return Optional.empty();
        }
    }

    @Override
    public HubReply askFor(HubRead read) throws HubFailed, InterruptedException {
        if (!read.head()) {
            keep(reserve(RELAY_BYTES), RELAY_BYTES);
        }
        try {
            return origin.relay(read);
        } catch (OriginException e) {
            throw new HubFailed(e);
        }
    }

    @Override
    public HubReply write(HubWrite write) throws HubFailed, InterruptedException {
        keep(reserve(RELAY_BYTES), RELAY_BYTES);
        try {
            return origin.write(write);
        } catch (OriginException e) {
            throw new HubFailed(e);
        }
    }
}
