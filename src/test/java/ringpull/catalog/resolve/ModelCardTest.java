package ringpull.catalog.resolve;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class ModelCardTest {
    private static String metadata(String readme) {
        return new String(ModelCard.metadata(readme.getBytes(UTF_8)), UTF_8).replace('"', '\'');
    }

    @Test
    void listsQuotesAndWindowsLineEndsAreRead() {
        String card = """
            \uFEFF---
            base_model:
            - a/one # a comment
            - "b/two"
            tags: [lora, 7]
            model-index:
            - pipeline_tag: nested
            pipeline_tag: 'text-generation'
            ---
            library_name: in-the-text
            ---
            """;

        assertThat(metadata(card.replace("\n", "\r\n")))
                .isEqualTo("{'pipeline_tag':'text-generation',"
                        + "'tags':['text-generation','lora','base_model:a/one','base_model:b/two']}");
    }

    static Stream<String> withoutValidHead() {
        return Stream.of(
                "",
                "Text\n---\npipeline_tag: a\n---\n",
                "---\npipeline_tag: a\n",
                "---\n---\n",
                "---\n- a list\n---\n",
                "---\npipeline_tag: [\n---\n",
                "---\npipeline_tag: !!java.io.File a\n---\n",
                "---\npipeline_tag: !!int a\n---\n",
                "---\npipeline_tag: {a: b}\nbase_model: null\n---\n",
                "---\npipeline_tag: ${HOME}x: y\n---\n",
                "---\n? &a [*a]\n: b\n---\n",
                "---\ntags: " + "[".repeat(20_000) + "]".repeat(20_000) + "\n---\n");
    }

    @ParameterizedTest(name = "{index}")
    @MethodSource
    void withoutValidHead(String readme) {
        assertThat(metadata(readme)).isEqualTo("{'tags':[]}");
    }
}
