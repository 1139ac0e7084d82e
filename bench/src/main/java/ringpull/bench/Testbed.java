package ringpull.bench;

import java.io.IOException;
import java.net.URI;
import java.util.ArrayList;
import java.util.List;
import ringpull.core.pki.Authority;

/** The hosts of {@link Rivals}: a registry, the nodes, and those of a system's central services. All links have the same rate. */
final class Testbed {
    final Run run;
    final Started started;
    final long mbit;
    final CountedOrigin origin;
    final BenchCertificates certificates;
    final List<Lab.Host> nodes = new ArrayList<>();

    /** The name and the address of the registry from which the nodes pull. */
    final String registry;

    final URI registryUrl;

    /** Whether images are pulled through containerd's CRI service, instead of with ctr. */
    final boolean hasKubelet;

    private final Lab lab;
    private final List<Lab.Host> hosts = new ArrayList<>();

    /** In the everyday case, the nodes pull from a {@link FarRegistry}, which the caller starts, instead of {@link #origin}. */
    Testbed(Run run, Started started, RivalsCase pulls, long mbit) throws IOException, InterruptedException {
        boolean isDistant = pulls == RivalsCase.EVERYDAY;
        this.hasKubelet = pulls == RivalsCase.REAL;
        this.run = run;
        this.started = started;
        this.mbit = mbit;
        this.lab = Lab.open(run);
        this.origin = started.add(CountedOrigin.start(run, addHost()));
        this.certificates = BenchCertificates.make(run);
        this.registry = isDistant ? FarRegistry.NAME : BenchNode.REGISTRY;
        this.registryUrl = isDistant ? FarRegistry.URL : origin.url();
        lab.nameOwnAddress(FarRegistry.HOSTS);
        while (nodes.size() < pulls.nodes) {
            nodes.add(addHost());
        }
    }

    Lab.Host addHost() throws IOException, InterruptedException {
        hosts.add(lab.host());
        return hosts.getLast();
    }

    /** Returns the command prefix that runs a program on a host, where it trusts {@link #certificates}. */
    List<String> enter(Lab.Host host) {
        return List.of(host.command("env", "SSL_CERT_FILE=" + run.file(Authority.CERTIFICATE_FILE)));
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
