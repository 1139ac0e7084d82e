package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.e2e.NeedsRoot;

/** Executable files in a mount. */
@NeedsRoot
@BesideOthers
class MountedExecutablesTest extends MountFixture {
    @Test
    void anExecutableDoesNotChangeTheModeOfItsBlob() throws Exception {
        LocalNode node = ring.grow(1).getFirst();
        Path folder = Files.createDirectory(temp.resolve("added"));
        Path script = Files.writeString(folder.resolve("run"), "#!/bin/sh\n");
        Path stored = node.storedFile(Digest.of(Files.readAllBytes(script)));
        Files.copy(script, folder.resolve("text"));
        Files.setAttribute(script, "unix:mode", 0744);
        Files.setAttribute(Files.write(folder.resolve("model.safetensors"), WEIGHTS), "unix:mode", 0777);
        node.ringpull("add", folder.toString(), "--name", "tool");
        Path point = temp.resolve("mounted");

        Ran ran = Ran.mount(node.socket(), Map.of(), "ring://tool", point.toString());

        assertThat(ran.exitCode()).as(ran.toString()).isZero();
        // Running it would fail with ETXTBSY while a child of another test still has the descriptor that wrote it.
        assertThat(point.resolve("run")).isExecutable().hasSameBinaryContentAs(script);
        assertThat(inode(point.resolve("text"))).isEqualTo(inode(stored));
        assertThat(Files.isExecutable(stored)).isFalse();
        assertThat(inode(point.resolve("model.safetensors"))).isEqualTo(inode(node.storedFile(Digest.of(WEIGHTS))));
    }
}
