package ringpull.demo;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.function.Consumer;

/** Starts the demo's clients: a containerd for each node where that is possible, and otherwise the built-in client. Not thread-safe. */
final class DemoClients {
    private final DemoOrigin origin;
    private final Consumer<String> progress;

    /** Empty while containerd is the client. */
    private String whyBuiltin;

    private boolean hasStarted;

    DemoClients(DemoOrigin origin, boolean records, Consumer<String> progress) {
        this.origin = origin;
        this.progress = progress;
        whyBuiltin =
                records ? "this run records a daemon" : Containerd.unavailable().orElse("");
    }

    /**
     * Starts one client for each entry. The first call decides which kind of client all calls start, so that runs can be compared.
     *
     * @param mirrors an empty entry is a client that pulls from the origin directly
     */
    List<DemoClient> start(Path directory, List<Optional<URI>> mirrors, Cleanup cleanup)
            throws IOException, InterruptedException {
        boolean isFirst = !hasStarted;
        hasStarted = true;
        if (whyBuiltin.isEmpty()) {
            try {
                List<Callable<DemoClient>> starts = new ArrayList<>();
                for (Optional<URI> mirror : mirrors) {
                    Path own = directory.resolve(Integer.toString(starts.size() + 1));
                    starts.add(() -> containerd(own, mirror, cleanup));
                }
                List<DemoClient> clients = DemoRing.atOnce(starts);
                if (isFirst) {
                    progress.accept("each node has a containerd of its own as its client");
                }
                return clients;
            } catch (IOException e) {
                if (!isFirst) {
                    throw e;
                }
                whyBuiltin = "containerd does not run here: " + e.getMessage();
            }
        }
        if (isFirst) {
            progress.accept("the built-in client pulls: " + whyBuiltin);
        }
        List<DemoClient> clients = new ArrayList<>();
        for (Optional<URI> mirror : mirrors) {
            BuiltinClient builtin = new BuiltinClient(mirror.orElse(origin.endpoint()));
            cleanup.add(builtin::close);
            clients.add(new DemoClient.Builtin(builtin));
        }
        return clients;
    }

    private DemoClient containerd(Path directory, Optional<URI> mirror, Cleanup cleanup)
            throws IOException, InterruptedException {
        Containerd containerd = Containerd.start(directory);
        cleanup.add(containerd::close);
        String registry = origin.image().repository().registry();
        if (mirror.isPresent()) {
            containerd.mirror(registry, mirror.get(), origin.endpoint());
        } else {
            containerd.direct(registry, origin.endpoint());
        }
        return new DemoClient.OwnContainerd(containerd);
    }
}
