package ringpull.core.files;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PathFilterTest {
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        *.json        | a/b/config.json | true
        *.json        | a.jsonl         | false
        config.json   | a/config.json   | false
        original/     | original/a/b    | true
        original/     | original        | false
        *Q4_K_?.gguf  | m-Q4_K_M.gguf   | true
        *q4*          | m-Q4_K_M.gguf   | false
        m-[0-3x].bin  | m-2.bin         | true
        m-[!0-3].bin  | m-2.bin         | false
        m-[!0-3].bin  | m-4.bin         | true
        []-]          | -               | true
        a[b           | a[b             | true
        a.b**         | a.b             | true
        a.b           | axb             | false
        """)
    void aPatternMatchesTheWholePath(String pattern, String path, boolean matches) {
        assertThat(new PathFilter(List.of(pattern), List.of()).selects(path)).isEqualTo(matches);
        assertThat(new PathFilter(List.of("*"), List.of(pattern)).selects(path)).isEqualTo(!matches);
    }

    @Test
    @Timeout(value = 30, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void manyStarsTakeNoTime() {
        assertThat(new PathFilter(List.of("*a".repeat(100) + "b"), List.of()).selects("a".repeat(1_000)))
                .isFalse();
    }
}
