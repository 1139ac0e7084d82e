package ringpull.api.page;

import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.stream.IntStream;
import ringpull.api.admin.Savings;
import ringpull.core.metrics.Traffic;
import ringpull.core.text.Quantities;
import ringpull.v1.Saved;
import ringpull.v1.SavingsReply;

/** The traffic that the origins were spared: totals, and a chart of this node's last week. */
final class SavedSection {
    private static final int HOURS = 7 * 24;
    private static final int HOURS_PER_BAR = 4;
    private static final int HEIGHT = 100;
    private static final int BAR_STEP = 10;

    private final Traffic traffic;
    private final Cached<SavingsReply> ring;

    SavedSection(Traffic traffic, Savings savings) {
        this.traffic = traffic;
        // The ring's total takes a call to other members, which visitors must not be able to multiply.
        ring = new Cached<>(Duration.ofSeconds(30), savings::ofRing);
    }

    Html render() throws IOException, InterruptedException {
        SavingsReply reply = ring.get();
        String ofRing = reply.getNodesCounted() < reply.getNodes()
                ? reply.getNodesCounted() + " of " + reply.getNodes() + " nodes"
                : "Ring";
        return Html.of(
                "<div class=\"figures\">%s%s%s%s</div>%s",
                figure("This node, last day", traffic.last(Duration.ofDays(1))),
                figure("This node, last week", traffic.last(Duration.ofDays(7))),
                figure(ofRing + ", last day", totals(reply.getRing().getDay())),
                figure(ofRing + ", last week", totals(reply.getRing().getWeek())),
                chart(traffic.byHour(HOURS)));
    }

    private static Traffic.Totals totals(Saved.Period period) {
        return new Traffic.Totals(period.getServedBytes(), period.getOriginBytes());
    }

    private static long savedBytes(Traffic.Totals totals) {
        return Math.max(0, totals.servedBytes() - totals.originBytes());
    }

    private static Html figure(String label, Traffic.Totals totals) {
        return Html.of(
                "<div><span>%s</span><strong>%s %%</strong><span>%s served</span><span>%s from origins</span></div>",
                label,
                (int) (100.0 * savedBytes(totals) / Math.max(1, totals.servedBytes())),
                Quantities.bytes(totals.servedBytes()),
                Quantities.bytes(totals.originBytes()));
    }

    private static String text(Traffic.Totals totals) {
        return Quantities.bytes(totals.servedBytes()) + " served, " + Quantities.bytes(totals.originBytes())
                + " from origins";
    }

    /** The labels are outside the drawing, so that they keep their size on a narrow screen. */
    private static Html chart(List<Traffic.Totals> hours) {
        List<Traffic.Totals> bars = IntStream.range(0, HOURS / HOURS_PER_BAR)
                .mapToObj(bar -> hours.subList(bar * HOURS_PER_BAR, (bar + 1) * HOURS_PER_BAR).stream()
                        .reduce(Traffic.Totals::plus)
                        .orElseThrow())
                .toList();
        long most = bars.stream()
                .mapToLong(bar -> savedBytes(bar) + bar.originBytes())
                .max()
                .orElseThrow();
        return Html.of(
                """
                <figure><figcaption><span>This node, per %s hours. Tallest bar: %s</span>
                <span><i class="saved"></i> saved <i class="origin"></i> from origins</span></figcaption>
                <svg viewBox="0 0 %s %s" preserveAspectRatio="none" role="img" aria-label="Bytes saved in the last week">%s</svg>
                <div class="axis"><span>7 days ago</span><span>now</span></div></figure>\
                """,
                HOURS_PER_BAR,
                Quantities.bytes(most),
                bars.size() * BAR_STEP,
                HEIGHT,
                Html.join(IntStream.range(0, bars.size())
                        .mapToObj(i -> bar(i, bars.size() - i, bars.get(i), Math.max(1, most)))));
    }

    private static Html bar(int index, int age, Traffic.Totals totals, long most) {
        double saved = (double) HEIGHT * savedBytes(totals) / most;
        double origin = (double) HEIGHT * totals.originBytes() / most;
        return saved + origin == 0
                ? Html.NONE
                : Html.of(
                        "<g><title>%s to %s hours ago: %s</title>%s%s</g>",
                        age * HOURS_PER_BAR,
                        (age - 1) * HOURS_PER_BAR,
                        text(totals),
                        rectangle("origin", index, origin, origin),
                        rectangle("saved", index, origin + saved, saved));
    }

    private static Html rectangle(String kind, int index, double top, double height) {
        return Html.of(
                "<rect class=\"%s\" x=\"%s\" y=\"%s\" width=\"%s\" height=\"%s\"/>",
                kind,
                index * BAR_STEP + 1,
                String.format(Locale.ROOT, "%.1f", HEIGHT - top),
                BAR_STEP - 2,
                String.format(Locale.ROOT, "%.1f", height));
    }
}
