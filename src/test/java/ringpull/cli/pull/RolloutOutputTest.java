package ringpull.cli.pull;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.PrintWriter;
import java.io.StringWriter;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import ringpull.cli.common.MissedNodes;
import ringpull.v1.MissedNode;
import ringpull.v1.RolloutEvent;
import ringpull.v1.TaskOptions;

class RolloutOutputTest {
    private final StringWriter text = new StringWriter();
    private final PrintWriter out = new PrintWriter(text);
    private final AtomicLong nanos = new AtomicLong();

    @Test
    void progressHasNodesRateTimeLeftAndTheSlowestNodes() {
        RolloutView view = new RolloutView(out, false, nanos::get);
        nanos.set(TimeUnit.SECONDS.toNanos(5));

        view.show(RolloutEvent.newBuilder()
                .setSelected(500)
                .setDone(498)
                .setDownloadedBytes(50 << 20)
                .setMissingBytes(80 << 20)
                .addSlowest(RolloutEvent.Progress.newBuilder().setNode("n7").setPercent(12))
                .build());

        assertThat(text).hasToString("498 of 500 nodes done  10.0 MiB/s  8 s left  slowest: n7 12 %\n");
    }

    @Test
    void theResultOfAThousandNodesFitsOneScreenAndNamesEveryMissedNode() {
        RolloutEvent.Builder end = RolloutEvent.newBuilder().setSelected(1_000).setDone(900);
        for (int i = 0; i < 1_000; i++) {
            MissedNode.Builder node = MissedNode.newBuilder().setNode("node-%04d".formatted(i));
            switch (i % 20) {
                case 1 -> end.addMissed(node.setReason("unreachable").setDetail("it is dead"));
                case 7 -> end.addMissed(node.setReason("full").setDetail("it has " + i + " bytes"));
                default -> end.addNodes(node.getNode());
            }
        }

        new RolloutView(out, false, nanos::get).summarize(end.build(), TaskOptions.getDefaultInstance(), Duration.ZERO);
        MissedNodes.print(end.getMissedList(), out);

        assertThat(text.toString())
                .hasLineCount(4)
                .hasSizeLessThan(80 * 20)
                .contains(",0981] (50 nodes): unreachable: it is dead")
                .contains(",0987] (50 nodes): full: for example node-0007: it has 7 bytes");
    }
}
