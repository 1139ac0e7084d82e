package ringpull.core.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class RegistryReaderTest {
    @ParameterizedTest
    @CsvSource({
        "*.corp.example, a.corp.example, true",
        "*.corp.example, a.b.corp.example, false",
        "*.corp.example, corp.example, false",
        "*.corp.example, a.corp.example:5000, false",
        "*.corp.example, a.corp.example.org, false",
        "*-docker.pkg.dev, us-docker.pkg.dev, true",
        "*.dkr.ecr.*.amazonaws.com, 1.dkr.ecr.eu-west-1.amazonaws.com, true",
        "Quay.io, quay.io, true"
    })
    void aWildcardMatchesWithinOneLabel(String pattern, String registry, boolean matches) {
        assertThat(TestConfig.of("mirror.exclude = ['" + pattern + "']")
                        .mirror()
                        .excludes(registry))
                .isEqualTo(matches);
    }

    @ParameterizedTest
    @ValueSource(strings = {"*", "*.com", "registry.*", "10.0.0.*", "*corp.example", "*.0.0.1", "a*b*.corp.example"})
    void aPatternThatAnyoneCouldMatchIsRefused(String name) {
        assertThatThrownBy(() -> ConfigFile.parse("file", "[[registry]]\nname = '" + name + "'"))
                .isInstanceOf(ConfigException.class)
                .hasMessageContaining("must be a name with at most one *");
    }

    @Test
    void aWildcardHasNoEndpoints() {
        assertThatThrownBy(() -> ConfigFile.parse(
                        "file", "[[registry]]\nname = '*.corp.example'\nendpoints = ['https://a.example']"))
                .hasMessageContaining("without *");
    }

    @Test
    void theExactNameWinsAndThenTheFirstPattern() {
        List<Config.Registry> tables = List.of(
                TestConfig.registry("a*.corp.example"),
                TestConfig.registry("*.corp.example"),
                TestConfig.registry("ab.corp.example"));

        assertThat(RegistryPattern.table(tables, "ab.corp.example")).contains(tables.get(2));
        assertThat(RegistryPattern.table(tables, "ac.corp.example")).contains(tables.get(0));
        assertThat(RegistryPattern.table(tables, "corp.example")).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"127.0.0.1, auto, true", "0.0.0.0, auto, false", "0.0.0.0, allow, true", "::1, deny, false"})
    void privateAddressesAreForClientsOnThisHost(String address, String setting, boolean allowed) {
        Config config =
                TestConfig.of("mirror.address = '" + address + "'", "mirror.private_addresses = '" + setting + "'");

        assertThat(PrivateAddresses.areAllowed(config.mirror())).isEqualTo(allowed);
    }
}
