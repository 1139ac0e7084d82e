package ringpull.core.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.Map;
import org.junit.jupiter.api.Test;

class NodeReaderTest {
    private static final Map<String, String> NEAR = Map.of("RINGPULL_RACK", "r7", "RINGPULL_ZONE", "eu-1");

    private static Config.Node read(String text, Map<String, String> environment) throws ConfigException {
        return ConfigFile.parse("f", "[node]\n" + text, environment).node();
    }

    @Test
    void theEnvironmentSaysWhereANodeIsIfTheFileDoesNot() throws ConfigException {
        Config.Node node = read("rack = \"\"\nzone = \"b\"", NEAR);

        assertThat(node.rack()).isEqualTo("r7");
        assertThat(node.zone()).isEqualTo("b");
        assertThat(read("", Map.of("RINGPULL_ZONE", "")).zone()).isEmpty();
    }

    @Test
    void aVariableThatIsNoLabelIsAMistakeUnlessTheFileHasOne() throws ConfigException {
        Map<String, String> wrong = Map.of("RINGPULL_ZONE", "a b");

        assertThat(read("zone = \"c\"", wrong).zone()).isEqualTo("c");
        assertThatThrownBy(() -> read("", wrong))
                .hasMessageContaining("[node] zone is not set, and the variable RINGPULL_ZONE must be at most 63");
    }

    @Test
    void theEnvironmentNamesTheAddressAndASeedIfTheFileDoesNot() throws ConfigException {
        Map<String, String> pod = Map.of("RINGPULL_ADDRESS", "10.0.0.7", "RINGPULL_SEED", "lb://[10.96.0.7]:7746");
        Config unset = ConfigFile.parse("f", "", pod);
        Config set = ConfigFile.parse("f", "[peer]\naddress = \"eth1\"\n[ring]\nseeds = []", pod);

        assertThat(unset.peer().address()).contains("10.0.0.7");
        assertThat(unset.ring().seeds()).containsExactly("lb://[10.96.0.7]:7746");
        assertThat(set.peer().address()).contains("eth1");
        assertThat(set.ring().seeds()).isEmpty();
        assertThatThrownBy(() -> read("", Map.of("RINGPULL_SEED", "lb://[$(HOST)]:7746")))
                .hasMessageContaining("RINGPULL_SEED");
    }
}
