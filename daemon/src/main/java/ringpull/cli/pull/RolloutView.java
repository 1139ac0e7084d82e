package ringpull.cli.pull;

import java.io.PrintWriter;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;
import ringpull.cli.common.NameArgument;
import ringpull.cli.common.Text;
import ringpull.core.text.HostList;
import ringpull.v1.RolloutEvent;
import ringpull.v1.TaskOptions;

/** The progress of a rollout: two lines that are redrawn on a terminal, elsewhere a line at intervals. Used by one thread. */
final class RolloutView {
    private static final long LINE_EVERY_NANOS = TimeUnit.SECONDS.toNanos(5);

    /** A wrapped line could not be erased. */
    private static final int COLUMNS = 79;

    private static final int NAMES_CHARS_MAX = 400;

    private final PrintWriter out;
    private final boolean terminal;
    private final LongSupplier nanoTime;
    private final TransferRate rate;
    private long lineAtNanos;
    private int linesOnScreen;
    private boolean hasHeading;

    RolloutView(PrintWriter out, boolean terminal, LongSupplier nanoTime) {
        this.out = out;
        this.terminal = terminal;
        this.nanoTime = nanoTime;
        this.lineAtNanos = nanoTime.getAsLong();
        this.rate = new TransferRate(lineAtNanos, 0);
    }

    void show(RolloutEvent event) {
        long now = nanoTime.getAsLong();
        heading(event);
        rate.add(now, event.getDownloadedBytes());
        String speed =
                event.getDownloadedBytes() == 0 ? "" : rate.text(event.getDownloadedBytes() + event.getMissingBytes());
        String figures = (nodes(event) + " done  " + speed).strip();
        String slowest = event.getSlowestList().stream()
                .map(node -> node.getNode() + " " + (node.getIsUnpacking() ? "unpacking" : node.getPercent() + " %"))
                .collect(Collectors.joining(", ", "slowest: ", ""));
        List<String> lines = event.getSlowestCount() == 0 ? List.of(figures) : List.of(figures, slowest);
        if (terminal) {
            erase();
            lines.stream()
                    .map(Text::printable)
                    .forEach(line -> out.println(line.substring(0, Math.min(line.length(), COLUMNS))));
            linesOnScreen = lines.size();
        } else if (now - lineAtNanos >= LINE_EVERY_NANOS) {
            lineAtNanos = now;
            out.println(String.join("  ", lines));
        }
        out.flush();
    }

    private void heading(RolloutEvent event) {
        if (!hasHeading) {
            hasHeading = true;
            for (RolloutEvent.Content content : event.getContentsList()) {
                out.println(content.getName() + " (" + NameArgument.brief(content.getVersion()) + "): "
                        + Text.bytes(content.getSizeBytes()) + (content.getPrivate() ? ", private" : ""));
            }
        }
    }

    private static String nodes(RolloutEvent event) {
        return event.getDone() + " of " + event.getSelected() + (event.getSelected() == 1 ? " node" : " nodes");
    }

    void erase() {
        if (linesOnScreen > 0) {
            out.print("\u001b[" + linesOnScreen + "F\u001b[J");
            out.flush();
            linesOnScreen = 0;
        }
    }

    void summarize(RolloutEvent end, TaskOptions options, Duration time) {
        heading(end);
        if (end.getFailedCount() > 0) {
            out.println("left out " + end.getFailedCount() + " of " + (end.getFailedCount() + end.getContentsCount())
                    + " names");
            out.flush();
            if (end.getContentsCount() == 0) {
                return;
            }
        }
        if (options.getDryRun()) {
            out.println("already on " + nodes(end) + names(end.getNodesList()));
            if (end.getLackingCount() > 0) {
                out.println("would download " + Text.bytes(end.getMissingBytes()) + " in all, to "
                        + end.getLackingCount() + (end.getLackingCount() == 1 ? " node" : " nodes")
                        + names(end.getLackingList()));
            }
        } else {
            boolean hasImages = end.getContentsList().stream().anyMatch(RolloutEvent.Content::getContainerImage);
            if (hasImages && !end.getUnpacked() && end.getDone() > 0) {
                out.println(SnapshotsOption.REMAINS);
            }
            out.println(
                    (options.getPin() ? "pinned" : "complete") + (hasImages && end.getUnpacked() ? " and unpacked" : "")
                            + " on " + nodes(end) + names(end.getNodesList()));
            out.println("downloaded " + Text.bytes(end.getDownloadedBytes()) + " in all, in " + Text.age(time));
        }
        if (end.getLeftCount() > 0) {
            out.println("not selected, because they have left the ring" + names(end.getLeftList()));
        }
        out.flush();
    }

    private static String names(List<String> nodes) {
        return nodes.isEmpty() ? "" : ": " + HostList.compress(nodes, NAMES_CHARS_MAX);
    }
}
