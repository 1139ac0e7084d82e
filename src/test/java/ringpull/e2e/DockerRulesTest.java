package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.e2e.SiteHost.Sender.CACHE;
import static ringpull.e2e.SiteHost.Setup.MIRRORS;
import static ringpull.e2e.SiteHost.Setup.REPORTS;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import ringpull.LongRun;
import ringpull.api.client.ExitCode;
import ringpull.core.tls.TestCertificates;
import ringpull.demo.Programs;
import ringpull.e2e.SiteHost.Rule;

/** Docker pulls from the site's cache of Docker Hub before a setup, after it, and after its end. */
@LongRun
@NeedsRoot
@NeedsPrograms({"dockerd", "docker", "containerd", "docker-registry", "ip"})
class DockerRulesTest extends ClusterFixture {
    private SiteHost site() throws IOException, InterruptedException {
        return new SiteHost(cluster, temp, List.of(new Rule("unused.test", CACHE, MIRRORS)));
    }

    @Test
    void theDaemonUsesTheCache() throws IOException, InterruptedException {
        compare(site(), MIRRORS, ExitCode.DONE);
    }

    @Test
    void aCacheWithAClientCertificateIsLeftAlone() throws IOException, InterruptedException {
        SiteHost site = site();
        TestCertificates.Issued client = new TestCertificates(temp, "clients").issue("client", "DNS:client.test");
        Path directory =
                Files.createDirectories(site.host.etc().resolve("certs.d").resolve(SiteHost.CACHE));
        Files.copy(client.certificate(), directory.resolve("client.cert"));
        Files.copy(client.key(), directory.resolve("client.key"));

        compare(site, REPORTS, ExitCode.ACTION_NEEDED);
    }

    private static void compare(SiteHost site, SiteHost.Setup expected, int exit)
            throws IOException, InterruptedException {
        Files.writeString(
                site.host.etc().resolve("daemon.json"), "{\"registry-mirrors\": [\"https://" + SiteHost.CACHE + "\"]}");
        site.host.startDocker();
        site.daemon("", List.of());
        site.compare(
                List.of(new Rule("docker.io", CACHE, expected)),
                (name, _) -> {
                    Programs.Outcome pull = site.run(List.of("docker", "pull", name.toString()));
                    return pull.exit() != 0 ? Optional.of(pull.output()) : Optional.empty();
                },
                () -> {
                    Programs.Outcome setup = site.ringpull(List.of("setup", "docker"));
                    assertThat(setup.exit()).as(setup.output()).isEqualTo(exit);
                    return setup.output();
                },
                () -> site.ringpull(List.of("setup", "docker", "--undo")));
    }
}
