package ringpull.host.helper;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What the kernel is asked for, written to a plain file that answers nothing. */
class ControllersTest {
    @TempDir
    Path directory;

    @Test
    void aConnectionForEachCpuIsNotAskedFor() throws IOException {
        Path fabrics = Files.createFile(directory.resolve("nvme-fabrics"));
        HelperRequest.Connect request = new HelperRequest.Connect(
                new NvmeofEndpoint(NvmeofEndpoint.Fabric.TCP, InetAddress.ofLiteral("127.0.0.1"), 4420),
                new HelperRequest.Session("0123456789abcdef0123456789abcdef"),
                HelperRequest.Key.of(new byte[32]));
        assertThatThrownBy(() -> new Controllers(fabrics, directory, directory).connect(request))
                .isInstanceOf(IOException.class);
        assertThat(Files.readString(fabrics).split(","))
                .contains("transport=tcp", "traddr=127.0.0.1", "nr_io_queues=4", "queue_size=32");
    }
}
