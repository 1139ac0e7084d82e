package ringpull.origin.hub;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;

class HubPathTest {
    private static final String COMMIT = "0123456789abcdef0123456789abcdef01234567";

    @Test
    void onlyAVeryLongPathIsNoSource() {
        HubPath longest = new HubPath("A".repeat(Source.Hub.CHARS_MAX));

        assertThat(longest.source().flatMap(HubPath::of)).contains(longest);
        assertThat(new HubPath(longest.text() + "a").source()).isEmpty();
    }

    @Test
    void otherSourcesAreNoPaths() {
        assertThat(HubPath.of(new Repository("docker.io", "library/debian"))).isEmpty();
        assertThat(HubPath.of(new Source.Hub("a/../b"))).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"", "a b", "a/../b", "..", "a\nb", "ä"})
    void someTextIsNone(String text) {
        assertThatThrownBy(() -> new HubPath(text)).isInstanceOf(IllegalArgumentException.class);
    }

    @Test
    void onlyACommitIsFixed() {
        assertThat(new HubPath("gpt2/resolve/" + COMMIT + "/config.json").isFixed())
                .isTrue();
        assertThat(new HubPath("api/datasets/a/b/tree/" + COMMIT + "?recursive=true").isFixed())
                .isTrue();
        assertThat(new HubPath("gpt2/resolve/main/" + COMMIT).isFixed()).isFalse();
        assertThat(new HubPath("api/models/gpt2").isFixed()).isFalse();
        assertThat(new HubPath("datasets/a/b/resolve/main/x/y.json").at(COMMIT).text())
                .isEqualTo("datasets/a/b/resolve/" + COMMIT + "/x/y.json");
    }

    @Test
    void whoIsAskingIsNobodyElsesAnswer() {
        assertThat(new HubPath("api/whoami-v2").isSharable()).isFalse();
        assertThat(new HubPath("api/models/gpt2").isSharable()).isTrue();
    }
}
