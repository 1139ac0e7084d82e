package ringpull.bench;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import ringpull.demo.Containerd;
import ringpull.demo.NodeProcess;

/** Dragonfly without a manager: dfdaemon on each node, and a scheduler and a seed peer on a further host each. */
final class DragonflyContender extends Contender {
    static final String NAME = "dragonfly";

    /** dfdaemon downloads a blob up to this size from the registry, without asking the scheduler. */
    private static final long UNSHARED_BYTES_MAX = 4 << 20;

    private static final String PROXY = "http://127.0.0.1:" + DragonflyConfig.PROXY_PORT;
    private static final Duration WAIT = Duration.ofMinutes(2);
    private static final Duration POLL = Duration.ofMillis(50);
    private static final Duration PROBE_POLL = Duration.ofSeconds(2);

    /**
     * Runs a program in the mount namespace that "ip netns exec" has made for it. dfdaemon chooses peers by their unused bandwidth, so
     * it must see the link's real rate and not the 10 Gbit/s of a virtual device. Name lookups stay on the host.
     */
    private static final String LAUNCH = """
        set -e
        exec > "$0/output" 2>&1
        echo "$1" > "$0/speed"
        mount --bind "$0/speed" /sys/class/net/e0/speed
        echo 'nameserver 127.0.0.1' > "$0/resolv.conf"
        [ ! -e /etc/resolv.conf ] || mount --bind "$0/resolv.conf" /etc/resolv.conf
        shift
        exec "$@" --config "$0/config.yaml" --dynconfig "$0/dynconfig.yaml" --console
        """;

    private final Path programs;
    private final Lab.Host scheduler;
    private final Lab.Host seed;
    private final List<Path> outputs = new ArrayList<>();
    private int probes;

    /** @param programs a folder with {@code scheduler} and {@code dfdaemon} */
    DragonflyContender(Testbed testbed, Path programs, long imageBytes) throws IOException, InterruptedException {
        super(NAME, testbed);
        if (imageBytes / ServedImage.LAYERS <= UNSHARED_BYTES_MAX) {
            throw new IOException("Dragonfly shares only layers above 4 MiB, so --bytes must be above "
                    + UNSHARED_BYTES_MAX * ServedImage.LAYERS);
        }
        this.programs = programs;
        this.scheduler = testbed.addHost();
        this.seed = testbed.addHost();
        DragonflyConfig.writeScheduler(home(scheduler), scheduler);
        centralPids.add(launch(scheduler, "scheduler"));
        await("the scheduler", POLL, () -> listens(scheduler, DragonflyConfig.SCHEDULER_PORT));
        centralPids.add(startDaemon(seed));
        for (Containerd containerd : containerds) {
            mirrorPids.add(startDaemon(testbed.nodes.get(mirrorPids.size())));
            useProxy(containerd, "");
        }
    }

    private Path home(Lab.Host host) throws IOException {
        return Files.createDirectories(testbed.run.file("df-" + host.name()));
    }

    private long startDaemon(Lab.Host host) throws IOException {
        DragonflyConfig.writeDaemon(home(host), host, host.equals(seed), scheduler, testbed.origin.url());
        return launch(host, "dfdaemon", "--log-dir=" + home(host));
    }

    private long launch(Lab.Host host, String program, String... options) throws IOException {
        List<String> command = new ArrayList<>(testbed.enter(host));
        command.addAll(List.of("sh", "-c", LAUNCH, home(host).toString()));
        command.addAll(
                List.of(Long.toString(testbed.mbit), programs.resolve(program).toString()));
        command.addAll(List.of(options));
        Process process = testbed.run.start(command.toArray(String[]::new));
        testbed.started.add(() -> process.destroyForcibly().waitFor());
        outputs.add(home(host).resolve("output"));
        return process.pid();
    }

    /** The proxy is containerd's only host, so a pull that dfdaemon cannot serve fails instead of falling back to the registry. */
    private void useProxy(Containerd containerd, String moreHeaders) throws IOException {
        Files.writeString(containerd.hosts().resolve(testbed.registry, "hosts.toml"), """
            server = "%s"
            capabilities = ["pull", "resolve"]
            [header]
            X-Dragonfly-Registry = "%s"
            %s
            """.formatted(
                        PROXY, testbed.registryUrl, moreHeaders));
    }

    /** The scheduler looks for seed peers every 30 s. Until it has one, it sends the nodes to the registry. */
    @Override
    void awaitReady() throws IOException, InterruptedException {
        for (Lab.Host host : testbed.nodes) {
            await("dfdaemon on " + host.name(), POLL, () -> listens(host, DragonflyConfig.PROXY_PORT));
        }
        await("the scheduler to use the seed peer", PROBE_POLL, this::seedServesNewBlob);
    }

    private boolean seedServesNewBlob() throws IOException, InterruptedException {
        String blob = RandomBlob.write(testbed.origin.www(), ++probes, UNSHARED_BYTES_MAX + 1);
        long before = Lab.sentBy(List.of(seed));
        String url = PROXY + "/" + RandomBlob.PATH + blob;
        testbed.run.seconds(testbed.nodes.getLast().command("curl", "-sSf", "-m", "60", "-o", "/dev/null", url));
        return Lab.sentBy(List.of(seed)) - before > UNSHARED_BYTES_MAX;
    }

    /** With priority 3, the holder downloads from the registry itself. Otherwise the seed peer would become a second holder. */
    @Override
    void preload(ServedImage image) throws IOException, InterruptedException {
        useProxy(containerds.getFirst(), "X-Dragonfly-Priority = \"3\"");
        super.preload(image);
        useProxy(containerds.getFirst(), "");
    }

    private static boolean listens(Lab.Host host, int port) {
        try (Socket socket = new Socket()) {
            socket.connect(new InetSocketAddress(host.address(), port), (int) POLL.toMillis());
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    private void await(String what, Duration poll, NodeProcess.Condition condition)
            throws IOException, InterruptedException {
        long deadline = System.nanoTime() + WAIT.toNanos();
        while (!condition.holds()) {
            if (!isAlive() || System.nanoTime() > deadline) {
                List<String> tail = new ArrayList<>(List.of("tail", "-vn", "5"));
                outputs.forEach(output -> tail.add(output.toString()));
                testbed.run.seconds(tail.toArray(String[]::new));
                throw new IOException("gave up waiting for " + what + ":\n" + Files.readString(testbed.run.log()));
            }
            Thread.sleep(poll);
        }
    }
}
