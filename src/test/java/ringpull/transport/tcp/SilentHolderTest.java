package ringpull.transport.tcp;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.OutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.core.limits.RunningTime;
import ringpull.core.limits.Timeouts;

/** The silence of a holder, and delays of the reader that look like it. */
class SilentHolderTest {
    private static final InetSocketAddress HOLDER = new InetSocketAddress(InetAddress.getLoopbackAddress(), 7747);

    private final AtomicLong nanos = new AtomicLong();
    private final SilentHolders silent = new SilentHolders(nanos::get, Timeouts.STANDARD);

    private void advanceSeconds(int seconds) {
        nanos.addAndGet(Duration.ofSeconds(seconds).toNanos());
    }

    @Test
    void aHolderThatServesOtherReadsIsNotSilent() {
        silent.begin(HOLDER);
        advanceSeconds(1);
        SilentHolders.Reads other = silent.begin(HOLDER);
        other.received();
        silent.end(other);
        advanceSeconds(1);
        assertThat(silent.contains(HOLDER)).isFalse();

        advanceSeconds(1);
        assertThat(silent.contains(HOLDER)).isTrue();
    }

    @Test
    void silenceOutlastsTheReadUntilTheHolderAnswersOrSomeTimeHasPassed() {
        SilentHolders.Reads first = silent.begin(HOLDER);
        advanceSeconds(2);
        silent.end(first);
        advanceSeconds(1);
        SilentHolders.Reads second = silent.begin(HOLDER);
        assertThat(silent.contains(HOLDER)).isTrue();
        second.received();
        assertThat(silent.contains(HOLDER)).isFalse();

        advanceSeconds(2);
        silent.end(second);
        advanceSeconds(5);
        assertThat(silent.contains(HOLDER)).isFalse();
    }

    private static void answer(OutputStream out, int from, String body) throws IOException {
        String head = "HTTP/1.1 206 Partial Content\r\nContent-Length: %d\r\nContent-Range: bytes %d-9/10\r\n\r\n"
                .formatted(10 - from, from);
        out.write((head + body).getBytes(StandardCharsets.US_ASCII));
    }

    @Test
    void aReadThatBreaksWhileThisNodeIsStoppedIsResumed() throws Exception {
        StringBuilder received = new StringBuilder();
        try (TcpTransport transport = new TcpTransport(
                        Optional.empty(),
                        Config.Io.AUTO,
                        System::nanoTime,
                        Timeouts.STRETCHED.with(new RunningTime(() -> System.nanoTime() + nanos.get(), _ -> {})));
                ScriptedHolder holder = new ScriptedHolder((request, out) -> {
                    if (request == 1) {
                        advanceSeconds(60);
                        answer(out, 0, "0123");
                    } else {
                        answer(out, 4, "456789");
                    }
                    return false;
                })) {
            transport.read(
                    holder.address(),
                    Digest.of(new byte[1]),
                    new ByteRange(0, 10),
                    (_, bytes) -> received.append(StandardCharsets.US_ASCII.decode(bytes)));
        }
        assertThat(received).hasToString("0123456789");
    }
}
