package ringpull.cluster.attest;

import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Optional;
import java.util.stream.Stream;
import ringpull.cluster.records.SharedRecords;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.OriginVerdict;
import ringpull.core.blob.Repository;
import ringpull.origin.PublicContent.Subject;
import ringpull.store.TagRecords;
import ringpull.store.TagRecords.TagRecord;

/** This node's record of the last anonymous answer for each subject. It is stored like a tag's. Thread-safe, and does not block. */
public final class AnonymousAnswers {
    private final TagRecords records;
    private final InstantSource clock;

    public AnonymousAnswers(TagRecords records, InstantSource clock) {
        this.records = records;
        this.clock = clock;
    }

    private static ImageName key(Subject subject) {
        return SharedRecords.key(subject.kind().name() + " " + subject.name().wireName(), TagRecords.ANONYMOUS);
    }

    private static ImageName key(Repository repository) {
        return SharedRecords.key(repository.wireName(), TagRecords.ANONYMOUS);
    }

    /** Stores an answer, unless a later one is known. */
    synchronized void put(Subject subject, Answer answer) {
        put(key(subject), answer.isServed() ? answer : Answer.refusal(false, answer.age()));
        if (answer.isServed() && records.find(key(subject.repository())).isEmpty()) {
            // A later refusal is then a withdrawal, which requests for names that never existed cannot evict.
            records.record(key(subject.repository()), TagRecord.of(OriginVerdict.FOUND, Instant.EPOCH));
        } else if (answer.verdict().isDenial()) {
            put(key(subject.repository()), answer);
        }
    }

    private void put(ImageName key, Answer answer) {
        Instant now = clock.instant();
        Instant at = now.minus(answer.age());
        Optional<TagRecord> before = records.find(key);
        if (before.filter(
                        old -> old.resolvedAt().isAfter(at) && !old.resolvedAt().isAfter(now))
                .isEmpty()) {
            OriginVerdict verdict =
                    before.map(old -> answer.verdict().after(old.verdict())).orElse(answer.verdict());
            records.record(key, new TagRecord(answer.digest(), "", -1, at, verdict));
        }
    }

    /** The last answer. A later refusal of the repository replaces it, and so does one that this node got for its own requests. */
    Optional<Answer> find(Subject subject) {
        Repository repository = subject.repository();
        Stream<TagRecord> ofTag = records
                .find(subject.name())
                .filter(own -> own.verdict().isRefusal())
                .stream()
                .map(own -> TagRecord.of(OriginVerdict.MISSING, own.resolvedAt()));
        Stream<TagRecord> ofRepository = Stream.of(key(repository), new ImageName(repository, TagRecords.REPOSITORY))
                .flatMap(key -> records.find(key).stream())
                .filter(record -> record.verdict().isRefusal());
        Instant now = clock.instant();
        // A success from the future has an unknown age: the wall clock went back.
        Stream<TagRecord> exact = records.find(key(subject)).stream()
                .filter(record ->
                        record.verdict().isRefusal() || !record.resolvedAt().isAfter(now));
        return Stream.concat(Stream.concat(ofRepository, ofTag), exact)
                .reduce((first, next) -> next.resolvedAt().isAfter(first.resolvedAt()) ? next : first)
                .map(last -> new Answer(
                        last.verdict(),
                        last.digest(),
                        last.resolvedAt().isAfter(now) ? Duration.ZERO : Duration.between(last.resolvedAt(), now)));
    }
}
