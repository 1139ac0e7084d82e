package ringpull.swarm;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import ringpull.blob.Digest;
import ringpull.ring.MemberId;

/**
 * This member's part in the swarms of all blobs: as one that pulls, as a neighbour that passes on, and as the home where
 * pullers meet. A pure state machine: it is told of events, says what it wants done, and has no thread, clock, socket or
 * random source of its own. The same seed and the same events give the same effects. One thread at a time may call it.
 */
public final class Swarm {
    private final SwarmContext context;
    private final Homes homes;
    private final Map<Digest, Puller> pullers = new LinkedHashMap<>();

    public Swarm(MemberId self, Ranking ranking, RandomGenerator random) {
        context = new SwarmContext(self, ranking, random);
        homes = new Homes(context);
    }

    /** @param nowNanos of a monotonic clock */
    public List<SwarmEffect> handle(SwarmEvent event, long nowNanos) {
        context.advance(nowNanos);
        handleEvent(event);
        for (PullMessage own = context.toSelf().poll();
                own != null;
                own = context.toSelf().poll()) {
            received(context.self(), own);
        }
        return context.takeEffects();
    }

    /** Whether {@link SwarmEvent.Tick} is wanted. */
    public boolean busy() {
        return !pullers.isEmpty() || homes.busy();
    }

    /** Whether ticks are wanted often: a blob is still arriving here, or at one whose home this is. */
    public boolean isUrgent() {
        for (Puller puller : pullers.values()) {
            if (!puller.isProven()) {
                return true;
            }
        }
        return homes.isUrgent();
    }

    private void handleEvent(SwarmEvent event) {
        switch (event) {
            case SwarmEvent.Tick() -> tick();
            case SwarmEvent.Start start -> {
                stop(start.digest()); // it was brought before, and is gone again
                if (pullers.size() < SwarmLimits.BLOBS_MAX) {
                    pullers.put(start.digest(), new Puller(context, start));
                }
            }
            case SwarmEvent.Stop(Digest digest) -> stop(digest);
            case SwarmEvent.Dropped(Digest digest) ->
                with(digest, puller -> {
                    if (puller.isProven()) {
                        stop(digest);
                    }
                });
            case SwarmEvent.Received(MemberId from, PullMessage message) -> {
                homes.takeover().seenAlive(from);
                received(from, message);
            }
            case SwarmEvent.Undelivered(MemberId to) -> {
                homes.undelivered(to);
                pullers.values().forEach(puller -> puller.lost(to));
            }
            case SwarmEvent.Down(MemberId member) -> {
                homes.down(member);
                pullers.values().forEach(puller -> puller.lost(member));
            }
            case SwarmEvent.Opened opened -> with(opened.digest(), p -> p.opened(opened.present()));
            case SwarmEvent.Sized sized -> with(sized.digest(), p -> p.sized(sized.sizeBytes()));
            case SwarmEvent.Progressed moved -> with(moved.digest(), p -> p.progressed(moved.read()));
            case SwarmEvent.Landed landed -> with(landed.digest(), p -> p.landed(landed.read(), landed.chunk()));
            case SwarmEvent.Attested attested -> with(attested.digest(), p -> p.attested(attested.statement()));
            case SwarmEvent.Checked checked -> with(checked.digest(), p -> p.checked(checked.chunk(), checked.good()));
            case SwarmEvent.Unvouched unvouched -> with(unvouched.digest(), Puller::unvouched);
            case SwarmEvent.Quarantined(MemberId member) -> pullers.values().forEach(puller -> puller.drop(member));
            case SwarmEvent.Ended ended -> {
                with(ended.digest(), p -> p.ended(ended.read(), ended.outcome(), ended.pauseNanos()));
                shareReads();
            }
            case SwarmEvent.Proven(Digest digest) -> with(digest, Puller::proven);
        }
    }

    /** Blobs take turns at their neighbours: the one that has waited longest asks first. */
    private void shareReads() {
        List<Puller> waiting = new ArrayList<>(pullers.values());
        waiting.removeIf(Puller::isProven);
        waiting.sort(Comparator.comparingLong(Puller::askedAtNanos));
        waiting.forEach(Puller::readMore);
    }

    private interface Action {
        void on(Puller puller);
    }

    private void with(Digest digest, Action action) {
        Puller puller = pullers.get(digest);
        if (puller != null) {
            action.on(puller);
        }
    }

    private void received(MemberId from, PullMessage message) {
        switch (message) {
            case PullMessage.Report report -> homes.report(report);
            case PullMessage.Grant grant -> {
                if (!homes.granted(from, grant)) {
                    with(grant.digest(), p -> p.granted(from, grant));
                }
            }
            case PullMessage.Hello hello -> {
                Puller puller = pullers.get(hello.digest());
                if (puller != null) {
                    puller.hello(from, hello);
                } else {
                    context.send(from, new PullMessage.Bye(hello.digest(), true));
                }
            }
            case PullMessage.Have have -> with(have.digest(), p -> p.have(from, have));
            case PullMessage.Bye(Digest digest, boolean gone) -> {
                if (gone) {
                    homes.bye(from, digest);
                }
                with(digest, p -> p.drop(from));
            }
            case PullMessage.Probe probe -> homes.takeover().probed(from, probe);
            case PullMessage.Alive alive -> homes.takeover().alive(from, alive);
            case PullMessage.Need need -> homes.need(need);
            case PullMessage.Allow allow -> homes.allowed(allow);
        }
    }

    private void stop(Digest digest) {
        @Nullable Puller puller = pullers.remove(digest);
        if (puller != null) {
            puller.stop();
        }
    }

    private void tick() {
        homes.tick();
        for (Map.Entry<Digest, Puller> entry : new ArrayList<>(pullers.entrySet())) {
            entry.getValue().tick();
            if (entry.getValue().isOver()) {
                stop(entry.getKey());
            }
        }
    }
}
