package ringpull.volume.pull;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.core.files.PathFilter;

class OldWeightsTest {
    @ParameterizedTest
    @CsvSource({
        "model.safetensors, model.safetensors.index.json shard, *, fails",
        "text/model.fp16.safetensors, text/model.safetensors.index.fp16.json shard, *, fails",
        "pytorch_model.bin, pytorch_model.bin.index.json shard, *, fails",
        "model.safetensors, pytorch_model.bin.index.json shard, *, fails",
        "model.safetensors, model.safetensors.index.json shard, *.json, warns",
        "model.safetensors, model.safetensors.index.json model.safetensors, *, passes",
        "model.safetensors, text/model.safetensors.index.json shard, *, passes",
        "model.safetensors, model.safetensors.index.fp16.json shard, *, passes",
        "model.safetensors, model.safetensors.index.json, *, passes",
        "pytorch_model.bin, pytorch_model.bin.index.json model.safetensors.index.json, *, passes"
    })
    void onlyAFileThatWouldHideTheShardsCounts(
            String existing, String source, String include, String expected, @TempDir Path folder) throws IOException {
        Files.createDirectory(folder.resolve("text"));
        Files.createFile(folder.resolve(existing));
        List<String> outcome = new ArrayList<>(List.of("passes"));

        try {
            new OldWeights(folder, new PathFilter(List.of(include), List.of()), _ -> outcome.add("warns"))
                    .check(List.of(source.split(" ", -1)));
        } catch (IOException e) {
            assertThat(e).hasMessageContaining(existing + " instead of");
            outcome.add("fails");
        }

        assertThat(outcome.getLast()).isEqualTo(expected);
    }
}
