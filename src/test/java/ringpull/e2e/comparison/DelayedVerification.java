package ringpull.e2e.comparison;

import java.io.BufferedReader;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Tasks;
import ringpull.fetch.download.VerificationHook;

/** Delays the verification of some blobs in the daemons that have its {@link #jvmFlag}. */
final class DelayedVerification implements Closeable {
    private final ServerSocket listener = new ServerSocket(0, 100, InetAddress.getLoopbackAddress());
    private final Set<Digest> waiting = ConcurrentHashMap.newKeySet();
    private final CountDownLatch closed = new CountDownLatch(1);

    DelayedVerification(List<Digest> blobs) throws IOException {
        var _ = Tasks.start("verifications", () -> {
            while (true) { // until the listener is closed
                Socket daemon = listener.accept();
                var _ = Tasks.start("verification", () -> delay(daemon, blobs));
            }
        });
    }

    private Digest delay(Socket daemon, List<Digest> blobs) throws IOException, InterruptedException {
        try (daemon) {
            Digest blob = Digest.parse(
                    new BufferedReader(new InputStreamReader(daemon.getInputStream(), StandardCharsets.US_ASCII))
                            .readLine());
            if (blobs.contains(blob)) {
                waiting.add(blob);
                closed.await();
            }
            return blob;
        }
    }

    String jvmFlag() {
        return "-D" + VerificationHook.PROPERTY + "=" + listener.getLocalPort();
    }

    Set<Digest> waiting() {
        return waiting;
    }

    /** Lets all verifications finish. */
    @Override
    public void close() throws IOException {
        closed.countDown();
        listener.close();
    }
}
