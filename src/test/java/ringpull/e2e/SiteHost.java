package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.e2e.Cluster.IMAGE;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Stream;
import org.assertj.core.api.SoftAssertions;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.demo.NodeProcess;
import ringpull.demo.Programs;
import ringpull.demo.SampleImage;
import ringpull.demo.SampleImage.Compression;
import ringpull.demo.SampleImage.Layer;

/**
 * A host in a site that has a public registry and two caches, all real and with the same content. Each {@link Rule} has a registry name
 * of its own, so that one setup covers a whole table.
 */
final class SiteHost {
    private static final String MIRROR = "[mirror]\nport = 7745";

    static final String CACHE = "cache.test";
    static final String LOCKED_CACHE = "locked.test";

    /** Who sends the layer of a pull. */
    enum Sender {
        REGISTRY,
        OTHER_PORT,
        CACHE,
        LOCKED_CACHE,

        /** The pull fails. */
        NOBODY;

        String log() {
            return "site-" + name().toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }

    /** What a setup does about a rule. */
    enum Setup {
        /** It says nothing, and a pull that succeeds goes through the daemon. */
        MIRRORS,

        /** It says nothing, and the rule keeps the pull from the daemon. */
        IS_OVERRULED,

        /** It leaves the registry alone, and says so. */
        REPORTS
    }

    /** @param host the registry's name in images, which is a different one for each rule */
    record Rule(String host, Sender sender, Setup setup) {
        String registry() {
            return host.replaceFirst(":.*", "");
        }
    }

    interface Client {
        /** Returns the error, or empty if the pull has succeeded. */
        Optional<String> pull(ImageName name, SampleImage image) throws IOException, InterruptedException;
    }

    interface Step<T> {
        T run() throws IOException, InterruptedException;
    }

    final DockerHost host;
    private final Cluster cluster;
    private final Path directory;
    private long images;
    private int daemons;

    SiteHost(Cluster cluster, Path directory, List<Rule> rules) throws IOException, InterruptedException {
        this.cluster = cluster;
        this.directory = directory;
        host = new DockerHost(cluster, directory.resolve("host"), "");
        List<String> names = rules.stream().map(Rule::registry).toList();
        host.serve(Sender.REGISTRY.log(), "10.9.0.2", 443, names, "");
        host.serve(Sender.OTHER_PORT.log(), "10.9.0.2", 5443, names, "");
        host.serve(Sender.CACHE.log(), "10.9.0.3", 443, List.of(CACHE), "");
        host.serve(
                Sender.LOCKED_CACHE.log(),
                "10.9.0.4",
                443,
                List.of(LOCKED_CACHE),
                "auth: {htpasswd: {realm: test, path: '" + directory.resolve("registry/htpasswd") + "'}}\n");
        host.run(List.of("rm", "-rf", "/etc/containers", "/etc/crio"));
    }

    void write(String path, String text) throws IOException {
        Path file = host.file(path);
        Files.createDirectories(file.resolveSibling(""));
        Files.writeString(file, text);
    }

    /** The prefix for a program that trusts the site's CA, and prefers the programs in {@code /run/bin}. */
    List<String> inside() {
        return host.inside("env", "SSL_CERT_FILE=" + host.ca(), "PATH=/run/bin:" + System.getenv("PATH"));
    }

    Programs.Outcome run(List<String> command) throws IOException, InterruptedException {
        return Programs.run(directory.resolve("command.log"), Cluster.CEILING, concat(inside(), command));
    }

    Programs.Outcome ringpull(List<String> arguments) throws IOException, InterruptedException {
        return run(NodeProcess.command(arguments));
    }

    /** Starts a daemon on the standard ports, whose configuration has these further lines. */
    Process daemon(String more, List<String> options) throws IOException, InterruptedException {
        String name = "ringpull-" + ++daemons;
        Files.createDirectories(host.file("/run/ringpull"));
        write("/etc/ringpull/ringpull.toml", """
            [node]
            state = "%s"
            [store]
            min_free = "0 %%"
            [containerd]
            share = "off"
            %s
            """.formatted(
                        directory.resolve("state"),
                        more.contains("[mirror]") ? more.replace("[mirror]", MIRROR) : more + "\n" + MIRROR));
        List<String> command = new ArrayList<>(NodeProcess.command(concat(List.of("daemon"), options)));
        command.addAll(1, Cluster.STRETCHED);
        Process daemon = host.spawn(name, concat(inside(), command));
        Cluster.await("the daemon", () -> host.log(name).contains("ready: ") || !daemon.isAlive());
        assertThat(daemon.isAlive()).as(host.log(name)).isTrue();
        return daemon;
    }

    static List<String> concat(List<String> first, List<String> second) {
        return Stream.concat(first.stream(), second.stream()).toList();
    }

    /**
     * Pulls under each rule before a setup, after it, and after its end. The sender must be the same each time.
     *
     * @param setup returns what the operator is told
     */
    void compare(List<Rule> rules, Client client, Step<String> setup, Step<?> undo)
            throws IOException, InterruptedException {
        SoftAssertions all = new SoftAssertions();
        pullAll(rules, client, "before the setup", false, all);
        String told = setup.run();
        for (Rule rule : rules) {
            all.assertThat(told.lines()
                            .filter(line -> !line.startsWith("in place: ") && !line.startsWith("backup: "))
                            .anyMatch(line -> line.contains(rule.registry())))
                    .as("whether %s is reported in:%n%s", rule.host, told)
                    .isEqualTo(rule.setup == Setup.REPORTS);
        }
        pullAll(rules, client, "after the setup", true, all);
        var _ = undo.run();
        pullAll(rules, client, "after its end", false, all);
        all.assertAll();
    }

    private void pullAll(List<Rule> rules, Client client, String when, boolean isSetUp, SoftAssertions all)
            throws IOException, InterruptedException {
        for (Rule rule : rules) {
            SampleImage image = cluster.pushAnother(++images, List.of(new Layer(64 << 10, Compression.GZIP)));
            Digest layer = image.platforms().getFirst().layers().getFirst().digest();
            Optional<String> error = client.pull(
                    ImageName.parse(rule.host + "/" + IMAGE.repository().path() + ":" + IMAGE.reference()), image);
            if (error.isEmpty()) {
                Cluster.await("the access log", () -> !downloads(layer).isEmpty());
            }
            boolean mirrored = isSetUp && rule.setup == Setup.MIRRORS;
            all.assertThat(error.isEmpty() ? downloads(layer) : List.of(download(Sender.NOBODY, false)))
                    .as("%s %s %s", rule.host, when, error.orElse(""))
                    .containsExactly(download(rule.sender, mirrored && rule.sender != Sender.NOBODY));
        }
    }

    private static String download(Sender sender, boolean byDaemon) {
        return sender + (byDaemon ? " to the daemon" : "");
    }

    private List<String> downloads(Digest layer) throws IOException {
        List<String> downloads = new ArrayList<>();
        for (Sender sender : List.of(Sender.REGISTRY, Sender.OTHER_PORT, Sender.CACHE, Sender.LOCKED_CACHE)) {
            String text = host.log(sender.log()) + (sender == Sender.REGISTRY ? host.log("registry") : "");
            text.lines()
                    .filter(line -> line.matches(".*\"GET /v2/\\S+/blobs/" + layer + "\\S* HTTP/[\\d.]+\" 20[06] .*"))
                    .forEach(line -> downloads.add(download(sender, line.contains("\"ringpull"))));
        }
        return downloads.stream().distinct().toList();
    }
}
