package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.e2e.SiteHost.Sender.CACHE;
import static ringpull.e2e.SiteHost.Sender.LOCKED_CACHE;
import static ringpull.e2e.SiteHost.Sender.NOBODY;
import static ringpull.e2e.SiteHost.Sender.REGISTRY;
import static ringpull.e2e.SiteHost.Setup.MIRRORS;
import static ringpull.e2e.SiteHost.Setup.REPORTS;

import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.LongRun;
import ringpull.api.client.ExitCode;
import ringpull.core.blob.ImageName;
import ringpull.core.pki.RingSecret;
import ringpull.demo.Containerd;
import ringpull.demo.Programs;
import ringpull.demo.SampleImage;
import ringpull.e2e.SiteHost.Rule;

/** A site's rules for containerd hold before the chart's Pod or a command has set it up, after that, and after the end of the setup. */
@BesideOthers
@NeedsRoot
@NeedsPrograms({"containerd", "ctr", "docker-registry", "ip"})
class ContainerdRulesTest extends ClusterFixture {
    private static final String USES_CACHE = "[host.'https://cache.test']\n";
    private static final String USES_LOCKED_CACHE = "[host.'https://locked.test']\n";

    private static final String LOGIN = """
        [plugins."io.containerd.grpc.v1.cri".registry.configs."locked.test".auth]
        username = "%s"
        password = "%s"
        """.formatted(RealRegistry.USER, RealRegistry.PASSWORD);

    private static final String DAEMON = """
        [[registry]]
        name = "daemon-has-login.test"
        endpoints = ["https://locked.test"]
        username = "%s"
        password = "%s"
        """.formatted(RealRegistry.USER, RealRegistry.PASSWORD);

    /** Each rule with its {@code hosts.toml}; empty if the registry has no directory. */
    private final Map<Rule, String> table = new LinkedHashMap<>();

    private SiteHost site;
    private Containerd containerd;

    private void add(String host, SiteHost.Sender sender, SiteHost.Setup setup, String hosts) {
        table.put(new Rule(host, sender, setup), hosts);
    }

    private void addAll() {
        String basic = Base64.getEncoder()
                .encodeToString((RealRegistry.USER + ":" + RealRegistry.PASSWORD).getBytes(StandardCharsets.UTF_8));
        add("plain.test", REGISTRY, MIRRORS, "");
        add("cached.test", CACHE, MIRRORS, USES_CACHE);
        add("moved.test", CACHE, MIRRORS, "server = 'https://cache.test'\n[host]\n");
        add("blocked.test", NOBODY, MIRRORS, "server = 'https://127.0.0.1:9'\n[host]\n");
        add("push-only.test", NOBODY, REPORTS, "server = 'https://push-only.test'\ncapabilities = ['push']\n[host]\n");
        add("no-tags.test", NOBODY, REPORTS, "server = 'https://no-tags.test'\ncapabilities = ['pull']\n[host]\n");
        add("in-config.test", LOCKED_CACHE, REPORTS, USES_LOCKED_CACHE);
        add("daemon-has-login.test", LOCKED_CACHE, MIRRORS, USES_LOCKED_CACHE);
        add(
                "header.test",
                LOCKED_CACHE,
                REPORTS,
                USES_LOCKED_CACHE + "[host.'https://locked.test'.header]\nAuthorization = 'Basic " + basic + "'\n");
        // Only the containerd of K3s applies the rule. Others ask the cache for the same name.
        add("rewrite.test", CACHE, REPORTS, USES_CACHE + "[host.'https://cache.test'.rewrite]\n'^(.*)' = '$1'\n");
    }

    private List<Rule> rules() {
        return List.copyOf(table.keySet());
    }

