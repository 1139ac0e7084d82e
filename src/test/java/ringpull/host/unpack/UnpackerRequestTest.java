package ringpull.host.unpack;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.Digest;
import ringpull.host.os.Descriptor;

/** A daemon of the previous release sends these words, so they must not change. */
class UnpackerRequestTest {
    private static final Digest A = Digest.of(new byte[] {1});
    private static final Digest B = Digest.of(new byte[] {2});

    private static UnpackerRequest parse(String line, Descriptor... file) {
        return UnpackerRequest.parse(
                line.replace("@a", A.hex()).replace("@b", B.hex()),
                Stream.of(file).findAny());
    }

    @Test
    void readsTheReleasedRequests() throws IOException {
        String words = "probe ample claim start state sync device reserved namespace written missing unused free";
        assertThat(Stream.of(words.split(" ", -1)).map(word -> parse(word)))
                .containsExactly(UnpackerRequest.Word.values());
        assertThat(parse("diff @a")).isEqualTo(new UnpackerRequest.Diff(A));
        assertThat(parse("renewer @a")).isEqualTo(new UnpackerRequest.Renewer(A));
        assertThat(parse("since 7")).isEqualTo(new UnpackerRequest.Since(Instant.ofEpochMilli(7)));
        assertThat(parse("pull @a")).isEqualTo(new UnpackerRequest.Pull(A));
        assertThat(parse("import k8s.io @a")).isEqualTo(new UnpackerRequest.Import("k8s.io", A));
        assertThat(parse("keep n @a 60")).isEqualTo(new UnpackerRequest.Keep("n", A, Duration.ofMinutes(1)));
        assertThat(parse("release n @a")).isEqualTo(new UnpackerRequest.Release("n", A));
        assertThat(parse("reserve 5000000000")).isEqualTo(new UnpackerRequest.Reserve(5_000_000_000L));
        assertThat(parse("evict 5000000000")).isEqualTo(new UnpackerRequest.Evict(5_000_000_000L));
        assertThat(parse("extraction 2")).isEqualTo(new UnpackerRequest.Extraction(2));
        assertThat(parse("skipped 2 @a")).isEqualTo(new UnpackerRequest.Skipped(2, A));
        assertThat(parse("missing 2")).isEqualTo(new UnpackerRequest.ListedMissing(2));
        assertThat(parse("exists n @a")).isEqualTo(new UnpackerRequest.Exists("n", A));
        assertThat(parse("leases n")).isEqualTo(new UnpackerRequest.ListLeases("n"));
        assertThat(parse("lease 2")).isEqualTo(new UnpackerRequest.ListedLease(2));
        try (Descriptor file = Descriptor.inMemory("layer")) {
            assertThat(parse("layer 2", file)).isEqualTo(new UnpackerRequest.Layer(2, file));
            assertThat(parse("content n @a @b", file)).isEqualTo(new UnpackerRequest.Content("n", A, B, file));
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"", "PROBE", "probe ", "probe 0", "diff 0a", "leases ..", "layer 2", "keep n @a 5000000000"})
    void refusesAMalformedRequest(String line) {
        assertThatIllegalArgumentException().isThrownBy(() -> parse(line));
    }

    @ParameterizedTest
    @ValueSource(strings = {"probe", "diff @a"})
    void refusesAFileThatTheRequestDoesNotTake(String line) throws IOException {
        try (Descriptor file = Descriptor.inMemory("layer")) {
            assertThatIllegalArgumentException().isThrownBy(() -> parse(line, file));
        }
    }
}
