package ringpull.cluster.swarm;

import ringpull.core.blob.Digest;

/** The chunks of one open blob, and the reads that deliver them from neighbours, holders and the origin. */
final class Transfers {
    final ChunkExchange exchange;
    final NeighbourReads neighbours;
    final HolderReads holders;
    private final SwarmContext context;
    private final Digest digest;
    private final OriginLeases leases;

    Transfers(SwarmContext context, Digest digest, String rack, int chunks, HolderPool pool, OriginLeases leases) {
        this.context = context;
        this.digest = digest;
        this.leases = leases;
        exchange = new ChunkExchange(context, digest, chunks, new Mesh(context, rack, chunks));
        neighbours = new NeighbourReads(context, digest, exchange, leases::forOtherRacks, pool::onlyRack);
        holders = new HolderReads(context, digest, exchange, pool);
    }

    void progressed(long read) {
        leases.answers.received();
        if (holders.progressed(read)) {
            leases.holderProgressed();
            return;
        }
        holders.fed();
        if (!neighbours.progressed(read)) {
            leases.progressed(read);
        } else if (neighbours.isCrossRack(read)) {
            leases.crossRackProgressed();
        }
    }

    void received(long read, ChunkRun run, boolean isChecked) {
        exchange.rate().received(run.count(), context.nowNanos());
        holders.received(read, run.count());
        context.budget().received(run.count(), context.nowNanos());
        progressed(read);
        boolean isFromMember = neighbours.received(read, run) || holders.has(read);
        if (isChecked) {
            exchange.receivedChecked(run);
            return;
        }
        for (int chunk = run.first(); chunk < run.end(); chunk++) {
            receivedUnchecked(read, chunk, isFromMember);
        }
    }

    private void receivedUnchecked(long read, int chunk, boolean isFromMember) {
        if (isFromMember) {
            exchange.check(chunk);
        } else if (leases.isOriginRead(read) && !exchange.here().get(chunk)) {
            exchange.received(chunk);
            context.emit(new SwarmEffect.Attest(digest, chunk));
        }
    }

    void attested(Statement statement) {
        int end = Math.min(statement.run().end(), exchange.chunks());
        for (int chunk = statement.run().first(); chunk < end; chunk++) {
            exchange.hold(chunk, statement);
        }
    }

    void checked(int chunk, boolean good) {
        if (good) {
            exchange.hold(chunk, null);
        } else {
            exchange.reject(chunk);
        }
    }

    void ended(SwarmEvent.Ended read) {
        if (!holders.ended(read.read(), read.outcome())
                && !neighbours.ended(read.read(), read.outcome(), read.pauseNanos())) {
            leases.ended(read, exchange);
        }
    }

    /** Records that the blob is verified. The download does not report the end of its last reads, and other blobs wait for them. */
    void verified() {
        exchange.holdAll();
        neighbours.cancelAll();
        holders.cancelAll();
    }

    /** Cancels the reads from members, and notifies the neighbours. */
    void leave() {
        neighbours.cancelAll();
        holders.cancelAll();
        exchange.leave();
    }
}
