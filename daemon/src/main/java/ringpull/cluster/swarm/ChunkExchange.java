package ringpull.cluster.swarm;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Wait;

/**
 * Tracks which chunks of a blob this node has, and exchanges that information with its neighbours. A chunk is
 * <em>here</em> once it has been received, and <em>held</em> once it is attested, matches the ladder or a statement,
 * belongs to a verified blob, or was {@linkplain #present there before}. Only held chunks are announced and served.
 */
final class ChunkExchange {

    private final SwarmContext context;
    private final Digest digest;
    private final Mesh mesh;
    private final ChunkBits here;
    private final ChunkBits held;
    private final ChunkBits hereOrComing;

    /** The chunks that are held, or that are here and cannot be checked before the whole blob is. */
    private final ChunkBits settled;

    /** The chunks from members whose check is still running. */
    private final ChunkBits checking;

    private final @Nullable Statement[] statements;

    private final RunningReads reads;

    private final RecentRate rate;
    private final ChunkAnnouncements announcements;

    /** Chunks are announced in aligned groups of this size, as far as the rest of the group is on its way. */
    private int groupChunks = 1;

    /** The fingerprint of the ladder that this node trusts, or 0. */
    private long ladder;

    /** The fingerprint of the ladder that is the only evidence for some held chunks, or 0. */
    private long reliedOn;

    ChunkExchange(SwarmContext context, Digest digest, int chunks, Mesh mesh) {
        this.context = context;
        this.digest = digest;
        this.mesh = mesh;

        here = new ChunkBits(chunks);
        held = new ChunkBits(chunks);
        hereOrComing = new ChunkBits(chunks);
        settled = new ChunkBits(chunks);
        checking = new ChunkBits(chunks);
        statements = new Statement[chunks];
        reads = new RunningReads(here, hereOrComing, mesh);
        rate = new RecentRate(context.nowNanos());
        announcements = new ChunkAnnouncements(context, mesh, here, rate);
    }

    int chunks() {
        return here.size();
    }

    /** Returns whether a chunk is known to have the full size. The last one may be tiny, and its time then says nothing about a link. */
    boolean isWhole(int chunk) {
        return chunk < chunks() - 1;
    }

    Mesh mesh() {
        return mesh;
    }

    RunningReads reads() {
        return reads;
    }

    /** Returns the rate at which chunks arrive from all sources. */
    RecentRate rate() {
        return rate;
    }

    /** Sets the size of the groups in which chunks are announced, so that neighbours can read a group with one request. */
    void announceInGroupsOf(int chunks) {
        groupChunks = chunks;
    }

    ChunkBits here() {
        return here;
    }

    ChunkBits held() {
        return held;
    }

    /** Returns the chunks that need no request, because they are received or in flight. */
    ChunkBits hereOrComing() {
        return hereOrComing;
    }

    ChunkBits settled() {
        return settled;
    }

    /** Returns whether every chunk is here, and none can be rejected any more. */
    boolean isComplete() {
        return here.full() && checking.count() == 0;
    }

    /** Returns the known statements about the chunks of a run. */
    List<Statement> statements(ChunkRun run) {
        return Arrays.stream(statements, run.first(), run.end())
                .filter(Objects::nonNull)
                .distinct()
                .toList();
    }

    void ladder(long fingerprint) {
        ladder = fingerprint;
    }

    /**
     * Returns whether to read from a neighbour. One that relies on a ladder which this node does not trust could not be
     * blamed for wrong chunks.
     */
    boolean isAccountable(Neighbour neighbour) {
        return neighbour.ladder == 0 || neighbour.ladder == ladder;
    }

    /**
     * Records the chunks that the file had before this pull, for example from before a restart. The home leases them to nobody else, so they
     * are offered although no statement covers them. Only a provisional name has no digest that would expose a wrong one.
     */
    void present(List<ChunkRun> runs) {
        for (ChunkRun run : runs) {
            here.setAll(run);
            settled.setAll(run);
            hereOrComing.setAll(run);
            if (!digest.isProvisional()) {
                held.setAll(run);
            }
        }
    }

    void received(int chunk) {
        here.set(chunk);
        hereOrComing.set(chunk);
    }

    /** Records a chunk from a member that still has to be checked, and requests the check. */
    void check(int chunk) {
        if (!here.get(chunk)) {
            received(chunk);
            checking.set(chunk);
            context.emit(new SwarmEffect.Check(digest, chunk, statements[chunk]));
        }
    }

    /** Records that there is nothing to compare a received chunk with. */
    void unvouched(int chunk) {
        checking.clear(chunk);
        if (here.get(chunk)) {
            settled.set(chunk);
        }
    }

    /**
     * Marks a received chunk as held. It is announced at once if an announcement is due, otherwise in a later batch.
     */
    void hold(int chunk, @Nullable Statement statement) {
        markHeld(chunk, statement);
        announceIfDue();
    }

    /** Marks chunks as received and held, because they were checked on arrival. */
    void receivedChecked(ChunkRun run) {
        for (int chunk = run.first(); chunk < run.end(); chunk++) {
            received(chunk);
            markHeld(chunk, null);
        }
        announceIfDue();
    }

