package ringpull.host.helper;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.net.InetAddress;
import java.util.UUID;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.Digest;

class HelperRequestTest {
    private static final HelperRequest.Session SESSION = new HelperRequest.Session("0123456789abcdef0123456789abcdef");
    private static final HelperRequest.Key KEY = HelperRequest.Key.of(new byte[32]);
    private static final UUID NAME = UUID.fromString("00000000-0000-4000-8000-000000000001");

    static Stream<HelperRequest> all() {
        NvmeofEndpoint four = new NvmeofEndpoint(NvmeofEndpoint.Fabric.TCP, InetAddress.ofLiteral("10.0.0.1"), 4420);
        NvmeofEndpoint six = new NvmeofEndpoint(NvmeofEndpoint.Fabric.RDMA, InetAddress.ofLiteral("fd00::1"), 1);
        return Stream.of(
                new HelperRequest.Probe(),
                new HelperRequest.Listen(four),
                new HelperRequest.Listen(six),
                new HelperRequest.Export(SESSION, KEY, NAME),
                new HelperRequest.Withdraw(SESSION, NAME),
                new HelperRequest.Dismiss(SESSION),
                new HelperRequest.Connect(six, SESSION, KEY),
                new HelperRequest.Open(NAME),
                new HelperRequest.Abort(Digest.parse("sha256:" + "0a".repeat(32))),
                new HelperRequest.Contents("k8s.io"),
                new HelperRequest.Blobs(),
                new HelperRequest.Contents("a-b_c"));
    }

    @ParameterizedTest
    @MethodSource("all")
    void everyRequestIsReadAsItIsWritten(HelperRequest request) {
        assertThat(HelperRequest.parse(request.line())).isEqualTo(request);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "probe ",
                "PROBE",
                "listen tcp 10.0.0.1",
                "listen tcp host 4420",
                "listen tcp 10.0.0.1 0",
                "listen tcp 10.0.0.1 65536",
                "listen tcp 0.0.0.0 4420",
                "listen tcp 224.0.0.1 4420",
                "listen tcp 10.0.0.1,hostnqn=x 4420",
                "listen tcp fe80::1%eth0 4420",
                "listen loop 10.0.0.1 4420",
                "listen tcp 10.0.0.1 4420\n",
                "open ../../etc/passwd",
                "open 00000000-0000-4000-8000-00000000000A",
                "abort 0a",
                "blobs ../../../etc/shadow",
                "contents ../k8s.io",
                "contents",
                "abort " + "0A0A0A0A0A0A0A0A0A0A0A0A0A0A0A0A0A0A0A0A0A0A0A0A0A0A0A0A0A0A0A0A",
                "dismiss 0123456789abcdef0123456789abcde",
                "dismiss 0123456789abcdef0123456789abcde/",
                "withdraw 0123456789abcdef0123456789abcdef ..",
                "connect tcp 10.0.0.1 4420 0123456789abcdef0123456789abcdef ",
                "export 0123456789abcdef0123456789abcdef 00 00000000-0000-4000-8000-000000000001"
            })
    void nothingElseIsOne(String line) {
        assertThatThrownBy(() -> HelperRequest.parse(line)).isInstanceOf(IllegalArgumentException.class);
    }

    @Test
    void keysAreNotPrinted() {
        assertThat(new HelperRequest.Export(SESSION, KEY, NAME).toString()).doesNotContain(KEY.hex());
    }

    /** The vector: 32 zero bytes, whose CRC-32 is 190a55ad. */
    @Test
    void aKeyIsWrittenAsTheKernelReadsIt() {
        assertThat(KernelNames.secret(KEY)).isEqualTo("DHHC-1:00:AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAACtVQoZ:");
    }
}
