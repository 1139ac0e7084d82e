package ringpull.jobs.unpack;

import com.google.common.collect.ConcurrentHashMultiset;
import com.google.common.collect.Multiset;
import java.time.Duration;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.LongAdder;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Caches;
import ringpull.core.manifest.ContentPart;
import ringpull.core.metrics.Meters;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.core.text.Remedy;
import ringpull.core.trace.Journal;
import ringpull.host.unpack.Outcome;
import ringpull.host.unpack.UnpackState.Decline;
import ringpull.host.unpack.UnpackerClient;
import ringpull.v1.StatusReply;

/** Records what became of layers, for the metric, the trace and the list of problems. Thread-safe. */
final class UnpackReport {
    /** A second attempt at the same layer would end in the same way. */
    private static final Set<Outcome> LASTING = Set.of(Outcome.UNSUPPORTED, Outcome.LIMIT);

    /** These concern one layer. The other declines concern all that are missing. */
    private static final Set<Outcome> OF_LAYER = Set.of(
            Outcome.UNSUPPORTED,
            Outcome.MALFORMED,
            Outcome.MISMATCH,
            Outcome.LIMIT,
            Outcome.NOT_DOWNLOADED,
            Outcome.STORE_FULL);

    private static final Set<Outcome> TROUBLE = Set.of(Outcome.OTHER_SETUP, Outcome.UNAVAILABLE);
    private static final int DECLINES_MAX = 1_024;
    private static final int SNAPSHOTS_MAX = 4_096;

    /** A shortage outlasts its pull, so that an operator can find out why that was slow. */
    private static final Duration SHORTAGE_KEPT = Duration.ofHours(1);

    /** The bottom layers of the images in progress. */
    final Multiset<Digest> bases = ConcurrentHashMultiset.create();

    /** The layers that were recently seen to have a snapshot. */
    final Set<Digest> withSnapshots = Caches.set(SNAPSHOTS_MAX, Duration.ofDays(1), System::nanoTime);

    private final Journal journal;
    private final Meters meters;
    private final Map<Outcome, LongAdder> layers = new EnumMap<>(Outcome.class);
    private final Map<List<Digest>, Decline> declines = Caches.map(DECLINES_MAX, Duration.ofDays(1), System::nanoTime);
    private final Map<Outcome, Problem> shortages =
            Caches.map(Outcome.values().length, SHORTAGE_KEPT, System::nanoTime);
    private volatile Optional<Decline> trouble = Optional.empty();
    private volatile boolean sawDocker;
    private volatile boolean sawContainerd;

    UnpackReport(Journal journal, Meters meters) {
        this.journal = journal;
        this.meters = meters;
        for (Outcome outcome : Outcome.values()) {
            LongAdder count = new LongAdder();
            layers.put(outcome, count);
            meters.counter("ringpull.unpack.layers", count, LongAdder::sum, outcome.toString());
        }
    }

    Optional<Decline> knownDecline(ContentPart layer, Digest chainId) {
        return ImageLayers.isPlain(layer)
                ? Optional.ofNullable(declines.get(List.of(layer.digest(), chainId)))
                : Optional.of(new Decline(Outcome.UNSUPPORTED, "it is foreign, or its type is " + layer.mediaType()));
    }

    void waits(ImageLayers image) {
        event(image.layers().getLast().digest(), "waits for another pull with the same lower layers");
    }

    void event(Digest layer, String text) {
        journal.note(layer, "unpack", "", 0, text);
    }

    void unpacked(ContentPart layer, UnpackerClient.Extraction extraction) {
        String how = extraction.wasParallel() ? "in parallel" : "as one stream";
        note(layer, Outcome.UNPACKED, extraction.tarBytes() + " bytes, " + how);
    }

    /** A client would otherwise have got this layer from the mirror. */
    void delivered(ContentPart layer) {
        meters.deliveries().used(layer.digest(), layer.sizeBytes());
    }

