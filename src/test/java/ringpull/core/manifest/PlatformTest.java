package ringpull.core.manifest;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.Comparator;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class PlatformTest {
    @ParameterizedTest
    @CsvSource({
        "linux/amd64, linux/amd64/v3 linux/amd64/v2 linux/386 linux/amd64, linux/amd64 linux/386",
        "linux/amd64, linux/amd64/v1, linux/amd64/v1",
        "linux/x86_64, linux/arm64 linux/amd64, linux/amd64",
        "linux/amd64/v3, linux/amd64 linux/amd64/v4 linux/amd64/v2 linux/amd64/v3, linux/amd64/v3 linux/amd64/v2"
                + " linux/amd64",
        "linux/arm, linux/arm/v5 linux/arm/v6 linux/arm/v7 linux/arm/v8, linux/arm/v7 linux/arm/v6 linux/arm/v5",
        "linux/arm/v7, linux/arm/v6 linux/arm, linux/arm linux/arm/v6",
        "linux/arm/6, linux/arm/v7 linux/arm/v6, linux/arm/v6",
        "linux/armhf, linux/armel linux/arm/v7, linux/arm/v7 linux/arm/v6",
        "linux/aarch64, linux/arm/v7 linux/arm/v8 linux/arm64/v8, linux/arm64/v8 linux/arm/v8 linux/arm/v7",
        "linux/arm64/v8, linux/arm64, linux/arm64",
        "linux/arm64, linux/arm64/v9 linux/arm64/v8.2, ''",
        "linux/arm64/v9, linux/arm64/v8.6 linux/arm64/v8.5 linux/arm64/v8 linux/arm64/v9, linux/arm64/v9"
                + " linux/arm64/v8.5 linux/arm64/v8",
        "linux/riscv64, linux/amd64 linux/riscv64, linux/riscv64",
        "linux/amd64, windows/amd64 unknown/unknown, ''",
    })
    void whatRunsHereIsTakenBestFirst(String wanted, String offered, String taken) {
        Platform host = Platform.parse(wanted);

        String order = Stream.of(offered.split(" "))
                .map(Platform::parse)
                .filter(platform -> host.rank(platform).isPresent())
                .sorted(Comparator.comparingInt(platform -> host.rank(platform).orElseThrow()))
                .map(Platform::toString)
                .collect(Collectors.joining(" "));

        assertThat(order).isEqualTo(taken);
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "linux", "linux/", "/amd64", "linux/arm/v7/x", "linux/am d64", "li\u001bnux/amd64"})
    void otherFormsAreRefusedWithTheFormThatIsExpected(String text) {
        assertThatThrownBy(() -> Platform.parse(text))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("os/arch[/variant]");
    }

    @Test
    void hostIsLinuxOnAKnownArchitecture() {
        assertThat(Platform.host().toString()).matches("linux/(amd64|arm64|riscv64)");
    }
}
