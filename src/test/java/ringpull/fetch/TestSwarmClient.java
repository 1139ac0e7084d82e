package ringpull.fetch;

import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.blame.ChunkStatements;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.home.SmallBlobs;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.swarm.Ranking;
import ringpull.cluster.swarm.Swarm;
import ringpull.cluster.swarm.SwarmEffect;
import ringpull.cluster.swarm.SwarmEvent;
import ringpull.core.blob.Digest;
import ringpull.fetch.download.SwarmServices;
import ringpull.fetch.swarm.SwarmClient;
import ringpull.fetch.swarm.SwarmPulls;
import ringpull.store.BlobStore;

/** Other members are there. What homes say is the test's, and whether this one is the home of everything. */
public class TestSwarmClient implements SwarmClient {
    private final HomeAnswers homes;
    private final Swarm swarm = new Swarm(new MemberId("a".repeat(32)), new NoHomes(), new Random());
    private @Nullable SwarmPulls pulls;
    private boolean isTickDue;
    public boolean home;

    public TestSwarmClient(HomeAnswers homes, boolean home) {
        this.homes = homes;
        this.home = home;
    }

    /** Connects a fetcher to a real swarm in which no member is the home of anything. */
    public SwarmServices services(BlobStore store, SmallBlobs smallBlobs) {
        SwarmPulls running = new SwarmPulls(store);
        pulls = running;
        return new SwarmServices(this, running, smallBlobs);
    }

    @Override
    public void happened(SwarmEvent event) {
        handle(event);
    }

    private synchronized void handle(SwarmEvent event) {
        SwarmPulls running = pulls;
        if (running == null) {
            return;
        }
        for (SwarmEffect effect : swarm.handle(event, System.nanoTime())) {
            if (effect instanceof SwarmEffect.Work work) {
                running.perform(work);
            }
        }
        if (swarm.isUrgent() && !isTickDue) {
            isTickDue = true;
            CompletableFuture.delayedExecutor(20, TimeUnit.MILLISECONDS).execute(this::tick);
        }
    }

    private synchronized void tick() {
        isTickDue = false;
        happened(new SwarmEvent.Tick());
    }

    private static final class NoHomes implements Ranking {
        @Override
        public List<MemberId> order(Digest digest, String rack, int limit) {
            return List.of();
        }

        @Override
        public String rackOf(MemberId member) {
            return "";
        }
    }

    @Override
    public MemberId self() {
        return new MemberId("a".repeat(32));
    }

    @Override
    public boolean isPresent() {
        return true;
    }

    @Override
    public Optional<Member> member(MemberId id) {
        return Optional.empty();
    }

    @Override
    public Optional<MemberId> home(Digest digest) {
        return Optional.empty();
    }

    @Override
    public boolean isHome(Digest digest) {
        return home;
    }

    @Override
    public HomeAnswers homes() {
        return homes;
    }

    @Override
    public ChunkStatements statements() {
        return new ChunkStatements(
                "test", new MemberId("a".repeat(32)), () -> 1, Optional.empty(), id -> OptionalLong.empty());
    }
}
