package ringpull.origin.hub;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.Repository;

class HubPathTest {
    private static final String COMMIT = "0123456789abcdef0123456789abcdef01234567";

    @ParameterizedTest
    @ValueSource(
            strings = {
                "meta-llama/Llama-3.1-8B/resolve/main/original/consolidated.00.pth",
                "api/models/x/tree/main?recursive=true&expand=false",
                "_a/b__c--d/resolve/refs%2Fpr%2F1/.gitattributes",
                "api/models/xXx/XX-",
                "a//b/"
            })
    void membersNameItByARepository(String text) {
        Repository name = new HubPath(text).repository().orElseThrow();

        assertThat(HubPath.of(name)).contains(new HubPath(text));
        assertThat(HubPath.of(new Repository(name.registry(), name.path()))).contains(new HubPath(text));
    }

    @Test
    void whatIsTooLongForARepositoryHasNoName() {
        assertThat(new HubPath("org/model/resolve/main/" + "A".repeat(100)).repository())
                .isEmpty();
    }

    @Test
    void otherRepositoriesAreNoPaths() {
        assertThat(HubPath.of(new Repository("docker.io", "library/debian"))).isEmpty();
        assertThat(HubPath.of(new Repository(HubPath.REGISTRY, "ax"))).isEmpty();
        assertThat(HubPath.of(new Repository(HubPath.REGISTRY, "x0a"))).isEmpty();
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