    @BeforeEach
    void start() throws IOException, InterruptedException {
        addAll();
        site = new SiteHost(cluster, temp, rules());
        Path directory = temp.resolve("c");
        containerd = Containerd.start(
                directory, true, site.inside(), Programs.find("containerd").orElseThrow(), LOGIN);
        cluster.atEnd(containerd::close);
        Files.createDirectories(site.host.file("/etc/containerd"));
        Files.createSymbolicLink(site.host.file("/etc/containerd/config.toml"), directory.resolve("config.toml"));
        for (Map.Entry<Rule, String> row : table.entrySet()) {
            if (!row.getValue().isEmpty()) {
                write(row.getKey().host(), row.getValue());
            }
        }
    }

    private void write(String registry, String text) throws IOException {
        Files.writeString(
                Files.createDirectories(containerd.hosts().resolve(registry)).resolve("hosts.toml"), text);
    }

    private Optional<String> pull(ImageName name, SampleImage image) {
        try (CriClient cri = new CriClient(containerd.socket())) {
            assertThat(cri.pull(name, Cluster.CEILING))
                    .isEqualTo(image.platforms().getFirst().config().digest().toString());
            return Optional.empty();
        } catch (StatusRuntimeException e) {
            return Optional.of(e.toString());
        }
    }

    private String ringpull(int exit, String... arguments) throws IOException, InterruptedException {
        Programs.Outcome outcome = site.ringpull(List.of(arguments));
        assertThat(outcome.exit()).as(outcome.output()).isEqualTo(exit);
        return outcome.output();
    }

    private String undo() throws IOException, InterruptedException {
        return ringpull(ExitCode.DONE, "setup", "containerd", "--undo");
    }

    @Test
    void aPodWithForceKeepsThem() throws IOException, InterruptedException {
        List<Process> pod = new ArrayList<>();
        site.compare(
                rules(),
                this::pull,
                () -> {
                    pod.add(site.daemon(DAEMON, List.of("--hosts-dir=" + containerd.hosts(), "--force")));
                    Cluster.await(
                            "the mirror's file",
                            () -> Files.exists(containerd.hosts().resolve("_default/hosts.toml")));
                    return site.ringpull(List.of("status")).output();
                },
                () -> {
                    pod.getFirst().destroy();
                    return pod.getFirst().waitFor();
                });
    }

    @Test
    @LongRun
    void joinKeepsThem() throws IOException, InterruptedException {
        Path secret =
                Files.writeString(temp.resolve("secret"), RingSecret.create().text());
        Files.setPosixFilePermissions(secret, PosixFilePermissions.fromString("rw-------"));
        site.daemon(
                "[peer]\naddress = '%1$s'\nsecret_file = '%2$s'\n[ring]\nseeds = ['%1$s']\n"
                                .formatted(DockerHost.ADDRESS, secret)
                        + DAEMON,
                List.of());

        site.compare(
                rules(), this::pull, () -> ringpull(ExitCode.ACTION_NEEDED, "join", DockerHost.ADDRESS), this::undo);
    }

    @Test
    @LongRun
    void setupWithForceKeepsThem() throws IOException, InterruptedException {
        site.daemon(DAEMON, List.of());
        site.compare(
                rules(),
                this::pull,
                () -> {
                    StringBuilder told = new StringBuilder();
                    for (Rule rule : rules()) {
                        told.append(ringpull(
                                rule.setup() == REPORTS ? ExitCode.ACTION_NEEDED : ExitCode.DONE,
                                "setup",
                                "containerd",
                                "--force",
                                rule.host()));
                    }
                    return told.toString();
                },
                this::undo);
    }

    @Test
    @LongRun
    void setupForOneRegistryKeepsTheDefaultCache() throws IOException, InterruptedException {
        List<Rule> rules = List.of(new Rule("plain.test", CACHE, REPORTS));
        write("_default", USES_CACHE);
        site.daemon("", List.of());

        site.compare(
                rules,
                this::pull,
                () -> ringpull(ExitCode.ACTION_NEEDED, "setup", "containerd", "plain.test"),
                this::undo);
    }
}
