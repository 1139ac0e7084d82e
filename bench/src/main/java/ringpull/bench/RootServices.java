package ringpull.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Starts the unpacker and the root helper for one containerd. Their sockets are in its directory. */
record RootServices(Run run, CriContainerd runtime, List<String> jvmFlags, Started started) {
    /** Returns the process's id. */
    long startUnpacker(List<String> options) throws IOException, InterruptedException {
        List<String> all = new ArrayList<>(options);
        all.add("--containerd-config=" + runtime.directory.resolve("config.toml"));
        return start("unpacker", all);
    }

    long startHelper() throws IOException, InterruptedException {
        return start("helper", List.of("--containerd-root=" + runtime.directory.resolve("root")));
    }

    /** Returns the tables with which a daemon uses the services that were started. The last one is {@code [unpack]}. */
    String tables() {
        return Bench.format(
                "[containerd]\nshare = '%s'\n[helper]\nsocket = '%s'\n[unpack]\nsocket = '%s'\n",
                Files.exists(socket("helper")) ? "known" : "off", socket("helper"), socket("unpacker"));
    }

    private long start(String service, List<String> options) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of(
                "env",
                "RINGPULL_JAVA_OPTS=" + String.join(" ", jvmFlags) + " "
                        + System.getenv().getOrDefault("RINGPULL_JAVA_OPTS", ""),
                "./ringpull",
                service,
                "--user=root",
                "--socket=" + socket(service),
                "--containerd=" + runtime.containerd.socket()));
        command.addAll(options);
        Process process = run.start(command.toArray(String[]::new));
        started.add(() -> process.destroyForcibly().waitFor());
        run.await("the " + service, () -> Files.readString(run.log()).contains(service + "=" + socket(service)));
        return process.pid();
    }

    Path socket(String service) {
        return runtime.directory.resolve(service);
    }
}
