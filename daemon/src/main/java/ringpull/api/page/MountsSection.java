package ringpull.api.page;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.stream.Stream;
import ringpull.catalog.name.Holdings;
import ringpull.core.text.MountPoints;
import ringpull.core.text.Quantities;
import ringpull.store.PinOwner;
import ringpull.v1.VolumeReport;

/** The volumes that fail on this node, and its mounts and volumes with a row for each version of a name. */
final class MountsSection {
    private static final int ROWS_MAX = 50;

    private final StatusPage.Sources sources;
    private final Cached<List<ListedName>> entries;

    MountsSection(StatusPage.Sources sources, Cached<List<ListedName>> entries) {
        this.sources = sources;
        this.entries = entries;
    }

    Html render(boolean showsNames) throws IOException, InterruptedException {
        return Html.join(Stream.of(failing(showsNames), mounted(showsNames)));
    }

    /** A source that has failed may be private, so neither it nor the error's text is shown. A Pod's name is for administrators. */
    private Html failing(boolean showsNames) {
        VolumeReport report = sources.volumes().get();
        if (report.getFailing() == 0) {
            return Html.NONE;
        }
        Html count = Html.of(
                "<p class=\"bad\">Failing volumes: %s. kubectl get events -A shows their Pods and errors.</p>",
                report.getFailing());
        if (!showsNames) {
            return count;
        }
        List<List<Object>> rows =
                report.getFailuresList().stream().limit(ROWS_MAX).map(this::row).toList();
        return Html.join(Stream.of(
                count,
                Html.table(List.of("Error", "Failing for"), rows),
                Html.more(report.getFailing() - rows.size(), "")));
    }

    private List<Object> row(VolumeReport.Failure failure) {
        return List.of(
                failure.getCode().replace('_', ' '),
                Quantities.age(Duration.between(
                        Instant.ofEpochMilli(failure.getSinceMs()),
                        sources.clock().instant())));
    }

    private Html mounted(boolean showsNames) throws IOException, InterruptedException {
        int mounts = sources.store().pins().of(PinOwner.Kind.MOUNT).size();
        if (mounts == 0 || !showsNames) {
            return Html.note(mounts == 0 ? "Nothing is mounted." : "Mounts and volumes: " + mounts);
        }
        List<ListedName> mounted = entries.get().stream()
                .filter(name -> !name.sample().mountPoints().isEmpty())
                .toList();
        return Html.join(Stream.of(
                Html.table(
                        List.of("Name", "Version", "Size", "Use"),
                        mounted.stream().limit(ROWS_MAX).map(this::row).toList()),
                Html.more(mounted.size() - ROWS_MAX, "Run ringpull ls --mounts.")));
    }

    /** The folders of private content are hidden too, because they are often named after it. */
    private List<Object> row(ListedName name) {
        Holdings.Entry entry = name.sample();
        String size = Quantities.bytes(name.sizeBytes());
        return name.isPrivate()
                ? List.of(
                        "(private)", "", size, "mounts: " + entry.mountPoints().size())
                : List.of(
                        Html.withShortHashes(entry.content().name()),
                        ContentSection.shortVersion(entry),
                        size,
                        MountPoints.of(entry.mountPoints()).brief());
    }
}
