package ringpull.transport.nvmeof;

import java.net.InetAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.CountDownLatch;
import ringpull.host.helper.HelperClient;
import ringpull.host.helper.HelperRequest;
import ringpull.host.helper.NvmeofEndpoint;

/** A program that connects, opens, and waits for its end. Arguments: the helper's socket, session, key and namespace. */
public final class KilledReader {
    private static final Duration WAIT = Duration.ofSeconds(60);

    private KilledReader() {}

    public static void main(String[] arguments) throws Exception {
        HelperClient helper = HelperClient.connect(Path.of(arguments[0]));
        NvmeofEndpoint endpoint =
                new NvmeofEndpoint(NvmeofEndpoint.Fabric.TCP, InetAddress.ofLiteral("127.0.0.1"), 4420);
        helper.ask(
                new HelperRequest.Connect(
                        endpoint, new HelperRequest.Session(arguments[1]), new HelperRequest.Key(arguments[2])),
                WAIT);
        var _ = helper.ask(new HelperRequest.Open(UUID.fromString(arguments[3])), WAIT);
        System.out.println("open");
        new CountDownLatch(1).await();
    }
}
