package ringpull.origin.oci;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ChallengeTest {
    @Test
    void readsABearerChallenge() {
        assertThat(Challenge.parse(
                        "Bearer realm=\"https://auth.test/token\",service=\"reg.test\",scope=\"a:b:pull,push\""))
                .containsExactly(new Challenge(
                        "bearer",
                        Map.of("realm", "https://auth.test/token", "service", "reg.test", "scope", "a:b:pull,push")));
    }

    @Test
    void readsSeveralChallengesInOneHeader() {
        assertThat(Challenge.parse("Negotiate, BASIC realm = \"a \\\"b\\\"\" , charset=UTF-8, Bearer Realm=\"r\""))
                .containsExactly(
                        new Challenge("negotiate", Map.of()),
                        new Challenge("basic", Map.of("realm", "a \"b\"", "charset", "UTF-8")),
                        new Challenge("bearer", Map.of("realm", "r")));
    }

    @Test
    void readsParametersWithoutCommasAndLongValues() {
        assertThat(Challenge.parse("Bearer realm=\"r\" service=s,,scope=\"" + "a\\\"".repeat(50_000) + "\""))
                .containsExactly(
                        new Challenge("bearer", Map.of("realm", "r", "service", "s", "scope", "a\"".repeat(50_000))));
    }

    @ParameterizedTest
    @ValueSource(strings = {"", ",,, ,", "=", "Bearer =", "Bearer realm=\"", "Bearer realm=\"\\", "\"", "Basic a=b=c"})
    void survivesNonsense(String header) {
        assertThat(Challenge.parse(header).size()).isLessThan(8);
    }

    @Test
    void readsNoMoreChallengesThanAnybodySends() {
        assertThat(Challenge.parse("a, ".repeat(5000))).hasSize(8);
    }
}