    void ended(ImageLayers image, List<Digest> chain, ImageRun.Result result) {
        List<ContentPart> all = image.layers();
        all.subList(0, result.present()).forEach(layer -> note(layer, Outcome.PRESENT, "containerd had its snapshot"));
        Optional<Decline> declined = result.declined();
        if (declined.isPresent()) {
            Decline why = declined.get();
            ContentPart first = all.get(result.snapshots());
            note(first, why.outcome(), why.detail());
            Decline above = OF_LAYER.contains(why.outcome())
                    ? new Decline(Outcome.ABOVE_DECLINED, first.digest() + " is " + why.outcome())
                    : why;
            all.subList(result.snapshots() + 1, all.size())
                    .forEach(layer -> note(layer, above.outcome(), above.detail()));
            if (LASTING.contains(why.outcome()) && ImageLayers.isPlain(first)) {
                declines.putIfAbsent(List.of(first.digest(), chain.get(result.snapshots())), why);
            }
        }
        if (declined.isEmpty() || TROUBLE.contains(declined.get().outcome())) {
            probed(declined);
        }
    }

    /** Reports a held pull that was declined for a shortage which an operator can end. */
    void pulled(ImageRun.Result result) {
        result.declined()
                .ifPresent(why -> advice(why)
                        .ifPresent(text -> shortages.put(
                                why.outcome(),
                                new Problem(
                                        ProblemType.PULL_NOT_UNPACKED,
                                        why.outcome().toString(),
                                        "a pull in the last hour was left to containerd: " + text))));
    }

    private static Optional<String> advice(Decline why) {
        return switch (why.outcome()) {
            case STORE_FULL -> Optional.of(why.detail());
            case NO_SPACE ->
                Optional.of(why.detail() + ": free space on containerd's disk, or lower the unpacker's --min-free if"
                        + " you have set it (the chart's containerd.unpackMinFree)");
            case STARVED -> Optional.of(why.detail() + ": " + Remedy.RAISE_UNPACKER_CPU);
            default -> Optional.empty();
        };
    }

    private void note(ContentPart layer, Outcome outcome, String detail) {
        if (outcome == Outcome.UNPACKED || outcome == Outcome.PRESENT) {
            withSnapshots.add(layer.digest());
        }
        layers.getOrDefault(outcome, new LongAdder()).increment();
        event(layer.digest(), outcome + ": " + detail);
    }

    StatusReply.Unpacker counts() {
        return StatusReply.Unpacker.newBuilder()
                .setUnpacked(count(EnumSet.of(Outcome.UNPACKED)))
                .setDeclined(count(EnumSet.complementOf(EnumSet.of(Outcome.UNPACKED, Outcome.PRESENT))))
                .build();
    }

    private long count(Set<Outcome> outcomes) {
        return outcomes.stream().map(layers::get).mapToLong(LongAdder::sum).sum();
    }

    /** @param why empty if the unpacker works, or is switched off */
    void probed(Optional<Decline> why) {
        trouble = why;
    }

    void sawClient(boolean isDocker) {
        if (isDocker) {
            sawDocker = true;
        } else {
            sawContainerd = true;
        }
    }

    List<Problem> problems(boolean isOn) {
        return Stream.concat(troubles(isOn), isOn ? shortages.values().stream() : Stream.empty())
                .toList();
    }

    private Stream<Problem> troubles(boolean isOn) {
        Optional<Decline> why = trouble;
        if (why.isEmpty() && isOn && sawDocker && !sawContainerd) {
            why = Optional.of(new Decline(Outcome.OTHER_SETUP, "only Docker pulls here, and it needs the layers"));
        }
        return why.stream()
                .map(found -> new Problem(
                        ProblemType.UNPACKER,
                        "Ringpull does not unpack images (" + found.detail() + "): "
                                + (found.outcome() == Outcome.OTHER_SETUP
                                        ? "switch it off with ringpull setup containerd --unpack --undo"
                                        : "check systemctl status ringpull-unpacker, or start it with ringpull setup"
                                                + " containerd --unpack")
                                + ", or with the chart's value containerd.unpack"));
    }
}
