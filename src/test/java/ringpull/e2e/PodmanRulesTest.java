package ringpull.e2e;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.e2e.Cluster.IMAGE;
import static ringpull.e2e.SiteHost.Sender.CACHE;
import static ringpull.e2e.SiteHost.Sender.NOBODY;
import static ringpull.e2e.SiteHost.Sender.OTHER_PORT;
import static ringpull.e2e.SiteHost.Sender.REGISTRY;
import static ringpull.e2e.SiteHost.Setup.IS_OVERRULED;
import static ringpull.e2e.SiteHost.Setup.MIRRORS;
import static ringpull.e2e.SiteHost.Setup.REPORTS;
import static ringpull.e2e.SiteHost.concat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.LongRun;
import ringpull.api.client.ExitCode;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.demo.Programs;
import ringpull.demo.SampleImage;
import ringpull.e2e.SiteHost.Client;
import ringpull.e2e.SiteHost.Rule;

/** A site's rules for podman, skopeo and CRI-O hold before a setup, after it, and after its end. */
@BesideOthers
@NeedsRoot
@NeedsPrograms({"skopeo", "docker-registry", "ip"})
class PodmanRulesTest extends ClusterFixture {
    private static final String PAYLOAD = "application/vnd.dev.cosign.simplesigning.v1+json";
    private static final String MANIFEST = "application/vnd.oci.image.manifest.v1+json";

    private static final List<Rule> RULES = List.of(
            new Rule("plain.test", REGISTRY, MIRRORS),
            new Rule("old-format.test", NOBODY, REPORTS),
            new Rule("empty-prefix.test", NOBODY, REPORTS),
            new Rule("a.blocked.test", NOBODY, REPORTS),
            new Rule("a.cached.test", CACHE, REPORTS),
            new Rule("moved.test", CACHE, REPORTS),
            new Rule("one-team-blocked.test", NOBODY, IS_OVERRULED),
            new Rule("one-team-cached.test", CACHE, IS_OVERRULED),
            new Rule("port-with-ca.test:5443", OTHER_PORT, REPORTS),
            new Rule("port-with-table.test:5443", OTHER_PORT, IS_OVERRULED),
            new Rule("rejected.test", NOBODY, MIRRORS),
            new Rule("attached.signed.test", REGISTRY, MIRRORS),
            new Rule("one-team.signed.test", REGISTRY, MIRRORS),
            new Rule("lookaside.signed.test", REGISTRY, REPORTS),
            new Rule("optional.test", REGISTRY, MIRRORS),
            new Rule("gpg.test", NOBODY, REPORTS));

    private static final String TABLES = """
        [[registry]]
        prefix = ""
        location = "empty-prefix.test"
        blocked = true

        [[registry]]
        prefix = "*.blocked.test"
        blocked = true

        [[registry]]
        prefix = "*.cached.test"
        [[registry.mirror]]
        location = "cache.test"

        [[registry]]
        prefix = "moved.test"
        location = "cache.test"

        [[registry]]
        location = "one-team-blocked.test/team"
        blocked = true

        [[registry]]
        location = "one-team-cached.test/team"
        [[registry.mirror]]
        location = "cache.test/team"

        [[registry]]
        location = "port-with-table.test:5443"
        """;

    private static final String SIGNATURES = """
        docker:
          attached.signed.test:
            use-sigstore-attachments: true
          one-team.signed.test/team:
            use-sigstore-attachments: true
          optional.test:
            use-sigstore-attachments: true
          lookaside.signed.test:
            lookaside: file:///etc/signatures
        """;

    private static final String POLICY = """
        {"default": [{"type": "insecureAcceptAnything"}],
         "transports": {"docker": {
           "rejected.test": [{"type": "reject"}],
           "gpg.test": [{"type": "signedBy", "keyType": "GPGKeys", "keyPath": "/dev/null"}]}}}
        """;

    private SiteHost site;

    @BeforeEach
    void start() throws IOException, InterruptedException {
        site = new SiteHost(cluster, temp, RULES);
        site.write("/etc/containers/registries.conf", "[registries.block]\nregistries = ['old-format.test']\n");
        site.write("/etc/containers/registries.conf.d/10-site.conf", TABLES);
        site.write("/etc/containers/certs.d/port-with-ca.test:5443/ca.crt", Files.readString(site.host.ca()));
        site.write("/etc/containers/registries.d/site.yaml", SIGNATURES);
        site.write("/etc/containers/policy.json", POLICY);
        // The clients cache where they have seen a blob in /var/lib/containers.
        site.run(List.of("mount", "-t", "tmpfs", "none", "/var/lib"));
    }

    @Test
    void setupKeepsThemForSkopeo() throws IOException, InterruptedException {
        compareSetup(this::copy);
    }

    @Test
    @LongRun
    @NeedsPrograms({"podman", "docker-registry", "ip"})
    void setupKeepsThemForPodman() throws IOException, InterruptedException {
        compareSetup((name, _) ->
                pull(List.of("podman", "--storage-driver=vfs", "--events-backend=none", "pull", name.toString())));
    }

