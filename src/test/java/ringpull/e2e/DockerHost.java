package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.core.tls.TestCertificates;
import ringpull.demo.Programs;

/**
 * A host that can run Docker Engine, in network and mount namespaces of its own that have no route out. A registry with TLS has the private
 * address {@link #ADDRESS} there, and also poses as Docker Hub. The same content is at {@link #PLAIN} without TLS.
 */
final class DockerHost {
    static final String ADDRESS = "10.9.0.1";
    static final String PLAIN = ADDRESS + ":5000";

    private static final String PREPARE = """
        set -e
        ip link set lo up
        ip address add %s/32 dev lo
        mount -t tmpfs none /run
        mkdir /run/upper /run/work
        mount -t overlay -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/work none /etc
        rm -rf /etc/containerd /etc/ringpull
        mkdir -p /etc/docker
        mount --bind "$1/docker" /etc/docker
        echo "%s registry-1.docker.io" > /etc/hosts
        touch "$1/prepared"
        read -r _
        """.formatted(ADDRESS, ADDRESS);

    private final Cluster cluster;
    private final Path directory;
    private final long keeper;
    private final TestCertificates certificates;
    private final Path ca;

    /** @param more further lines of the registries' configuration */
    DockerHost(Cluster cluster, Path directory, String more) throws IOException, InterruptedException {
        this.cluster = cluster;
        this.directory = directory;
        certificates = new TestCertificates(Files.createDirectories(directory), "pki");
        TestCertificates.Issued issued = certificates.issue("registry", "DNS:registry-1.docker.io", "IP:" + ADDRESS);
        ca = certificates.ca();
        for (String name : List.of(ADDRESS, "docker.io")) {
            Files.copy(
                    ca,
                    Files.createDirectories(etc().resolve("certs.d").resolve(name))
                            .resolve("ca.crt"));
        }
        keeper = spawn(
                        "keeper",
                        List.of("unshare", "--net", "--mount", "sh", "-c", PREPARE, "sh", directory.toString()))
                .pid();
        Cluster.await("the namespaces", () -> Files.exists(directory.resolve("prepared")));
        serve(
                "registry",
                "addr: '" + ADDRESS + ":443', tls: {certificate: '" + issued.certificate() + "', key: '" + issued.key()
                        + "'}",
                more);
        serve("plain", "addr: '" + PLAIN + "'", more);
    }

    /** Starts a further registry with TLS and the same content, and gives its address these host names. */
    void serve(String name, String address, int port, List<String> hosts, String more)
            throws IOException, InterruptedException {
        TestCertificates.Issued issued = certificates.issue(
                name, hosts.stream().map(host -> "DNS:" + host).toArray(String[]::new));
        run(
                List.of(
                        "sh",
                        "-c",
                        "ip address replace $0/32 dev lo; for host; do echo $0 $host; done >> /etc/hosts",
                        address),
                hosts);
        serve(
                name,
                "addr: '" + address + ":" + port + "', tls: {certificate: '" + issued.certificate() + "', key: '"
                        + issued.key() + "'}",
                more);
    }

    private void run(List<String> command, List<String> arguments) throws IOException, InterruptedException {
        Programs.Outcome outcome =
                run(Stream.concat(command.stream(), arguments.stream()).toList());
        assertThat(outcome.exit()).as(outcome.output()).isZero();
    }

    Path ca() {
        return ca;
    }

    /** Returns the path under which this process reaches a file of the host. */
    Path file(String path) {
        return Path.of("/proc/" + keeper + "/root" + path);
    }

    private void serve(String name, String http, String more) throws IOException, InterruptedException {
        Path config = Files.writeString(
                directory.resolve(name + ".yml"),
                "version: 0.1\nstorage: {filesystem: {rootdirectory: '"
                        + cluster.registry().storage() + "'}}\nhttp: {" + http + "}\n" + more);
        spawn(name, inside("docker-registry", "serve", config.toString()));
        Cluster.await(name, () -> log(name).contains("listening on"));
    }

    /** What is {@code /etc/docker} inside. */
    Path etc() {
        return directory.resolve("docker");
    }

    void startDocker() throws IOException, InterruptedException {
        spawn(
                "dockerd",
                inside(
                        "env",
                        "SSL_CERT_FILE=" + ca,
                        "dockerd",
                        "--data-root=" + directory.resolve("data"),
                        "--iptables=false",
                        "--ip6tables=false",
                        "--ip-forward=false",
                        "--bridge=none"));
        Cluster.await("dockerd", () -> log("dockerd").contains("API listen on"));
    }

    /** The prefix that runs a command on this host, without the caller's proxies and Docker settings. */
    List<String> inside(String... command) {
        return Stream.concat(
                        Stream.of(
                                "nsenter",
                                "--target=" + keeper,
                                "--net",
                                "--mount",
                                "env",
                                "-i",
                                "PATH=" + System.getenv("PATH"),
                                "HOME=" + directory),
                        Stream.of(command))
                .toList();
    }

    Programs.Outcome run(List<String> command) throws IOException, InterruptedException {
        return Programs.run(directory.resolve("command.log"), Cluster.CEILING, inside(command.toArray(String[]::new)));
    }

    String docker(String... arguments) throws IOException, InterruptedException {
        Programs.Outcome outcome =
                run(Stream.concat(Stream.of("docker"), Stream.of(arguments)).toList());
        assertThat(outcome.exit()).as(outcome.output()).isZero();
        return outcome.output();
    }

    /** How often a client with this User-Agent has downloaded a blob from the registries. */
    long downloads(String agent, Digest blob) throws IOException {
        return (log("registry") + log("plain"))
                .lines()
                .filter(line ->
                        line.contains("\"GET /v2/") && line.contains("/blobs/" + blob) && line.contains("\"" + agent))
                .count();
    }

    String log(String name) throws IOException {
        return Files.readString(directory.resolve(name + ".log"));
    }

    Process spawn(String name, List<String> command) throws IOException {
        Process process = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(directory.resolve(name + ".log").toFile())
                .start();
        cluster.atEnd(() -> {
            List<ProcessHandle> children = process.descendants().toList();
            process.destroy();
            process.onExit()
                    .completeOnTimeout(process, 20, TimeUnit.SECONDS)
                    .join()
                    .destroyForcibly();
            children.forEach(ProcessHandle::destroyForcibly);
        });
        return process;
    }
}
