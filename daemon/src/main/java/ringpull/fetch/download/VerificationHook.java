package ringpull.fetch.download;

import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import ringpull.core.blob.Digest;

/** Lets a test delay the end of a download in a daemon process, as if the blob had tens of gigabytes to verify. */
public final class VerificationHook {
    /** The system property with the test's port on the loopback address. */
    public static final String PROPERTY = "ringpull.verification.port";

    private static final int PORT = Integer.getInteger(PROPERTY, 0);

    private VerificationHook() {}

    /** Sends the digest as a line, and waits until the test closes the connection. Does nothing without the property. */
    static void await(Digest digest) {
        if (PORT == 0) {
            return;
        }
        try (Socket test = new Socket(InetAddress.getLoopbackAddress(), PORT)) {
            test.getOutputStream().write((digest + "\n").getBytes(StandardCharsets.US_ASCII));
            var _ = test.getInputStream().read();
        } catch (IOException e) {
            // The test delays nothing any more.
        }
    }
}
