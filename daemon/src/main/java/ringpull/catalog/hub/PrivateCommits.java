package ringpull.catalog.hub;

import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Map;
import java.util.Optional;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Caches;
import ringpull.origin.hub.CommitFiles;
import ringpull.origin.hub.HubRepository;
import ringpull.origin.hub.HubScope;

/** The file lists that were read with a token. They stay in this node's memory, under a hash of the token. Thread-safe. */
final class PrivateCommits {
    private static final int REVISIONS_MAX = 4_096;

    private final InstantSource clock;
    private final Map<Revision, CommitFiles> lists = Caches.mapOfBytes(CommitFiles.BYTES_MAX, CommitFiles::memoryBytes);
    private final Map<Revision, Resolved> revisions;

    private record Reader(HubRepository repository, Digest token) {
        static Reader of(HubRepository repository, String authorization) {
            return new Reader(repository.inLowerCase(), Digest.of(authorization.getBytes(StandardCharsets.UTF_8)));
        }
    }

    private record Revision(Reader reader, String name) {}

    private record Resolved(String commit, Instant at) {}

    /** @param lasts how long the hub's consent counts while the hub is unreachable */
    PrivateCommits(Duration lasts, InstantSource clock) {
        this.clock = clock;
        this.revisions = Caches.map(REVISIONS_MAX, lasts, clock);
    }

    synchronized void keep(HubRepository repository, String revision, CommitFiles files, String authorization) {
        Reader reader = Reader.of(repository, authorization);
        Resolved resolved = new Resolved(files.commit(), clock.instant());
        lists.put(new Revision(reader, files.commit()), files);
        revisions.put(new Revision(reader, files.commit()), resolved);
        revisions.put(new Revision(reader, revision), resolved);
    }

    Optional<Commits.Known> find(HubRepository repository, String revision, String authorization) {
        Reader reader = Reader.of(repository, authorization);
        return Optional.ofNullable(revisions.get(new Revision(reader, revision)))
                .flatMap(resolved -> Optional.ofNullable(lists.get(new Revision(reader, resolved.commit)))
                        .map(files -> new Commits.Known(
                                files,
                                Duration.between(resolved.at, clock.instant()).abs())));
    }

    /** Called when the hub refuses the token for any path of the repository. */
    synchronized void forget(HubScope scope, String authorization) {
        String[] parts = scope.repository().split("/", 2);
        Reader reader = Reader.of(new HubRepository(parts[0], parts[1]), authorization);
        revisions.keySet().removeIf(revision -> revision.reader.equals(reader));
        lists.keySet().removeIf(revision -> revision.reader.equals(reader));
    }
}
