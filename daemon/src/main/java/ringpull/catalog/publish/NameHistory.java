package ringpull.catalog.publish;

import java.io.IOException;
import java.util.List;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.TreeSet;
import ringpull.catalog.publish.keep.Inquiry;
import ringpull.catalog.publish.keep.Retention;
import ringpull.catalog.publish.record.NameRecord;
import ringpull.catalog.publish.record.NameVersion;
import ringpull.core.blob.ImageName;
import ringpull.core.limits.Tasks;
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
            published.site().files().all().stream()
                    .filter(record -> record.history().findAny().isPresent())
                    .map(NameRecord::name)
                    .filter(name -> name.startsWith(request.getPrefix()))
                    .forEach(all::add);
        }
        List<String> names = all.stream().limit(NAMES_MAX).toList();
        VersionsReply.Builder reply = VersionsReply.newBuilder();
        if (names.size() < all.size()) {
            reply.addNotes("only the versions of the first " + NAMES_MAX + " names are listed: use a longer prefix");
        }
        List<Inquiry> inquiries = Tasks.results(
                Tasks.inParallel(
                        "versions", NAMES_AT_ONCE, names, name -> () -> Inquiry.census(published.site(), name)),
                Tasks::asIOException);
        inquiries.stream()
                .flatMap(census -> published.doubt(census).stream())
                .findFirst()
                .ifPresent(doubt -> reply.addNotes("there may be newer versions: " + doubt.why()));
        inquiries.forEach(census -> add(census, hasPrefix ? RECENT : Integer.MAX_VALUE, reply));
        return reply.build();
    }

    private static void add(Inquiry census, int versionsMax, VersionsReply.Builder reply) {
        NameRecord record = census.record();
        List<NameVersion> kept = record.kept();
        record.history().limit(versionsMax).forEach(version -> {
            VersionsReply.Version.Builder row = reply.addVersionsBuilder()
                    .setName(record.name())
                    .setVersion(version.root().toString())
                    .setCurrent(record.current().equals(Optional.of(version)))
                    .setPublisher(version.publisher())
                    .setPod(version.pod())
                    .setCopies(census.copies(version.root()).size())
                    .setWantedCopies(kept.contains(version) ? Retention.wantedCopies(census, version) : 0);
            version.published().ifPresent(time -> row.setPublishedMs(time.toEpochMilli()));
        });
    }
}
