package ringpull.volume.list;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.core.delta.Checkpoints;

class ShardCheckTest {
    private static final byte[] WHOLE = Checkpoints.safetensors("", Map.of("w", new byte[8]));

    @TempDir
    Path temp;

    /** An index lists {@code model-1.bin} and {@code model-2.bin}. {@code A>B} is a link, and {@code A!} is empty. */
    @ParameterizedTest
    @CsvSource({
        "model.bin.index.json model-1.bin model-2.bin,                        ''",
        "model.bin.index.json model-1.bin blob model-2.bin>blob,              ''",
        "model.bin.index.json model-1.bin model.safetensors,                  fault",
        "model.bin.index.json model.safetensors,                              warning",
        "model.bin.index.json model.safetensors!,                             fault warning",
        "model.bin.index.json optimizer.pt rng_state.pth other/model.gguf,    fault",
        "model.bin.index.json!,                                               fault",
        "m-00001-of-00002.safetensors,                                        fault",
        "m-00001-of-00002.safetensors m-00002-of-00002.safetensors,           ''",
        "m-00001-of-00002.safetensors model.safetensors,                      warning",
        "m-00001-of-00002.safetensors model.bin.index.json,                   fault fault",
        "blob! model.safetensors>blob,                                        fault",
        "repo/.no_exist/c/model.safetensors! repo/.no_exist/c/a.bin.index.json!, ''"
    })
    void onlyWhatFailsALoaderIsAFault(String entries, String expected) throws IOException {
        for (String entry : entries.split(" ", -1)) {
            String[] link = entry.split(">", 2);
            Path path = temp.resolve(link[0].replace("!", ""));
            Files.createDirectories(path.resolveSibling(""));
            if (link.length == 2) {
                Files.createSymbolicLink(path, Path.of(link[1]));
            } else if (entry.endsWith(".json")) {
                Files.writeString(path, "{\"weight_map\": {\"a\": \"model-1.bin\", \"b\": \"./model-2.bin\"}}");
            } else {
                Files.write(path, entry.endsWith("!") ? new byte[0] : WHOLE);
            }
        }

        assertThat(String.join(
                        " ",
                        ShardCheck.of(FolderFiles.of(temp, TreeRules.DEFAULT)).stream()
                                .map(finding -> finding.isFault() ? "fault" : "warning")
                                .toList()))
                .isEqualTo(expected);
    }
}
