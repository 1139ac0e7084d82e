package ringpull.cluster.ring;

import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Wait;

/** Sends the requests of a {@link HolderSearch}. A member gets one at a time, so more searches make larger requests, and not more. */
final class HolderCalls {
    /** Leaves most of {@link Exchanges#CALLS_MAX} to the probes. */
    private static final int CALLS_MAX = 128;

    private final Time time;
    private final Exchanges exchanges;
    private final Consumer<MessageBody.Holding> results;
    private final BiConsumer<MemberId, Digest> misses;
    private final Map<Target, Queue<Question>> queues = new HashMap<>();
    private final Queue<Target> idle = new ArrayDeque<>();

    private record Target(Member member, boolean isForGroup) {}

    private record Question(Digest digest, Consumer<Boolean> ended) {}

    HolderCalls(
            Time time,
            Exchanges exchanges,
            Consumer<MessageBody.Holding> results,
            BiConsumer<MemberId, Digest> misses) {
        this.misses = misses;
        this.time = time;
        this.exchanges = exchanges;
        this.results = results;
    }

    /**
     * Queues a question until {@link #send}.
     *
     * @param ended learns whether the member has answered
     */
    void add(Member member, boolean isForGroup, Digest digest, Consumer<Boolean> ended) {
        Target target = new Target(member, isForGroup);
        if (!queues.containsKey(target)) {
            idle.add(target);
        }
        queues.computeIfAbsent(target, _ -> new ArrayDeque<>()).add(new Question(digest, ended));
    }

    void send() {
        while (!idle.isEmpty() && queues.size() - idle.size() < CALLS_MAX) {
            call(idle.remove());
        }
    }

    private void call(Target target) {
        Queue<Question> queue = Objects.requireNonNull(queues.get(target));
        List<Digest> digests = queue.stream()
                .limit(RingLimits.DIGESTS_PER_FIND)
                .map(Question::digest)
                .toList();
        exchanges.ask(
                Rumor.controlAddresses(target.member),
                new MessageBody.Find(digests, target.isForGroup),
                Bundle.empty(),
                (target.isForGroup ? 2 : 1) * time.timeouts().nanos(Wait.HOLDER_ANSWER),
                new Exchanges.Reply() {
                    @Override
                    public void answered(GossipMessage message) {
                        if (message.body() instanceof MessageBody.Found(List<MessageBody.Holding> holdings)) {
                            Set<Digest> held = holdings.stream()
                                    .map(MessageBody.Holding::digest)
                                    .collect(Collectors.toSet());
                            digests.stream()
                                    .filter(digest -> !held.contains(digest))
                                    .forEach(digest -> misses.accept(target.member.id(), digest));
                            holdings.forEach(results);
                            end(digests.size(), true);
                        } else {
                            end(queue.size(), false);
                        }
                    }

                    // The waiting questions fail too, so that none pile up for a silent member.
                    @Override
                    public void failed(String reason) {
                        end(queue.size(), false);
                    }

                    private void end(int questions, boolean isAnswered) {
                        for (int i = 0; i < questions; i++) {
                            queue.remove().ended.accept(isAnswered);
                        }
                        if (queue.isEmpty()) {
                            queues.remove(target);
                        } else {
                            idle.add(target);
                        }
                        send();
                    }
                });
    }
}
