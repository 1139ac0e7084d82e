package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.BesideOthers;
import ringpull.core.blob.ImageName;
import ringpull.demo.Containerd;
import ringpull.demo.Programs;
import ringpull.inprocess.ChangingRegistry;
import ringpull.inprocess.LocalNode;
import ringpull.inprocess.LocalRing;

/** Real clients read the mirror's errors as they read the registry's. {@code RefusalsLikeDirectTest} models further clients. */
@BesideOthers
class RefusalsOfRealClientsTest {
    private static final ImageName IMAGE = ImageName.parse(ChangingRegistry.NAME + "/team/app:v1");

    @TempDir
    Path temp;

    @Test
    @NeedsPrograms("skopeo")
    void skopeoSeeksASignatureAndStillPullsInAnOutage() throws IOException, InterruptedException {
        Path settings = Files.createDirectories(temp.resolve(".config/containers/registries.d"));
        Files.writeString(settings.resolve("site.yaml"), "default-docker:\n  use-sigstore-attachments: true\n");
        Skopeo skopeo = new Skopeo(temp);
        try (ChangingRegistry registry = new ChangingRegistry();
                LocalRing ring = LocalRing.withSecret(temp)) {
            registry.push("team/app", "v1", ChangingRegistry.Image.of(1, true));
            LocalNode node = ring.join(ring.config("n1").more(registry.table()));
            Programs.Outcome direct = skopeo.copy(IMAGE, registry.url(), temp.resolve("direct"));
            assertThat(direct.exit()).as(direct.output()).isZero();
            Programs.Outcome first =
                    skopeo.copyThroughMirror(IMAGE, node.mirror(), registry.url(), temp.resolve("first"));
            assertThat(first.exit()).as(first.output()).isZero();
            assertThat(registry.answers()).anyMatch(answer -> answer.reference().endsWith(".sig"));
            node.awaitIdle();

            registry.fail(ChangingRegistry.Fault.ERROR_503);
            Programs.Outcome second =
                    skopeo.copyThroughMirror(IMAGE, node.mirror(), registry.url(), temp.resolve("second"));

            assertThat(second.exit()).as(second.output()).isZero();
            assertThat(temp.resolve("second/index.json")).hasSameTextualContentAs(temp.resolve("direct/index.json"));
        }
    }

    @Test
    @NeedsRoot
    @NeedsPrograms({"containerd2", "ctr"})
    void kubeletGetsTheReasonForItsOwnLogin() throws IOException, InterruptedException {
        Path program = Programs.find("containerd2").orElseThrow();
        try (ChangingRegistry registry = new ChangingRegistry();
                LocalRing ring = LocalRing.withSecret(temp);
                Containerd containerd = Containerd.start(temp.resolve("c"), true, List.of(), program, "");
                CriClient cri = new CriClient(containerd.socket())) {
            registry.rule((exchange, token) -> {
                if (!token.login().isEmpty()) {
                    registry.refuse(exchange, 403, "DENIED", "the firewall has no rule for " + token.login());
                }
                return !token.login().isEmpty();
            });
            LocalNode node = ring.join(ring.config("n1").more(registry.table(ChangingRegistry.robot("n1"))));

            containerd.direct(ChangingRegistry.NAME, registry.url());
            assertDenied(cri);
            containerd.mirror(ChangingRegistry.NAME, node.mirror(), registry.url());
            assertThat(assertDenied(cri)).contains(node.mirror().getAuthority());
        }
    }

    private static String assertDenied(CriClient cri) {
        return assertThatThrownBy(() -> cri.pull(IMAGE, ChangingRegistry.USER + "-n1", "password", LocalRing.CEILING))
                .hasMessageContaining("no rule for " + ChangingRegistry.USER)
                .hasMessageNotContaining("no rule for " + ChangingRegistry.ROBOT)
                .actual()
                .toString();
    }
}
