package ringpull.fetch;

import java.util.Optional;
import java.util.OptionalLong;
import ringpull.cluster.blame.Statements;
import ringpull.cluster.home.HomeAnswers;
import ringpull.cluster.ring.Member;
import ringpull.cluster.ring.MemberId;
import ringpull.cluster.swarm.SwarmEvent;
import ringpull.core.blob.Digest;
import ringpull.fetch.swarm.SwarmClient;

/** Other members are there. What homes say is the test's, and whether this one is the home of everything. */
public class TestSwarmClient implements SwarmClient {
    private final HomeAnswers homes;
    boolean home;

    public TestSwarmClient(HomeAnswers homes, boolean home) {
        this.homes = homes;
        this.home = home;
    }

    @Override
    public void happened(SwarmEvent event) {}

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
    public Statements statements() {
        return new Statements("test", new MemberId("a".repeat(32)), 1, Optional.empty(), id -> OptionalLong.empty());
    }
}
