package ringpull.jobs.unpack;

import com.google.common.collect.Comparators;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.Collectors;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Background;
import ringpull.core.limits.Periodic;
import ringpull.core.limits.Wait;
import ringpull.core.manifest.ContentPart;
import ringpull.host.os.Descriptor;
import ringpull.host.unpack.MissingLayer;
import ringpull.host.unpack.Outcome;
import ringpull.host.unpack.UnpackState.Decline;
import ringpull.store.FileBlobStore;

/**
 * Writes the layers of held pulls into containerd's content store afterwards, because exports, pushes and scanners read them there. A
 * layer is not pinned meanwhile, and is skipped if the store has evicted it. The queue is only in memory, so containerd is also asked what it
 * lacks: after a start, and then now and again. Thread-safe.
 */
public final class MissingContent implements AutoCloseable {
    private static final int LAYERS_MAX = 1_024;
    private static final int FAILURES_MAX = 3;
    private static final Duration WAIT_MAX = Duration.ofDays(1);
    private static final Duration SEARCH_PERIOD = Duration.ofHours(1);
    private static final int FOUND_MAX = 16 * LAYERS_MAX;
    private static final Set<Outcome> TEMPORARY = Set.of(Outcome.NO_SPACE, Outcome.UNAVAILABLE, Outcome.FAILED);

    private final Unpacking unpacking;
    private final Background background;
    private final Queue<Waiting> queue = new LinkedBlockingQueue<>(LAYERS_MAX);
    private final Periodic timer = Periodic.virtual("missing-content");

    /** The end of the last write of a large layer. Belongs to the timer's thread. */
    private long writeNanos;

    /** Belongs to the timer's thread. */
    private long nextSearchNanos;

    /**
     * A layer that the registry has granted to a pull in this namespace.
     *
     * @param file the copy in the store that this pull has read
     */
    record Layer(String namespace, Digest manifest, ContentPart part, Path file) {
        boolean is(MissingLayer missing) {
            return namespace.equals(missing.namespace()) && part.digest().equals(missing.layer());
        }
    }

    /** @param failures the writes that began and broke off, for example because containerd was restarted */
    private record Waiting(Layer layer, long sinceNanos, int failures) {}

    public MissingContent(Unpacking unpacking, Background background) {
        this.unpacking = unpacking;
        this.background = background;
        this.writeNanos = now();
        this.nextSearchNanos = now();
    }

    public MissingContent start() {
        timer.start(delay(), () -> {
            searchIfDue();
            writeDue();
        });
        return this;
    }

    private long now() {
        return unpacking.services.timeouts().clock().getAsLong();
    }

    private Duration since(long nanos) {
        return Duration.ofNanos(now() - nanos);
    }

    void add(Layer layer) {
        if (!queue.offer(new Waiting(layer, now(), 0))) {
            note(layer, "was not written into containerd's content store: too many layers are waiting");
        }
    }

    private void searchIfDue() throws InterruptedException {
        if (now() - nextSearchNanos < 0 || !unpacking.isOn()) {
            return;
        }
        try {
            enqueue(unpacking.ask(unpacker -> unpacker.missingLayers(FOUND_MAX)));
            nextSearchNanos = now() + SEARCH_PERIOD.toNanos();
        } catch (IOException e) {
            // The unpacker or containerd is down, and the next turn asks again.
        }
    }

    /** The registry has granted these layers to their pulls, so a private copy may be read too. */
    private void enqueue(List<MissingLayer> found) {
        Map<Digest, List<MissingLayer>> wanted = found.stream()
                .filter(missing -> queue.stream().noneMatch(waiting -> waiting.layer.is(missing)))
                .collect(Collectors.groupingBy(MissingLayer::layer, HashMap::new, Collectors.toList()));
        if (wanted.isEmpty()) {
            return;
        }
        FileBlobStore store = unpacking.services.store();
        long dueSinceNanos = now() - delay().toNanos();
        store.blobs().filter(blob -> blob.digest().hasContent()).forEach(blob -> {
            for (MissingLayer missing :
                    Objects.requireNonNullElse(wanted.remove(blob.digest().content()), List.<MissingLayer>of())) {
                ContentPart part = ContentPart.file(missing.layer(), blob.sizeBytes());
                Layer layer = new Layer(missing.namespace(), missing.manifest(), part, store.fileOf(blob.digest()));
                var _ = queue.offer(new Waiting(layer, dueSinceNanos, 0)); // or else the next search finds it
            }
        });
    }

    private Duration delay() {
        return unpacking.services.timeouts().of(Wait.UNPACK_CONTAINER_START);
    }

    void writeDue() throws InterruptedException {
        List<Waiting> all = List.copyOf(queue);
        Set<Digest> starting = all.stream()
                .filter(waiting -> since(waiting.sinceNanos).compareTo(delay()) < 0)
                .map(waiting -> waiting.layer.manifest)
                .collect(Collectors.toSet());
        for (Waiting next : all) {
            Duration waited = Comparators.min(since(next.sinceNanos), since(writeNanos));
            if (starting.contains(next.layer.manifest)
                    || !unpacking.report.bases.isEmpty()
                    || background.obstacle(next.layer.part.sizeBytes(), waited).isPresent()) {
                continue;
            }
            queue.remove(next);
            Optional<Decline> declined = write(next.layer);
            Optional<Outcome> outcome = declined.map(Decline::outcome);
            boolean hasFailed = outcome.equals(Optional.of(Outcome.FAILED));
            // Small layers never wait for pressure, so a series of them must not delay a large one.
            if ((outcome.isEmpty() || hasFailed) && next.layer.part.sizeBytes() >= Background.LIGHT_BYTES) {
                writeNanos = now();
            }
            int failures = next.failures + (hasFailed ? 1 : 0);
            boolean isRepeated = outcome.filter(TEMPORARY::contains).isPresent()
                    && failures < FAILURES_MAX
                    && since(next.sinceNanos).compareTo(WAIT_MAX) < 0;
            if (isRepeated && queue.offer(new Waiting(next.layer, next.sinceNanos, failures))) {
                return; // the next layer would probably fail for the same reason
            }
            note(
                    next.layer,
                    declined.map(why -> "was not written into containerd's content store: " + why.detail())
                            .orElse("was written into containerd's content store"));
        }
    }

    private Optional<Decline> write(Layer layer) throws InterruptedException {
        try {
            return unpacking.ask(unpacker -> {
                try (Descriptor blob = Descriptor.open(layer.file)) {
                    return unpacker.writeContent(layer.namespace, layer.manifest, layer.part.digest(), blob);
                } catch (IOException e) {
                    return Optional.of(
                            Files.exists(layer.file)
                                    ? new Decline(Outcome.FAILED, String.valueOf(e.getMessage()))
                                    : new Decline(Outcome.NOT_DOWNLOADED, "it has left the store"));
                }
            });
        } catch (IOException e) {
            return Optional.of(Unpacking.unavailable(e));
        }
    }

    private void note(Layer layer, String text) {
        unpacking.report.event(layer.part.digest(), "the layer " + text);
    }

    @Override
    public void close() {
        timer.close();
    }
}
