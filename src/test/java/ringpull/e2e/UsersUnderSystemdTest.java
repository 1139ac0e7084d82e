package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import ringpull.origin.OriginContract;
import ringpull.origin.hub.ModelHub;

/** Other Unix users run the plain commands against the unit that ships. The daemon's user is not in their group. */
@NeedsRoot
@NeedsPrograms({"systemctl", "unshare", "nsenter", "setpriv"})
class UsersUnderSystemdTest extends UnitFixture {
    private static final int MEMBER = 64061;
    private static final int STRANGER = 64062;
    private static final int GROUP = 64060;

    UsersUnderSystemdTest() {
        super("ringpull.service", "", "");
    }

    private SystemdMachine.Ran as(int user, String... arguments) throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of(
                "setpriv",
                "--reuid=" + user,
                "--regid=" + user,
                user == MEMBER ? "--groups=64059," + GROUP : "--clear-groups",
                "env",
                "--chdir=/",
                "HOME=/run/job",
                "HF_TOKEN=" + ModelHub.TOKEN.substring("Bearer ".length()),
                "/mnt/ringpull"));
        command.addAll(List.of(arguments));
        return machine.inside(command);
    }

    @Test
    void aMemberOfTheGroupPullsAGatedModelAndCanRemoveNothing() throws Exception {
        byte[] weights = OriginContract.random(Cluster.MIB + 17);
        try (ModelHub hub = new ModelHub().with("model.safetensors", weights)) {
            hub.gate();
            Files.writeString(directory.resolve("group"), "hpc:x:" + GROUP + ":\n", StandardOpenOption.APPEND);
            machine.configure("""
                peer = {control_port = 0, data_port = 0}
                mirror = {port = 0, check_runtime = false}
                metrics = {port = 0}
                store = {min_free = '0 %%'}
                users = {groups = ['hpc']}
                hub = {endpoints = ['%s']}
                """.formatted(hub.url()));
            start();
            machine.inside(List.of("install", "-d", "-o", "" + MEMBER, "/run/job"));
            String name = "hf://" + ModelHub.MODEL;

            SystemdMachine.Ran pulled = as(MEMBER, "pull", "--to", "/run/job/model", name);

            assertThat(pulled.code()).as(pulled.output()).isZero();
            assertThat(Files.readAllBytes(machine.file("/run/job/model/model.safetensors")))
                    .isEqualTo(weights);
            assertThat(as(MEMBER, "rm", "--everywhere", "--force", name).output())
                    .contains("for administrators");
            assertThat(as(STRANGER, "status").output()).contains("none of the groups", "hpc");
        }
    }
}
