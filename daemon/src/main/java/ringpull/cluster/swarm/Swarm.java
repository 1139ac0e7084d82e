package ringpull.cluster.swarm;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Timeouts;

/**
 * This member's state in the swarms of all blobs: as a puller, as a neighbour that serves chunks, and as a home. It is
 * a pure state machine that consumes events and returns effects, with no thread, clock, socket or random source of its
 * own. The same seed and events produce the same effects. Not thread-safe.
 */
public final class Swarm {

    private final SwarmContext context;
    private final Homes homes;
    private final Map<Digest, Puller> pullers = new LinkedHashMap<>();

    public Swarm(MemberId self, Ranking ranking, RandomGenerator random) {
        this(self, ranking, random, Timeouts.STANDARD);
    }

    public Swarm(MemberId self, Ranking ranking, RandomGenerator random, Timeouts timeouts) {
        context = new SwarmContext(self, ranking, random, timeouts);
        homes = new Homes(context);
    }

    /** @param nowNanos the current time on a monotonic clock */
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

    /** Returns whether the swarm needs {@link SwarmEvent.Tick} events. */
    public boolean busy() {
        return !pullers.isEmpty() || homes.busy();
    }

    /**
     * Returns whether frequent ticks are needed: this node is downloading a blob, coordinates one that is still
     * incomplete, or is probing a home.
     */
    public boolean isUrgent() {
        for (Puller puller : pullers.values()) {
            if (!puller.isVerified()) {
                return true;
            }
        }
        return homes.isUrgent();
    }

    /** Returns the interval between frequent ticks. It is shorter while chunks are exchanged at a high rate. */
    public long tickNanos() {
        return context.tickNanos();
    }

    private void handleEvent(SwarmEvent event) {
        switch (event) {
            case SwarmEvent.Tick() -> tick();
            case SwarmEvent.Start start -> start(start);
            case SwarmEvent.HoldersChanged(Digest digest, HolderSet holders) -> with(digest, p -> p.holders(holders));
            case SwarmEvent.Distrusted(Digest digest, List<MemberId> members) -> with(digest, p -> p.distrust(members));
            case SwarmEvent.Wanted(Digest digest, int chunk) -> with(digest, p -> p.want(chunk));
            case SwarmEvent.Stop(Digest digest) -> stop(digest);
            case SwarmEvent.Dropped(Digest digest) ->
                with(digest, puller -> {
                    if (puller.isVerified()) {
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
                pullers.values().forEach(puller -> puller.down(member));
            }
            case SwarmEvent.Opened opened -> with(opened.digest(), p -> p.opened(opened.present()));
            case SwarmEvent.Sized sized -> with(sized.digest(), p -> p.sized(sized.sizeBytes()));
            case SwarmEvent.Streams e -> with(e.digest(), p -> p.leases.streams(e));
            case SwarmEvent.Totals e -> measured(e);
            case SwarmEvent.OriginProbed e -> with(e.digest(), p -> p.probed(e));
            case SwarmEvent.Progressed moved -> with(moved.digest(), p -> p.progressed(moved.read()));
            case SwarmEvent.ChunksReceived e ->
                onChunk(e.digest(), e.run().end() - 1, t -> t.received(e.read(), e.run(), e.isChecked()));
            case SwarmEvent.Attested e ->
                onChunk(e.digest(), e.statement().run().first(), t -> t.attested(e.statement()));
            case SwarmEvent.Checked e -> onChunk(e.digest(), e.chunk(), t -> t.checked(e.chunk(), e.good()));
            case SwarmEvent.Unvouched e -> onChunk(e.digest(), e.chunk(), t -> t.exchange.unvouched(e.chunk()));
            case SwarmEvent.Quarantined(MemberId member) -> pullers.values().forEach(p -> p.distrust(List.of(member)));
            case SwarmEvent.Ended ended -> {
                with(ended.digest(), puller -> {
                    puller.ended(ended);
                    if (puller.hasNeighbours()) {
                        shareReads();
                    } else {
                        puller.readMore();
                    }
                });
            }
            case SwarmEvent.Verified(Digest digest) -> with(digest, Puller::verified);
        }
    }

    private void start(SwarmEvent.Start start) {
        stop(start.digest()); // an earlier pull may linger although its blob has been removed

        context.emit(new SwarmEffect.Started(start.digest(), start.pull()));
        if (pullers.size() >= SwarmLimits.BLOBS_MAX) {
            pullers.entrySet().stream()
                    .filter(entry -> entry.getValue().isVerified())
                    .map(Map.Entry::getKey)
                    .findFirst()
                    .ifPresent(this::stop);
        }
        if (pullers.size() < SwarmLimits.BLOBS_MAX) {
            pullers.put(start.digest(), new Puller(context, start));
        } else {
            context.emit(new SwarmEffect.Alone(start.digest(), "too many blobs are being downloaded"));
        }
    }

    private void measured(SwarmEvent.Totals totals) {
        Puller puller = pullers.get(totals.digest());
        if (puller == null) {
            context.emit(new SwarmEffect.Alone(totals.digest(), "the swarm did not start"));
        } else {
            puller.measured(totals);
        }
    }

    /** Shares the links fairly among blobs: the blob that has waited longest starts its reads first. */
    private void shareReads() {
        List<Puller> waiting = new ArrayList<>(pullers.values());
        waiting.removeIf(Puller::isVerified);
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

    private void onChunk(Digest digest, int chunk, Consumer<Transfers> change) {
        with(digest, puller -> puller.onChunk(chunk, change));
    }

    private void received(MemberId from, PullMessage message) {
        switch (message) {
            case PullMessage.Report report -> {
                with(report.digest(), p -> p.joinRack(report.route().scope()));
                homes.report(report);
            }
            case PullMessage.Grant grant -> {
                if (!homes.granted(from, grant)) {
                    with(grant.digest(), p -> p.granted(from, grant));
                }
            }
            case PullMessage.Hello hello -> {
                Puller puller = pullers.get(hello.digest());
                if (puller != null && puller.isShared()) {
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
        context.ticked();
        homes.tick();
        int downloads = 0;
        for (Puller puller : pullers.values()) {
            downloads += puller.isVerified() ? 0 : 1;
        }
        context.downloads(downloads);
        for (Map.Entry<Digest, Puller> entry : new ArrayList<>(pullers.entrySet())) {
            entry.getValue().tick();
            if (entry.getValue().isOver()) {
                stop(entry.getKey());
            }
        }
    }
}
