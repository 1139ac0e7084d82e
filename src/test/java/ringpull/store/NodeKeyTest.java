package ringpull.store;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.core.blob.Digest;

class NodeKeyTest {
    @TempDir
    Path state;

    private Digest name() throws IOException {
        return NodeKey.names(state).name("registry.test", TestBlob.of(1, 10).digest());
    }

    @Test
    void aNodeKeepsItsOwnKey() throws IOException {
        Path file = state.resolve("private-names");
        Digest name = name();

        assertThat(name()).isEqualTo(name);
        assertThat(Files.getPosixFilePermissions(file)).hasSize(2);
        Files.writeString(file, "half a key");
        assertThat(name()).isNotEqualTo(name);
    }
}
