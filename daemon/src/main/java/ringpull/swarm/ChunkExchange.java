package ringpull.swarm;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import ringpull.blob.Digest;
import ringpull.ring.MemberId;

/**
 * What this node has of a blob, and what it and its neighbours tell each other of that. A chunk is <em>here</em> when it has
 * landed, and <em>held</em> when it is attested or proven: only what is held is told to others and served to them.
 */
final class ChunkExchange {
    private static final long SILENCE_NANOS = 15 * SwarmLimits.SECONDS;

    /** Held chunks that the neighbours have not been told of; with so many they are told at once. */
    private static final int UNANNOUNCED_MAX = 64;

    /** How often a small mesh hears from this node while a blob comes. Each pause makes the pull about as much longer. */
    private static final int ANNOUNCEMENTS_PER_PULL = 40;

    private final SwarmContext context;
    private final Digest digest;
    private final Mesh mesh;
    private final ChunkBits here;
    private final ChunkBits held;
    private final ChunkBits hereOrComing;
    private final @Nullable Statement[] statements;
    private final List<Integer> unannounced = new ArrayList<>();
    private final long begunAtNanos;
    private long announcedAtNanos;

    ChunkExchange(SwarmContext context, Digest digest, int chunks, Mesh mesh) {
        this.context = context;
        this.digest = digest;
        this.mesh = mesh;
        begunAtNanos = context.nowNanos();
        here = new ChunkBits(chunks);
        held = new ChunkBits(chunks);
        hereOrComing = new ChunkBits(chunks);
        statements = new Statement[chunks];
    }

    int chunks() {
        return here.size();
    }

    Mesh mesh() {
        return mesh;
    }

    ChunkBits here() {
        return here;
    }

    ChunkBits held() {
        return held;
    }

    /** Chunks that need not be asked for. */
    ChunkBits hereOrComing() {
        return hereOrComing;
    }

    @Nullable
    Statement statement(int chunk) {
        return statements[chunk];
    }

    /** Bytes from an earlier life: they need not come again, but nobody vouches for them. */
    void present(List<ChunkRun> runs) {
        for (ChunkRun run : runs) {
            here.setAll(run);
            hereOrComing.setAll(run);
        }
    }

    void landed(int chunk) {
        here.set(chunk);
        hereOrComing.set(chunk);
    }

    /** A chunk that is here was attested or proven: the neighbours are told, at once if they heard nothing for a while. */
    void hold(int chunk, @Nullable Statement statement) {
        if (!here.get(chunk) || !held.set(chunk)) {
            return;
        }
        if (statement != null) {
            statements[chunk] = statement;
        }
        unannounced.add(chunk);
        if (unannounced.size() >= UNANNOUNCED_MAX || isAnnouncementDue()) {
            announce();
        }
    }

    void holdAll() {
        here.setAll(new ChunkRun(0, Math.max(1, chunks())));
        for (int chunk = held.nextClear(0); chunk < chunks(); chunk = held.nextClear(chunk + 1)) {
            hold(chunk, null);
        }
        hereOrComing.setAll(new ChunkRun(0, Math.max(1, chunks())));
        if (!unannounced.isEmpty()) {
            announce();
        }
    }

    /** What landed was not what the statement says. */
    void reject(int chunk) {
        here.clear(chunk);
        hereOrComing.clear(chunk);
        statements[chunk] = null;
        mesh.wantAgain(chunk);
    }

    /** A chunk that was asked for does not come. */
    void release(int chunk) {
        if (!here.get(chunk) && hereOrComing.clear(chunk)) {
            mesh.wantAgain(chunk);
        }
    }

    /** Makes a member a neighbour, if there is room, and says hello to it. */
    void connect(MemberId id) {
        mesh.makeRoomFor(id);
        if (mesh.takes(id)) {
            sendHello(mesh.add(id), true);
        }
    }

    /** A member that has everything, as the ring says. */
    void addHolder(MemberId id) {
        if (mesh.takes(id)) {
            mesh.learnHave(mesh.add(id), List.of(new ChunkRun(0, Math.max(1, chunks()))));
        }
    }

    /** False if there is no room for one more. */
    boolean hello(MemberId from, PullMessage.Hello hello) {
        Neighbour neighbour = mesh.neighbour(from);
        if (neighbour == null) {
            if (mesh.isFull()) {
                return false;
            }
            neighbour = mesh.add(from);
        } else if (hello.reply()) {
            mesh.forgetHave(neighbour); // it may have begun anew
        }
        learnStatements(hello.statements());
        mesh.learnHave(neighbour, hello.have());
        if (hello.reply()) {
            sendHello(neighbour, false);
        }
        return true;
    }

