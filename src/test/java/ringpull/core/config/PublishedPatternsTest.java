package ringpull.core.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PublishedPatternsTest {
    @Test
    void everyCaseIsKeptFromTheHubButOnlyAMatchingOneIsOpened() {
        PublishedPatterns listed = new PublishedPatterns(List.of("acme/*", "Team/Model"));

        assertThat(List.of("acme/x", "ACME/X", "team/model")).allMatch(listed::covers);
        assertThat(List.of("acme", "acme2/x", "x/acme", "Team/Model2")).noneMatch(listed::covers);
        assertThat(listed.names("acme/X")).containsExactly("acme/X", "acme/x");
        assertThat(listed.names("ACME/X")).containsExactly("acme/x");
        assertThat(listed.names("team/model")).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "ring://acme/*", "hf://acme/*", "acme/", "acme/a/b"})
    void aPatternThatNoModelCanMatchIsRefused(String pattern) {
        assertThatThrownBy(() -> TestConfig.of("hub.published = ['" + pattern + "']"))
                .hasMessageContaining("published");
    }
}
