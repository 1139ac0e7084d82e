package ringpull.catalog.publish;

import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import ringpull.core.blob.ImageName;
import ringpull.core.limits.Tasks;
import ringpull.v1.PublishedVersion;
import ringpull.v1.PublishedVersion.Publication;
import ringpull.v1.VersionsReply;
import ringpull.v1.VersionsRequest;

/** Lists the versions of published names, for {@code ringpull ls}. Blocks on other members. */
public final class NameHistory {
    private static final int NAMES_MAX = 256;
    private static final int NAMES_AT_ONCE = 16;

    /** The number of versions of each name in the list of a prefix. */
    private static final int RECENT = 10;

    private NameHistory() {}

    public static VersionsReply list(PublishedNames published, VersionsRequest request)
            throws IOException, InterruptedException {
        NavigableSet<String> all = new TreeSet<>();
        request.getNamesList().forEach(name -> all.add(ImageName.checkPublished(name)));
        boolean hasPrefix = !request.getPrefix().isEmpty();
        if (hasPrefix) {
            published.records().all().stream()
                    .map(PublishedVersion::getName)
                    .filter(name -> name.startsWith(request.getPrefix()))
                    .forEach(all::add);
        }
        List<String> names = all.stream().limit(NAMES_MAX).toList();
        VersionsReply.Builder reply = VersionsReply.newBuilder();
        if (names.size() < all.size()) {
            reply.addNotes("only the versions of the first " + NAMES_MAX + " names are listed: use a longer prefix");
        }
        Tasks.inParallel(
                        "versions",
                        NAMES_AT_ONCE,
                        names,
                        name -> () -> published.newest(name, Optional.empty()).getDoubt())
                .stream()
                .map(done -> done.state() == Future.State.SUCCESS
                        ? done.resultNow()
                        : String.valueOf(done.exceptionNow().getMessage()))
                .filter(doubt -> !doubt.isEmpty())
                .findFirst()
                .ifPresent(doubt -> reply.addNotes("there may be newer versions: " + doubt));
        for (String name : names) {
            add(published.records().find(name), hasPrefix ? RECENT : Integer.MAX_VALUE, reply);
        }
        return reply.build();
    }

    private static void add(PublishedVersion record, int versionsMax, VersionsReply.Builder reply) {
        Map<String, Publication> publications = new HashMap<>();
        NameRecords.publications(record).forEach(one -> publications.putIfAbsent(one.getRoot(), one));
        VersionPins.history(record).stream().limit(versionsMax).forEach(root -> {
            VersionsReply.Version.Builder version = reply.addVersionsBuilder()
                    .setName(record.getName())
                    .setVersion(root)
                    .setCurrent(root.equals(record.getRoot()));
            Publication known = publications.get(root);
            if (known != null) {
                version.setPublishedMs(TimeUnit.MICROSECONDS.toMillis(known.getStamp()))
                        .setPublisher(known.getPublisher());
            }
        });
    }
}
