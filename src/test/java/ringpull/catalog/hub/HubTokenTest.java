package ringpull.catalog.hub;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HubTokenTest {
    @TempDir
    Path home;

    @Test
    void theTokenIsFoundWhereTheHubsClientFindsIt() throws IOException {
        Map<String, String> environment = new HashMap<>(Map.of("HOME", home.toString(), "HF_TOKEN", ""));
        assertThat(HubToken.ofUser(environment)).isEmpty();
        for (String file : List.of(".cache/huggingface/token", "xdg/huggingface/token", "hf/token", "own")) {
            Files.createDirectories(home.resolve(file).resolveSibling(""));
            Files.writeString(home.resolve(file), file + "\r\n");
        }
        assertThat(HubToken.ofUser(environment)).contains(".cache/huggingface/token");

        // Each overrides those before it.
        for (List<String> setting : List.of(
                List.of("XDG_CACHE_HOME", home + "/xdg", "xdg/huggingface/token"),
                List.of("HF_HOME", "~/hf", "hf/token"),
                List.of("HF_TOKEN_PATH", home + "/own", "own"),
                List.of("HUGGING_FACE_HUB_TOKEN", "old", "old"),
                List.of("HF_TOKEN", " new\n", "new"))) {
            environment.put(setting.get(0), setting.get(1));
            assertThat(HubToken.ofUser(environment)).contains(setting.get(2));
        }
        environment.put("HF_HUB_DISABLE_IMPLICIT_TOKEN", "true");
        assertThat(HubToken.ofUser(environment)).isEmpty();
    }

    @Test
    void anInvalidTokenIsNotQuoted() throws IOException {
        Path file = Files.writeString(home.resolve("token"), "hf_secret\nX-Other: 1");

        assertThatThrownBy(() -> HubToken.read(file))
                .hasMessageContaining(file.toString())
                .hasMessageNotContaining("hf_secret");
        assertThatThrownBy(() -> HubToken.authorization("hf_secret\r\n")).hasMessageNotContaining("hf_secret");
    }
}
