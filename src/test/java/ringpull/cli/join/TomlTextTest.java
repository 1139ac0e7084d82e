package ringpull.cli.join;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class TomlTextTest {
    private static final Path STANDARD = Path.of(System.getProperty("ringpull.root", "."), "systemd", "ringpull.toml");

    @Test
    void aKeyFollowsItsCommentedDefaultAndAllElseStays() throws IOException {
        String standard = Files.readString(STANDARD);

        TomlText set = set(standard, "[\"node-1\"]").orElseThrow();

        assertThat(set.text())
                .isEqualTo(standard.replace("\n#seeds = []\n", "\n#seeds = []\nseeds = [\"node-1\"]\n"))
                .isNotEqualTo(standard);
        assertThat(set.without("ring", "seeds")).contains(new TomlText(standard));
    }

    @Test
    void aKeyWithoutItsDefaultFollowsTheHeader() {
        assertThat(set("[node]\nname = 'a'\n[ring] # ours\n# Its name.\ncluster = 'x'\n[log]", "['a']"))
                .contains(new TomlText(
                        "[node]\nname = 'a'\n[ring] # ours\nseeds = ['a']\n# Its name.\ncluster = 'x'\n[log]\n"));
    }

    @Test
    void aMissingTableComesLast() {
        assertThat(set("", "['a']")).contains(new TomlText("[ring]\nseeds = ['a']\n"));
        assertThat(set("[node]\nname = 'a'", "['a']"))
                .contains(new TomlText("[node]\nname = 'a'\n\n[ring]\nseeds = ['a']\n"));
    }

    @Test
    void aValueIsReplacedAndItsCommentStays() {
        assertThat(set("[ring]\nseeds = [\"a#]\"]  # [ours]\nweight = 2\n", "['b']"))
                .contains(new TomlText("[ring]\nseeds = ['b']  # [ours]\nweight = 2\n"));
        assertThat(set("[ring]\n  seeds=[ # two\n  'a', # one\n  'b',\n] # end\nweight = 2\n", "['c']"))
                .contains(new TomlText("[ring]\n  seeds=['c'] # end\nweight = 2\n"));
    }

    @Test
    void linesKeepTheirEnds() {
        assertThat(set("\uFEFF[ring]\r\n#seeds = []\r\nweight = 2\r\n", "['a']"))
                .contains(new TomlText("\uFEFF[ring]\r\n#seeds = []\r\nseeds = ['a']\r\nweight = 2\r\n"));
        assertThat(set("[ring]\r\nseeds = ['b']\r\n", "['a']")).contains(new TomlText("[ring]\r\nseeds = ['a']\r\n"));
    }

    @Test
    void aHeaderWithinATextIsNone() {
        assertThat(set("[node]\nname = '''\n[ring]\n'''\n", "['a']")).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "ring.seeds = []\n",
                "ring.weight = 1\n",
                "ring = {seeds = []}\n",
                "ring = {weight = 1}\n[log]\n",
                "[ring]\nseeds = [\n",
                "[ring]\rweight = 1\r",
                "[\0r\0i\0n\0g\0]\0"
            })
    void whatOnlyAPersonShouldChangeIsLeft(String text) {
        assertThat(set(text, "['a']")).isEmpty();
    }

    @Test
    void removingAKeyThatIsNotThereChangesNothing() {
        TomlText text = new TomlText("ring = {weight = 1}\n");

        assertThat(text.without("ring", "seeds")).contains(text);
        assertThat(new TomlText("ring = {seeds = ['a']}\n").without("ring", "seeds"))
                .isEmpty();
    }

    @Test
    void valuesAreComparedByWhatTheyMean() {
        TomlText text = new TomlText("[ring]\nseeds = [ 'a\\b',\n 'c' ]\n");

        assertThat(text.value("ring", "seeds")).isEqualTo(TomlText.valueOf(TomlText.list(List.of("a\\b", "c"))));
        assertThat(text.value("ring", "seeds")).isNotEqualTo(TomlText.valueOf("['a']"));
        assertThat(text.value("ring", "cluster")).isEmpty();
    }

    private static Optional<TomlText> set(String text, String seeds) {
        return new TomlText(text).with("ring", "seeds", seeds);
    }
}