    @Test
    @LongRun
    @NeedsPrograms({"skopeo", "docker-registry", "ip", "curl"})
    void aPodForCrioKeepsThem() throws IOException, InterruptedException {
        List<Process> pod = new ArrayList<>();
        Path own = site.host.file("/etc/containers/registries.conf.d/ringpull.conf");
        site.compare(
                RULES,
                this::copy,
                () -> {
                    pod.add(site.daemon(
                            "",
                            RULES.stream()
                                    .map(rule -> "--crio-registry=" + rule.registry())
                                    .toList()));
                    Cluster.await("the mirror's file", () -> Files.exists(own));
                    return site.ringpull(List.of("status")).output();
                },
                () -> {
                    assertThat(site.ringpull(List.of("status")).output()).contains("reload crio");
                    site.run(List.of(
                            "curl", "-A", "cri-o/1.37.0", "http://127.0.0.1:7745/v2/plain.test/team/app/manifests/v1"));
                    assertThat(site.ringpull(List.of("status")).output()).doesNotContain("reload crio");
                    pod.getFirst().destroy();
                    return pod.getFirst().waitFor();
                });
        assertThat(own).doesNotExist();
    }

    /** A script stands for systemctl, and an empty file for CRI-O's socket. */
    @Test
    @LongRun
    void setupReloadsCrioOrSaysThatItCouldNot() throws IOException, InterruptedException {
        site.write("/etc/ringpull/ringpull.toml", "[mirror]\nport = 330\n");
        site.write("/run/crio/crio.sock", "");
        site.write("/run/bin/systemctl", "#!/bin/sh\ntest -e /run/works && echo \"$*\" >> /run/calls\n");
        site.run(List.of("chmod", "+x", "/run/bin/systemctl"));

        assertThat(setup(List.of("plain.test"), ExitCode.ACTION_NEEDED)).contains("until it is reloaded");
        site.write("/run/works", "");
        assertThat(setup(List.of(), ExitCode.DONE)).contains("reloaded: CRI-O");
        assertThat(setup(List.of(), ExitCode.DONE)).doesNotContain("CRI-O");
        assertThat(setup(List.of("--undo"), ExitCode.DONE)).contains("reloaded: CRI-O");
        assertThat(site.host.file("/run/calls")).hasContent("reload crio\nreload crio");
    }

    private void compareSetup(Client client) throws IOException, InterruptedException {
        site.daemon("", List.of());
        site.compare(
                RULES,
                client,
                () -> setup(RULES.stream().map(Rule::registry).toList(), ExitCode.ACTION_NEEDED),
                () -> setup(List.of("--undo"), ExitCode.DONE));
    }

    private String setup(List<String> arguments, int exit) throws IOException, InterruptedException {
        Programs.Outcome outcome = site.ringpull(concat(List.of("setup", "podman"), arguments));
        assertThat(outcome.exit()).as(outcome.output()).isEqualTo(exit);
        return outcome.output();
    }

    /** A signed image counts only with its signature. No policy checks that, because Debian's clients are built without sigstore. */
    private Optional<String> copy(ImageName name, SampleImage image) throws IOException, InterruptedException {
        String registry = name.repository().registry();
        boolean isSigned = registry.endsWith(".signed.test");
        if (isSigned) {
            sign(registry, image.platforms().getFirst().manifest().digest());
        }
        Path copy = Files.createTempDirectory(temp, "copy");
        return pull(List.of("skopeo", "copy", "docker://" + name, "dir:" + copy))
                .or(() -> isSigned && Files.notExists(copy.resolve("signature-1"))
                        ? Optional.of("no signature was found")
                        : Optional.empty());
    }

    private Optional<String> pull(List<String> command) throws IOException, InterruptedException {
        Programs.Outcome outcome = site.run(command);
        return outcome.exit() != 0 ? Optional.of(outcome.output()) : Optional.empty();
    }

    private void sign(String registry, Digest manifest) throws IOException {
        String path = IMAGE.repository().path();
        byte[] payload = ("a claim about " + manifest).getBytes(UTF_8);
        String annotations = "{\"dev.cosignproject.cosign/signature\": \"c2lnbmF0dXJl\"}";
        if (registry.startsWith("lookaside")) {
            site.write(
                    "/etc/signatures/" + path + "@sha256=" + manifest.hex() + "/signature-1",
                    "\0sigstore-json\n{\"mimeType\": \"%s\", \"payload\": \"%s\", \"annotations\": %s}"
                            .formatted(PAYLOAD, Base64.getEncoder().encodeToString(payload), annotations));
            return;
        }
        String attachment = """
            {"schemaVersion": 2, "mediaType": "%s",
             "config": {"mediaType": "application/vnd.oci.image.config.v1+json", "size": 2, "digest": "%s"},
             "layers": [{"mediaType": "%s", "size": %d, "digest": "%s", "annotations": %s}]}\
            """.formatted(
                        MANIFEST,
                        cluster.registry().push(path, "{}".getBytes(UTF_8)),
                        PAYLOAD,
                        payload.length,
                        cluster.registry().push(path, payload),
                        annotations);
        cluster.registry()
                .pushManifest(path, "sha256-" + manifest.hex() + ".sig", MANIFEST, attachment.getBytes(UTF_8));
    }
}
