package ringpull.api.diagnose;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.v1.SpeedReply;

class SpeedLimitTest {
    @ParameterizedTest
    @CsvSource({
        "tcp=90 link=100 hashing=500 disk=300, false, link, [peer] address",
        "tcp=40 link=100 tls=900 hashing=500 disk=300, false, tcp, plain",
        "tcp=1 link=100 tls=900 hashing=500 disk=300, false, tcp, the network between the nodes",
        "tcp=40 link=0 hashing=500 disk=0, true, upload_limit, [limits] upload",
        "tcp=40 rdma=800 link=100 hashing=500 disk=300, false, disk, [node] state",
        "tcp=250 rdma=100 hashing=500 disk=300, false, rdma, remove [peer] rdma",
        "tcp=90 hashing=500 download_limit=10, false, download_limit, [limits] download on n1",
        "tcp=0 hashing=500 disk=300, false, '', no transport works"
    })
    void namesTheSlowestStageAfterTheTransportInUse(String rates, boolean isLimited, String limit, String advice) {
        List<SpeedReply.Stage> stages = Stream.of(rates.split(" ", -1))
                .map(rate -> rate.split("=", -1))
                .map(rate -> SpeedReply.Stage.newBuilder()
                        .setName(rate[0])
                        .setBytesPerSecond(Long.parseLong(rate[1]))
                        .build())
                .toList();

        SpeedReply reply = SpeedLimit.of("n1", "n2", stages, isLimited);

        assertThat(reply.getLimit()).isEqualTo(limit);
        assertThat(reply.getAdvice()).contains(advice);
    }
}
