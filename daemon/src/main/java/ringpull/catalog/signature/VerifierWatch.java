package ringpull.catalog.signature;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Source;
import ringpull.core.files.FileProblem;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/** Notices when containerd pulls an image that a policy enforces, and does not ask the verifier. Thread-safe. */
public final class VerifierWatch implements AutoCloseable {
    /** The longest time between a client's request for a manifest and its verifier's question. */
    static final Duration VERIFIER_FOLLOWS = Duration.ofSeconds(15);

    /** The same at shutdown, which cannot wait. The question usually follows within milliseconds. */
    private static final Duration USUALLY_FOLLOWS = Duration.ofSeconds(2);

    private static final int ENTRIES_MAX = 4_096;
    private static final Pattern VERSION = Pattern.compile("containerd/v?((\\d{1,4})\\.(\\d{1,4}))");

    /** Stores an unchecked pull. */
    public interface Recorder {
        void add(Instant at, ImageName name, Digest digest) throws IOException;
    }

    /** One pull can resolve its image several times. */
    private record Key(Source source, Digest digest) {}

    private record Pull(ImageName name, Instant at) {}

    private final InstantSource clock;
    private final Recorder recorder;
    private final SequencedMap<Key, Pull> waiting = new LinkedHashMap<>();

    /** The verifier's question can overtake the report of the pull that it belongs to. */
    private final SequencedMap<Digest, Instant> asked = new LinkedHashMap<>();

    private Optional<String> oldVersion = Optional.empty();
    private Optional<Problem> failure = Optional.empty();

    public VerifierWatch(InstantSource clock, Recorder recorder) {
        this.clock = clock;
        this.recorder = recorder;
    }

    /** Notes the version in containerd's user agent. A daemon in a Pod has no other way to learn it. */
    synchronized void client(String userAgent) {
        Matcher version = VERSION.matcher(userAgent);
        if (version.lookingAt()) {
            int major = Integer.parseInt(version.group(2));
            boolean old = major == 1 || (major == 2 && Integer.parseInt(version.group(3)) == 0);
            oldVersion = old ? Optional.of(version.group(1)) : Optional.empty();
        }
    }

    synchronized void expect(ImageName name, Digest digest) {
        Instant now = clock.instant();
        if (asked.getOrDefault(digest, Instant.EPOCH).plus(VERIFIER_FOLLOWS).isBefore(now)) {
            waiting.putIfAbsent(new Key(name.source(), digest), new Pull(name, now));
            expire(VERIFIER_FOLLOWS);
        }
    }

    synchronized void asked(Digest digest) {
        waiting.keySet().removeIf(key -> key.digest.equals(digest));
        asked.putLast(digest, clock.instant());
        if (asked.size() > ENTRIES_MAX) {
            asked.pollFirstEntry();
        }
    }

    /** Records the pulls whose question is overdue, and reports a failure to do so. */
    public synchronized List<Problem> problems() {
        expire(VERIFIER_FOLLOWS);
        return failure.stream().toList();
    }

    /** Reports a containerd that is too old, by its user agent. */
    public synchronized List<Problem> versionProblems() {
        return oldVersion.stream()
                .map(version -> new Problem(
                        ProblemType.VERIFIER_UNSUPPORTED,
                        "image signatures are not enforced (containerd " + version
                                + " has requested an image, and runs no verifier for the kubelet's pulls):"
                                + " update containerd to 2.1 or newer"))
                .toList();
    }

    private void expire(Duration wait) {
        Instant limit = clock.instant().minus(wait);
        for (Iterator<Map.Entry<Key, Pull>> pulls = waiting.entrySet().iterator(); pulls.hasNext(); ) {
            Map.Entry<Key, Pull> entry = pulls.next();
            Pull pull = entry.getValue();
            if (pull.at.isAfter(limit) && waiting.size() <= ENTRIES_MAX) {
                return;
            }
            try {
                recorder.add(pull.at, pull.name, entry.getKey().digest);
            } catch (IOException e) {
                failure = Optional.of(new Problem(
                        ProblemType.UNCHECKED_PULL_UNRECORDED,
                        "an image was pulled without a signature check, and that could not be recorded (" + pull.name
                                + ", " + FileProblem.describe(e) + "): check the image, and restart the daemon"));
            }
            pulls.remove();
        }
    }

    @Override
    public synchronized void close() {
        expire(oldVersion.isPresent() ? Duration.ZERO : USUALLY_FOLLOWS);
    }
}
