package ringpull.cluster.home;

import com.google.protobuf.InvalidProtocolBufferException;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import ringpull.cluster.ring.Member;
import ringpull.cluster.swarm.wire.PauseCodec;
import ringpull.cluster.swarm.wire.SwarmDecoder;
import ringpull.core.blob.Digest;
import ringpull.core.blob.OriginPause;
import ringpull.core.limits.Wait;
import ringpull.origin.PauseBook;
import ringpull.origin.Pauses;
import ringpull.v1.SwarmPause;
import ringpull.v1.SwarmPauseDecision;
import ringpull.v1.SwarmPauseEvent;

/** The calls to the homes of origins' pauses, and their answers. Thread-safe. */
final class PauseCalls implements Pauses.Home {
    /** Has the pause that keeps a home from reading a blob. */
    private static final Metadata.Key<byte[]> TRAILER =
            Metadata.Key.of("ringpull-pause-bin", Metadata.BINARY_BYTE_MARSHALLER);

    private final HomeCalls calls;
    private final Function<Digest, List<Member>> homes;
    private final Supplier<SwarmPauseEvent.Builder> request;

    /**
     * @param homes returns the home of a key and its substitutes, or nothing if this node is the home
     * @param request returns a request that names this node and its ring
     */
    PauseCalls(HomeCalls calls, Function<Digest, List<Member>> homes, Supplier<SwarmPauseEvent.Builder> request) {
        this.calls = calls;
        this.homes = homes;
        this.request = request;
    }

    @Override
    public Optional<PauseBook.Decision> decide(PauseBook.Report report) throws InterruptedException {
        SwarmPauseEvent question = request.get()
                .setEvent(SwarmPauseEvent.Event.valueOf(report.event().name()))
                .setPause(PauseCodec.encode(report.pause()))
                .setConcernsGroup(report.concernsGroup())
                .build();
        OriginPause.Key item = report.pause().key();
        String group = "pause " + question.getPause().getRequestsValue() + " " + item.group() + " " + item.credential();
        return calls.askPromptly(
                homes.apply(Digest.of(group.getBytes(StandardCharsets.UTF_8))),
                home -> home.ask(Wait.HOME_PAUSE, false, on -> decision(item, on.decidePause(question))));
    }

    private static PauseBook.Decision decision(OriginPause.Key item, SwarmPauseDecision answer) {
        Optional<OriginPause> pause =
                answer.hasPause() ? Optional.of(PauseCodec.decode(answer.getPause())) : Optional.empty();
        if (pause.isPresent()
                && !List.of(item, item.wholeGroup()).contains(pause.get().key())) {
            throw new IllegalArgumentException("a decision about another pause");
        }
        return new PauseBook.Decision(pause, answer.getProbe());
    }

    /** Answers as the home. */
    static SwarmPauseDecision answer(Pauses pauses, SwarmPauseEvent question) {
        PauseBook.Event event = PauseBook.Event.valueOf(question.getEvent().name());
        PauseBook.Decision decision = pauses.decide(
                SwarmDecoder.member(question.getSender()).hex(),
                event == PauseBook.Event.FAILED || event == PauseBook.Event.PROBE_FAILED
                        ? new PauseBook.Report(
                                event, PauseCodec.decode(question.getPause()), question.getConcernsGroup())
                        : PauseBook.Report.of(event, PauseCodec.key(question.getPause())));
        SwarmPauseDecision.Builder answer = SwarmPauseDecision.newBuilder().setProbe(decision.isProbe());
        decision.pause().map(PauseCodec::encode).ifPresent(answer::setPause);
        return answer.build();
    }

    /** The failure of a home that is paused. */
    static StatusRuntimeException failure(OriginPause pause) {
        Metadata trailers = new Metadata();
        trailers.put(TRAILER, PauseCodec.encode(pause).toByteArray());
        return Status.NOT_FOUND.withDescription("the origin is paused").asRuntimeException(trailers);
    }

    /** Returns the pause in a home's failure, unless there is none or it is invalid. */
    static Optional<OriginPause> in(StatusRuntimeException failure) {
        byte[] trailer =
                failure.getTrailers() == null ? null : failure.getTrailers().get(TRAILER);
        try {
            return trailer == null ? Optional.empty() : Optional.of(PauseCodec.decode(SwarmPause.parseFrom(trailer)));
        } catch (InvalidProtocolBufferException | IllegalArgumentException e) {
            return Optional.empty();
        }
    }
}
