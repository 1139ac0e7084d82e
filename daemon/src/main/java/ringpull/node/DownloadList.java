package ringpull.node;

import java.util.Comparator;
import java.util.List;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.trace.SourceCounts;
import ringpull.fetch.Fetch;
import ringpull.fetch.RunningDownload;
import ringpull.v1.StatusReply;

/** The running downloads, as {@code status} shows them to an administrator. */
final class DownloadList {
    private DownloadList() {}

    static List<StatusReply.Download> of(List<RunningDownload> running) {
        return running.stream()
                .map(DownloadList::describe)
                .sorted(Comparator.comparing(StatusReply.Download::getName))
                .toList();
    }

    private static StatusReply.Download describe(RunningDownload download) {
        Fetch fetch = download.fetch();
        StatusReply.Download.Builder row = StatusReply.Download.newBuilder()
                .setName(name(download.source(), fetch.digest()))
                .setReceivedBytes(fetch.receivedBytes())
                .setBytesPerSecond(fetch.sources().stream()
                        .mapToLong(SourceCounts.Count::bytesPerSecond)
                        .sum());
        fetch.sizeBytes().ifPresent(row::setSizeBytes);
        return row.build();
    }

    private static String name(Source source, Digest digest) {
        return digest.isPrivate()
                ? "(private)"
                : switch (source) {
                    case Source.Hub file -> file.toString();
                    case Repository repository -> repository + "@" + digest;
                    default -> digest.toString();
                };
    }
}
