package ringpull.bench;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;

/** The hosts of {@link Rivals}: a registry, the nodes, and those of a system's central services. All links have the same rate. */
final class Testbed {
    final Run run;
    final Started started;
    final long mbit;
    final CountedOrigin origin;
    final List<Lab.Host> nodes = new ArrayList<>();

    private final Lab lab;
    private final List<Lab.Host> hosts = new ArrayList<>();

    Testbed(Run run, Started started, int nodeCount, long mbit) throws IOException, InterruptedException {
        this.run = run;
        this.started = started;
        this.mbit = mbit;
        this.lab = Lab.open(run);
        this.origin = started.add(CountedOrigin.start(run, addHost()));
        while (nodes.size() < nodeCount) {
            nodes.add(addHost());
        }
    }

    Lab.Host addHost() throws IOException, InterruptedException {
        hosts.add(lab.host());
        return hosts.getLast();
    }

    /** Limits the rate of all links until {@link #unshape}. */
    void shape() throws IOException, InterruptedException {
        for (Lab.Host host : hosts) {
            lab.shape(host, mbit);
        }
    }

    void unshape() throws IOException, InterruptedException {
        for (Lab.Host host : hosts) {
            lab.unshape(host);
        }
    }

    /** Flushes earlier writes, so that the next pull does not wait for them. */
    void sync() throws IOException, InterruptedException {
        run.seconds("sync", "-f", run.directory().toString());
    }
}
