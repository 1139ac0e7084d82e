package ringpull.core.manifest;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ListedLinksTest {
    private static ListedLinks follow(Map<String, String> links) {
        return new ListedLinks(
                Set.of("lib/a", "lib/deep/b", "lib/hidden", "lib-other/c"),
                List.of("empty"),
                links,
                path -> path.endsWith("hidden"));
    }

    @Test
    void linksToFilesFoldersAndOtherLinksBecomePathsOfFiles() {
        ListedLinks links = follow(Map.of(
                "lib64", "lib/", "bin/a", "../lib64/./a", "lib/deep/up", "../a", "none", "empty", "x/hidden", "/etc"));

        assertThat(links.problem()).isEmpty();
        assertThat(links.reached())
                .isEqualTo(Map.of(
                        "lib64/a", "lib/a",
                        "lib64/deep/b", "lib/deep/b",
                        "lib64/deep/up", "lib/a",
                        "lib/deep/up", "lib/a",
                        "bin/a", "lib/a"));
    }

    @ParameterizedTest
    @ValueSource(strings = {"/lib/a", "../lib/a", "missing", "li", "lib/a/..", "link", ".", ""})
    void aLinkWithoutAnEndInTheListIsAProblem(String target) {
        ListedLinks links = follow(Map.of("link", target));

        assertThat(links.problem()).get().asString().contains("its link link ");
        assertThat(links.reached()).isEmpty();
    }

    @Test
    void foldersThatLinkToEachOtherOrMultiplyEnd() {
        assertThat(follow(Map.of("lib/to", "../lib-other", "lib-other/back", "../lib"))
                        .problem())
                .isPresent();

        Map<String, String> links = new HashMap<>(Map.of("30/end", "../lib"));
        for (int level = 0; level < 30; level++) {
            links.put(level + "/a", "../" + (level + 1));
            links.put(level + "/b", "../" + (level + 1));
        }
        assertThat(follow(links).problem()).contains("its links lead to too many files");
    }
}
