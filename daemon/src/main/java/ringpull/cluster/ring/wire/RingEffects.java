package ringpull.cluster.ring.wire;

import java.io.IOException;
import java.net.UnknownHostException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.cluster.ring.Address;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.ring.RingEffect;
import ringpull.cluster.ring.RingEvent;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Tasks;
import ringpull.v1.RingMessage;

/** Performs the ring's effects: calls, responses, seed lookups and dial-backs. */
final class RingEffects {
    private static final Logger LOG = LoggerFactory.getLogger(RingEffects.class);

    private final ControlPort port;
    private final RingCaller caller;
    private final Dialer dialer;
    private final Map<String, SeedSource> seeds;
    private final RingEvents events;
    private final ExecutorService workers;
    private final List<Consumer<MemberId>> deathListeners = new CopyOnWriteArrayList<>();
    private final Map<Digest, CompletableFuture<Boolean>> searches = new ConcurrentHashMap<>();
    private final AtomicLong messagesSent = new AtomicLong();
    private final CountDownLatch left = new CountDownLatch(1);
    private final AtomicReference<CompletableFuture<Optional<String>>> portCheck =
            new AtomicReference<>(new CompletableFuture<>());

    /**
     * @param seeds the seed sources, keyed by their names in the configuration
     * @param events the queue that receives the results
     * @param workers the executor for blocking work
     */
    RingEffects(
            ControlPort port,
            RingCaller caller,
            Dialer dialer,
            Map<String, SeedSource> seeds,
            RingEvents events,
            ExecutorService workers) {
        this.port = port;
        this.caller = caller;
        this.dialer = dialer;
        this.seeds = Map.copyOf(seeds);
        this.events = events;
        this.workers = workers;
    }

    /** Registers a listener that is called on the ring thread for each member that dies or leaves. */
    void onDeath(Consumer<MemberId> listener) {
        deathListeners.add(listener);
    }

    /** Returns the number of requests and responses sent. */
    long messagesSent() {
        return messagesSent.get();
    }

    /** Waits until the leave notifications have been delivered or have failed. Returns false on timeout. */
    boolean awaitLeft(long seconds) throws InterruptedException {
        return left.await(seconds, TimeUnit.SECONDS);
    }

    /** Starts a check of this node's ports, and waits for its result. */
    Optional<String> checkPorts(long seconds) throws InterruptedException {
        CompletableFuture<Optional<String>> result = Objects.requireNonNull(portCheck.get());
        events.add(new RingEvent.CheckPorts());
        return Tasks.tryWithin(Duration.ofSeconds(seconds), result).flatMap(problem -> problem);
    }

    /** Starts or joins a search for holders, and waits until it ends. */
    void search(Digest digest, Duration timeout) throws InterruptedException {
        CompletableFuture<Boolean> ended = searches.computeIfAbsent(digest, _ -> new CompletableFuture<>());
        if (!events.offer(new RingEvent.Search(digest))) {
            endSearch(digest);
        }
        var _ = Tasks.tryWithin(timeout, ended);
    }

    private void endSearch(Digest digest) {
        Optional.ofNullable(searches.remove(digest)).ifPresent(ended -> ended.complete(true));
    }

    /** Must be called on the ring thread. Does not block. */
    void perform(RingEffect effect) {
        switch (effect) {
            case RingEffect.Call call -> {
                messagesSent.incrementAndGet();
                caller.call(call.call(), call.to(), RingCodec.encode(call.message()), call.timeoutNanos());
            }
            case RingEffect.Answer answer -> {
                messagesSent.incrementAndGet();
                port.answer(answer.exchange(), RingCodec.encode(answer.message()));
            }
            case RingEffect.Refuse refuse -> port.refuse(refuse.exchange(), refuse.reason());
            case RingEffect.Resolve resolve -> inBackground(() -> resolve(resolve.seed()));
            case RingEffect.DialBack dial -> inBackground(() -> dial(dial));
            case RingEffect.PortsChecked(Optional<String> problem) ->
                Objects.requireNonNull(portCheck.getAndSet(new CompletableFuture<>()))
                        .complete(problem);
            case RingEffect.Changed changed -> changed(changed);
            case RingEffect.Searched(Digest digest) -> endSearch(digest);
            case RingEffect.Left() -> left.countDown();
        }
    }

    private void changed(RingEffect.Changed changed) {
        LOG.info(
                "member {} ({}) at {} is {}",
                changed.member().name(),
                changed.member().id(),
                changed.member().addresses().getFirst(),
                changed.status());
        if (!changed.status().counts()) {
            deathListeners.forEach(listener -> listener.accept(changed.member().id()));
        }
    }

    private interface Blocking {
        void run() throws InterruptedException;
    }

    private void inBackground(Blocking task) {
        workers.execute(() -> {
            try {
                task.run();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt(); // shutting down
            }
        });
    }

    private void resolve(String seed) {
        List<Address> addresses = List.of();
        String problem = "";
        try {
            addresses = seeds.getOrDefault(seed, SeedSource.parse(seed)).resolve();
            if (seed.startsWith(Address.BALANCER_PREFIX)) {
                addresses.forEach(caller::disconnect); // a load balancer chooses a member for each connection
            }
        } catch (UnknownHostException e) {
            problem = "its name does not resolve: " + e.getMessage();
        } catch (IOException e) {
            problem = String.valueOf(e.getMessage());
        }
        events.add(new RingEvent.Resolved(seed, addresses, problem));
    }

    private void dial(RingEffect.DialBack effect) throws InterruptedException {
        RingMessage ping = RingCodec.encode(effect.message());
        messagesSent.incrementAndGet();
        events.add(dialer.dial(effect.dial(), effect.member(), ping));
    }
}