    private void markHeld(int chunk, @Nullable Statement statement) {
        if (!here.get(chunk) || !held.set(chunk)) {
            return;
        }
        checking.clear(chunk);
        settled.set(chunk);
        if (statement != null) {
            statements[chunk] = statement;
        }
        if (statements[chunk] == null && reliedOn == 0) {
            reliedOn = ladder;
        }
        announcements.add(chunk);
    }

    void holdAll() {
        ladder = 0;
        reliedOn = 0;
        here.setAll(new ChunkRun(0, Math.max(1, chunks())));
        for (int chunk = held.nextClear(0); chunk < chunks(); chunk = held.nextClear(chunk + 1)) {
            markHeld(chunk, null);
        }
        hereOrComing.setAll(new ChunkRun(0, Math.max(1, chunks())));
        announce();
    }

    /** Discards a received chunk that does not match the ladder or its statement. */
    void reject(int chunk) {
        if (held.get(chunk)) {
            return;
        }
        checking.clear(chunk);
        settled.clear(chunk);
        here.clear(chunk);
        hereOrComing.clear(chunk);
        statements[chunk] = null;
        mesh.wantAgain(chunk);
    }

    /** Adds a member as a neighbour and sends it a hello, unless the mesh is full. */
    void connect(MemberId id) {
        if (mesh.makeRoomFor(id)) {
            sendHello(mesh.add(id), true);
        }
    }

    /** Handles a hello. Returns false if the sender is new and cannot be added. */
    boolean hello(MemberId from, PullMessage.Hello hello) {
        Neighbour neighbour = mesh.neighbour(from);
        if (neighbour == null) {
            if (!mesh.takes(from)) {
                return false;
            }
            neighbour = mesh.add(from);
        } else if (hello.reply()) {
            mesh.forgetHave(neighbour); // the neighbour may have restarted its pull
        }
        neighbour.hasSentHello = true;
        neighbour.ladder = hello.ladder();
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
                new PullMessage.Hello(
                        digest, reply, List.copyOf(runs.subList(0, runCount)), List.copyOf(first), reliedOn));
        if (runCount < runs.size() || first.size() < about.size()) {
            sendHave(to.id, runs.subList(runCount, runs.size()), about.subList(first.size(), about.size()));
        }
    }

    void have(MemberId from, PullMessage.Have have) {
        Neighbour neighbour = mesh.neighbour(from);
        if (neighbour != null) {
            neighbour.ladder = have.ladder();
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
                        checking.set(chunk);
                        context.emit(new SwarmEffect.Check(digest, chunk, statement)); // chunk arrived first
                    }
                }
            }
        }
    }

    /** Returns the neighbours that have been idle for too long while both they and this node still lack chunks. */
    List<MemberId> silent() {
        List<MemberId> silent = new ArrayList<>();
        for (Neighbour neighbour : mesh.neighbours()) {
            if (!neighbour.has.full()
                    && !held.full()
                    && context.nowNanos() - neighbour.activeAtNanos
                            > context.timeouts().nanos(Wait.NEIGHBOUR_SILENCE)) {
                silent.add(neighbour.id);
            }
        }
        return silent;
    }

    void tick() {
        announceIfDue();
    }

    private void announceIfDue() {
        if (mesh.neighbours().isEmpty()) {
            announcements.clear(); // a later neighbour gets a hello
            return;
        }
        if (!held.full()) {
            context.tickWithin(announcements.intervalMinNanos());
        }
        if (announcements.isDue()) {
            announce();
        }
    }

    private boolean isGroupSettled(int chunk) {
        int first = chunk / groupChunks * groupChunks;
        for (int other = first; other < Math.min(first + groupChunks, chunks()); other++) {
            if (hereOrComing.get(other) && !settled.get(other)) {
                return false;
            }
        }
        return true;
    }

    private void announce() {
        List<ChunkRun> runs = announcements.take(this::isGroupSettled);
        for (Neighbour neighbour : mesh.neighbours()) {
            if (!neighbour.has.full() && neighbour.hasOurHello) {
                List<ChunkRun> due = announcements.dueFor(neighbour, runs);
                sendHave(neighbour.id, due, statementsFor(neighbour, due));
            }
        }
    }

    /** Sends runs and statements, split into as many messages as the limits require. */
    private void sendHave(MemberId to, List<ChunkRun> runs, List<Statement> about) {
        int runAt = 0;
        int statementAt = 0;
        while (runAt < runs.size() || statementAt < about.size()) {
            int runEnd = Math.min(runs.size(), runAt + SwarmLimits.RUNS_PER_HAVE);
            int statementEnd = Math.min(about.size(), statementAt + SwarmLimits.STATEMENTS_PER_HAVE);
            PullMessage.Have have = new PullMessage.Have(
                    digest,
                    List.copyOf(runs.subList(runAt, runEnd)),
                    List.copyOf(about.subList(statementAt, statementEnd)),
                    reliedOn);
            context.send(to, have);
            runAt = runEnd;
            statementAt = statementEnd;
        }
    }

    /**
     * Returns the statements for the runs, except for chunks that the neighbour already has. Statements make up most of
     * a message's size.
     */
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

    /** Notifies the neighbours that this node is leaving the swarm. */
    void leave() {
        mesh.neighbours().forEach(neighbour -> context.send(neighbour.id, new PullMessage.Bye(digest, true)));
    }
}
