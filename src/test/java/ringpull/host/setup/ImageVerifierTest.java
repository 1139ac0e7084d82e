package ringpull.host.setup;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.BesideOthers;
import ringpull.EndToEnd;
import ringpull.core.text.Problem;
import ringpull.demo.LocalServer;
import ringpull.demo.Programs;
import ringpull.transport.Await;
import ringpull.transport.ReservedPort;

@EndToEnd
@BesideOthers
class ImageVerifierTest {
    private static final URI MIRROR = URI.create("http://127.0.0.1:330");

    @AutoClose
    private final ReservedPort port = new ReservedPort("127.0.0.1");

    @TempDir
    Path root;

    private Path script() {
        return root.resolve("opt/containerd/image-verifier/bin/ringpull");
    }

    private Path configure(String lines) throws IOException {
        return Files.writeString(
                root.resolve("config.toml"),
                "version = 3\n" + lines + "\n[grpc]\naddress = '" + Files.writeString(root.resolve("c.sock"), "")
                        + "'\n");
    }

    private void install(URI mirror, ImageVerifier.WhenDown whenDown) throws IOException {
        new ImageVerifier(root, EffectiveConfig.of(configure(""), Optional.empty()), mirror)
                .install(whenDown, new HostsChanges(false));
    }

    private Programs.Outcome run(String name) throws IOException, InterruptedException {
        return Programs.run(
                root.resolve("out"),
                Duration.ofSeconds(30),
                List.of(
                        "/bin/bash",
                        script().toString(),
                        "-name",
                        name,
                        "-digest",
                        "sha256:0",
                        "-stdin-media-type",
                        "a/b"));
    }

    @ParameterizedTest
    @CsvSource({"ALLOW, 0", "REFUSE, 1"})
    void onlyTheDaemonsConsentOrItsAbsenceLetsAPullPass(ImageVerifier.WhenDown whenDown, int exitWhenDown)
            throws Exception {
        try (LocalServer daemon = LocalServer.start(port.address(), Optional.empty(), "/verify", exchange -> {
            String[] answer = String.valueOf(exchange.getRequestHeaders().getFirst("Ringpull-Image"))
                    .split("/", 2);
            LocalServer.send(exchange, Integer.parseInt(answer[0]), answer[1]);
        })) {
            install(daemon.url(), whenDown);
            assertThat(run("200/$(signed)%s")).isEqualTo(new Programs.Outcome(0, "$(signed)%s"));
            assertThat(run("403/unsigned")).isEqualTo(new Programs.Outcome(1, "unsigned"));
            assertThat(run("404/busy").exit()).isOne();
            assertThat(run("200/a\r\nb").exit()).isOne();
        }
        Programs.Outcome down = run("200/a");
        assertThat(down.exit()).isEqualTo(exitWhenDown);
        assertThat(down.output()).startsWith("ringpull does not answer");
    }

    private List<Problem> problems(String lines) throws IOException {
        return ImageVerifier.check(
                        root,
                        configure(lines),
                        Optional.empty(),
                        MIRROR,
                        List.of(PodVerifierTest.policy("registry.test/*", "")))
                .problems();
    }

    /** A check that takes more than 2 s reports nothing. */
    private List<Problem> awaitProblems() throws IOException, InterruptedException {
        List<Problem> found = new ArrayList<>();
        Await.until("a problem", () -> found.addAll(problems("")));
        return found;
    }

    @Test
    void aCoveredPullWhileTheDaemonIsDownIsAProblemAfterwards() throws Exception {
        install(PodVerifierTest.CLOSED, ImageVerifier.WhenDown.ALLOW);
        for (String name : List.of("registry.test/app:1", "other.test/app:1", "registry.test/app:2")) {
            assertThat(run(name).exit()).isZero();
        }
        install(MIRROR, ImageVerifier.WhenDown.ALLOW);

        assertThat(awaitProblems()).singleElement().asString().contains("2 pulls", "registry.test/app:2");
    }

    @Test
    void aScriptThatCountsNothingIsAProblem() throws Exception {
        install(MIRROR, ImageVerifier.WhenDown.ALLOW);
        Files.writeString(script(), "#!/bin/bash\nhost='127.0.0.1' port='330'\nwhen_down=allow\n");

        assertThat(awaitProblems()).singleElement().asString().contains("an earlier release");
    }

    @Test
    void eachSettingThatSkipsTheVerifierIsAProblem() throws IOException {
        assertThat(problems("")).singleElement().asString().contains("not enforced", "is missing");
        install(MIRROR, ImageVerifier.WhenDown.ALLOW);
        assertThat(problems("")).isEmpty();

        String images = "[plugins.'io.containerd.cri.v1.images']\n";
        Map<String, String> skipping = Map.of(
                images + "discard_unpacked_layers = true",
                "sets discard_unpacked_layers",
                images + "max_concurrent_downloads = 8",
                "sets max_concurrent_downloads",
                images + "registry.mirrors.a.endpoint = ['https://a.test']",
                "sets registry.mirrors",
                "disabled_plugins = ['io.containerd.image-verifier.v1.bindir']",
                "disables",
                "[plugins.'io.containerd.image-verifier.v1.bindir']\nmax_verifiers = 0",
                "only the first 0",
                "[plugins.'io.containerd.image-verifier.v1.bindir']\nbin_dir = '" + root + "/other'",
                "is missing");
        for (Map.Entry<String, String> setting : skipping.entrySet()) {
            assertThat(problems(setting.getKey()))
                    .singleElement()
                    .asString()
                    .contains("not enforced", setting.getValue());
        }
    }
}
