package ringpull.cli.doctor;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Optional;
import org.junit.jupiter.api.Test;
import ringpull.core.config.TestConfig;
import ringpull.host.os.PrivilegedPorts;

class MirrorPortTest {
    private static Diagnosis examine(int port, boolean allowed, Optional<String> listener) {
        return new MirrorPort(
                        TestConfig.of("mirror.port = " + port).mirror(),
                        new PrivilegedPorts(1024, allowed),
                        _ -> listener)
                .examine()
                .getFirst();
    }

    @Test
    void aPortThatEverybodyCanTakeIsAHint() {
        Diagnosis found = examine(7745, true, Optional.of("a process of uid 33"));

        assertThat(found.level()).isEqualTo(Diagnosis.Level.NOTE);
        assertThat(found.text()).contains("7745", "every user");
        assertThat(found.advice()).contains("below 1024", "ringpull setup");
    }

    @Test
    void aPrivilegedPortIsWellIfTheDaemonHasItOrCanHaveIt() {
        assertThat(examine(330, true, Optional.empty()).level()).isEqualTo(Diagnosis.Level.OK);
        assertThat(examine(330, false, Optional.of("a process of uid 33")).level())
                .isEqualTo(Diagnosis.Level.OK);
    }

    @Test
    void aPrivilegedPortWithoutTheCapabilityIsAHint() {
        Diagnosis found = examine(330, false, Optional.empty());

        assertThat(found.level()).isEqualTo(Diagnosis.Level.NOTE);
        assertThat(found.text()).contains("330", "CAP_NET_BIND_SERVICE");
        assertThat(found.advice()).contains("AmbientCapabilities=CAP_NET_BIND_SERVICE");
    }
}
