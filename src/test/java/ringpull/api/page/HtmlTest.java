package ringpull.api.page;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class HtmlTest {
    @Test
    void commitsAndDigestsInNamesAreShortened() {
        assertThat(Html.withShortHashes("hub/org/model/resolve/" + "0123456789".repeat(4) + "/w.bin"))
                .isEqualTo("hub/org/model/resolve/012345678901/w.bin");
        assertThat(Html.withShortHashes("team/app@sha256:" + "ab".repeat(32)))
                .isEqualTo("team/app@sha256:abababababab");
        assertThat(Html.withShortHashes("team/app:20260101120000")).isEqualTo("team/app:20260101120000");
    }
}
