package ringpull.api.mirror.registry;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.function.Predicate;
import ringpull.core.blob.Repository;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/** The requests of containerd and of its image verifier. They show whether it uses the mirror and the verifier. Thread-safe. */
public final class ContainerdRequests {
    /** containerd resolves an image at the mirror at most this long before it runs the verifier. */
    private static final Duration VERIFIER_FOLLOWS = Duration.ofSeconds(30);

    /** A single pull past the mirror may be one of ctr, or may have begun before this daemon's start. */
    private static final int BYPASSES_MIN = 2;

    private static final Duration BYPASS_AGE_MAX = Duration.ofDays(1);
    private static final int REGISTRIES_MAX = 256;

    /** @param bypasses the number of pulls past the mirror since the last request */
    private record Registry(Instant requested, int bypasses, Instant bypassed) {
        static final Registry UNSEEN = new Registry(Instant.EPOCH, 0, Instant.EPOCH);
    }

    private final InstantSource clock;
    private final Predicate<String> excluded;
    private final SequencedMap<String, Registry> registries = new LinkedHashMap<>();
    private Optional<Instant> lastMirror = Optional.empty();
    private Optional<Instant> lastVerifier = Optional.empty();
    private volatile Optional<Instant> lastCrio = Optional.empty();

    /** @param excluded the registries that are meant to bypass the mirror */
    public ContainerdRequests(InstantSource clock, Predicate<String> excluded) {
        this.clock = clock;
        this.excluded = excluded;
    }

    /** Notes a request for an image. */
    void mirrorAsked(String userAgent, String image) {
        if (userAgent.startsWith("containerd/")) {
            synchronized (this) {
                Instant now = clock.instant();
                lastMirror = Optional.of(now);
                registryOf(image).ifPresent(name -> put(name, new Registry(now, 0, Instant.EPOCH)));
            }
        } else if (userAgent.startsWith("cri-o/")) {
            lastCrio = Optional.of(clock.instant());
        }
    }

    synchronized void verifierAsked(String userAgent, String image) {
        if (!userAgent.equals("ringpull-verifier")) {
            return;
        }
        Instant now = clock.instant();
        lastVerifier = Optional.of(now);
        registryOf(image).filter(excluded.negate()).ifPresent(name -> {
            Registry known = registries.getOrDefault(name, Registry.UNSEEN);
            if (known.requested.plus(VERIFIER_FOLLOWS).isBefore(now)) {
                put(name, new Registry(known.requested, known.bypasses + 1, now));
            }
        });
    }

    private static Optional<String> registryOf(String image) {
        try {
            return Optional.of(new Repository(image.split("/", 2)[0], "any").registry());
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    private void put(String name, Registry registry) {
        registries.putLast(name, registry);
        if (registries.size() > REGISTRIES_MAX) {
            registries.pollFirstEntry();
        }
    }

    /** When containerd last asked the mirror for an image. */
    public synchronized Optional<Instant> lastMirrorRequest() {
        return lastMirror;
    }

    /** When CRI-O, in containerd's place, last asked the mirror for an image. */
    public Optional<Instant> lastCrioRequest() {
        return lastCrio;
    }

    /** When containerd last ran the verifier. */
    public synchronized Optional<Instant> lastVerifierRequest() {
        return lastVerifier;
    }

    /** Reports the registries whose images the verifier has seen, and the mirror has not. The advice is for a Pod. */
    public synchronized List<Problem> problems() {
        Instant oldest = clock.instant().minus(BYPASS_AGE_MAX);
        return registries.entrySet().stream()
                .filter(entry -> entry.getValue().bypasses >= BYPASSES_MIN
                        && entry.getValue().bypassed.isAfter(oldest))
                .map(entry -> new Problem(
                        ProblemType.PULLS_BYPASS_MIRROR,
                        entry.getKey(),
                        "containerd does not use the mirror for " + entry.getKey() + " ("
                                + entry.getValue().bypasses
                                + " pulls reached only the verifier): configure the node as in"
                                + " docs/reference/helm-chart.md#distributions, or list the registry in"
                                + " [mirror] exclude"))
                .toList();
    }
}