    private void sendHello(Neighbour to, boolean reply) {
        to.hasOurHello = true;
        List<ChunkRun> runs = held.runs();
        int runCount = Math.min(runs.size(), SwarmLimits.RUNS_PER_HAVE);
        List<Statement> about = statementsFor(to, runs.subList(0, runCount));
        List<Statement> first = about.subList(0, Math.min(about.size(), SwarmLimits.STATEMENTS_PER_HAVE));
        context.send(
                to.id,
                new PullMessage.Hello(digest, reply, List.copyOf(runs.subList(0, runCount)), List.copyOf(first)));
        if (runCount < runs.size() || first.size() < about.size()) {
            sendHave(to.id, runs.subList(runCount, runs.size()), about.subList(first.size(), about.size()));
        }
    }

    void have(MemberId from, PullMessage.Have have) {
        Neighbour neighbour = mesh.neighbour(from);
        if (neighbour != null) {
            learnStatements(have.statements());
            mesh.learnHave(neighbour, have.runs());
        }
    }

    private void learnStatements(List<Statement> about) {
        for (Statement statement : about) {
            int end = Math.min(statement.run().end(), chunks());
            for (int chunk = statement.run().first(); chunk < end; chunk++) {
                if (statements[chunk] == null && !held.get(chunk)) {
                    statements[chunk] = statement;
                    if (here.get(chunk)) {
                        context.emit(new SwarmEffect.Check(digest, chunk, statement)); // it came before the statement
                    }
                }
            }
        }
    }

    /** Neighbours that said nothing for long, though they or this node still lack something. */
    List<MemberId> silent() {
        List<MemberId> silent = new ArrayList<>();
        for (Neighbour neighbour : mesh.neighbours()) {
            if (!neighbour.has.full() && !held.full() && context.nowNanos() - neighbour.activeAtNanos > SILENCE_NANOS) {
                silent.add(neighbour.id);
            }
        }
        return silent;
    }

    void tick() {
        if (!unannounced.isEmpty() && isAnnouncementDue()) {
            announce();
        }
    }

    private boolean isAnnouncementDue() {
        return context.nowNanos() - announcedAtNanos >= announcementDelayNanos();
    }

    /** In a large mesh a chunk passes many members, and waits at each. In a small one a slow pull can afford to say less. */
    private long announcementDelayNanos() {
        if (!mesh.isSmall()) {
            return SwarmLimits.HAVE_DELAY_NANOS;
        }
        long soFarNanos = context.nowNanos() - begunAtNanos;
        long wholePullNanos = (long) ((double) soFarNanos * chunks() / Math.max(1, here.count()));
        return Math.clamp(
                Math.min(wholePullNanos / ANNOUNCEMENTS_PER_PULL, wholePullNanos - soFarNanos),
                SwarmLimits.HAVE_DELAY_IN_SMALL_MESH_MIN_NANOS,
                SwarmLimits.HAVE_DELAY_IN_SMALL_MESH_MAX_NANOS);
    }

    private void announce() {
        announcedAtNanos = context.nowNanos();
        ChunkBits news = new ChunkBits(chunks());
        unannounced.forEach(news::set);
        unannounced.clear();
        List<ChunkRun> runs = news.runs();
        for (Neighbour neighbour : mesh.neighbours()) {
            if (!neighbour.has.full() && neighbour.hasOurHello) {
                sendHave(neighbour.id, runs, statementsFor(neighbour, runs));
            }
        }
    }

    /** In as many messages as it takes. */
    private void sendHave(MemberId to, List<ChunkRun> runs, List<Statement> about) {
        int runAt = 0;
        int statementAt = 0;
        while (runAt < runs.size() || statementAt < about.size()) {
            int runEnd = Math.min(runs.size(), runAt + SwarmLimits.RUNS_PER_HAVE);
            int statementEnd = Math.min(about.size(), statementAt + SwarmLimits.STATEMENTS_PER_HAVE);
            PullMessage.Have have = new PullMessage.Have(
                    digest,
                    List.copyOf(runs.subList(runAt, runEnd)),
                    List.copyOf(about.subList(statementAt, statementEnd)));
            context.send(to, have);
            runAt = runEnd;
            statementAt = statementEnd;
        }
    }

    /** Statements are most of a message's bytes, and a neighbour needs none about chunks that it holds. */
    private List<Statement> statementsFor(Neighbour neighbour, List<ChunkRun> runs) {
        List<Statement> about = new ArrayList<>();
        Statement last = null;
        for (ChunkRun run : runs) {
            for (int chunk = run.first(); chunk < run.end(); chunk++) {
                Statement statement = statements[chunk];
                if (statement != null && statement != last && !neighbour.has.get(chunk)) {
                    about.add(statement);
                    last = statement;
                }
            }
        }
        return about;
    }

    /** Tells the neighbours that this node takes no part any more. */
    void leave() {
        mesh.neighbours().forEach(neighbour -> context.send(neighbour.id, new PullMessage.Bye(digest, true)));
    }
}
