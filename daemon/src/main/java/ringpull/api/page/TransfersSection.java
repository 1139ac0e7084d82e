package ringpull.api.page;

import java.util.Comparator;
import java.util.List;
import java.util.function.Supplier;
import ringpull.core.blob.Source;
import ringpull.core.metrics.Meters;
import ringpull.core.text.Quantities;
import ringpull.core.text.SafeText;
import ringpull.core.trace.SourceCounts;
import ringpull.fetch.Fetch;
import ringpull.fetch.RunningDownload;

/** The downloads that are running on this node, with their sources. */
final class TransfersSection {
    private static final int ROWS_MAX = 32;
    private static final int SOURCES_MAX = 6;

    private final Supplier<List<RunningDownload>> downloads;
    private final Privacy privacy;

    TransfersSection(Supplier<List<RunningDownload>> downloads, Privacy privacy) {
        this.downloads = downloads;
        this.privacy = privacy;
    }

    Html render(boolean showsNames) {
        // An order by digest would let a visitor compare a hidden digest with those of the visitor's own downloads.
        List<RunningDownload> all = downloads.get().stream()
                .sorted(Comparator.comparingInt(download -> System.identityHashCode(download.fetch())))
                .toList();
        if (all.isEmpty()) {
            return Html.note("No download is running.");
        }
        return Html.of(
                "%s%s",
                Html.table(
                        List.of("Blob", "Progress", "Rate", "Sources"),
                        all.stream()
                                .limit(ROWS_MAX)
                                .map(download -> row(download, showsNames))
                                .toList()),
                Html.more(all.size() - ROWS_MAX, ""));
    }

    private List<Object> row(RunningDownload download, boolean showsNames) {
        Fetch fetch = download.fetch();
        long sizeBytes = fetch.sizeBytes().orElse(0);
        boolean isPrivate = fetch.digest().isPrivate() || privacy.isPrivate(download.source());
        // Until a source has answered, the blob may turn out to be private.
        boolean isNamed = showsNames && !isPrivate && sizeBytes > 0;
        List<SourceCounts.Count> sources = fetch.sources();
        return List.of(
                isNamed
                        ? Html.of(
                                "%s <code>%s</code>",
                                name(download.source()), fetch.digest().brief())
                        : isPrivate ? "(private)" : "(name hidden)",
                sizeBytes == 0
                        ? "waiting for a source"
                        : Html.of(
                                "<progress max=\"%s\" value=\"%s\"></progress> <span class=\"whole\">%s of %s</span>",
                                sizeBytes,
                                fetch.receivedBytes(),
                                Quantities.bytes(fetch.receivedBytes()),
                                Quantities.bytes(sizeBytes)),
                rate(sources.stream()
                        .mapToLong(SourceCounts.Count::bytesPerSecond)
                        .sum()),
                Html.of(
                        "%s%s",
                        Html.join(sources.stream().limit(SOURCES_MAX).map(source -> source(source, isNamed))),
                        sources.size() > SOURCES_MAX ? "and more" : ""));
    }

    private static String name(Source source) {
        return Html.withShortHashes(SafeText.withoutQuery(source.toString()));
    }

    private static Html source(SourceCounts.Count source, boolean isNamed) {
        String name = source.kind() == Meters.Source.PEER
                ? source.name()
                : isNamed ? Html.withShortHashes(SafeText.withoutQuery(source.name())) : "origin";
        return Html.of("<div>%s <span class=\"amount\">at %s</span></div>", name, rate(source.bytesPerSecond()));
    }

    private static String rate(long bytesPerSecond) {
        return Quantities.bytes(bytesPerSecond) + "/s";
    }
}
