package ringpull.catalog.publish;

import com.google.common.base.Ascii;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.MessageLite;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import ringpull.core.blob.Chunk;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.files.WholeFile;
import ringpull.core.limits.Caches;
import ringpull.core.limits.FoldedLog;
import ringpull.core.manifest.ContentPart;
import ringpull.core.manifest.ManifestJson;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.v1.PublishedVersion;
import ringpull.v1.PublishedVersion.Publication;
import ringpull.v1.WrittenFiles;

/** The newest version of each name that this node knows of, in one file each. A record is only replaced by a newer one. Thread-safe. */
final class NameRecords {
    private static final FoldedLog log = FoldedLog.of(NameRecords.class);

    static final int DELTAS_MAX = 1_024;
    private static final int EARLIER_MAX = 1_000;

    /** The limits for the base files of one delta and of a version. The first bounds open files, and the second the size of a record. */
    static final int BASES_PER_DELTA_MAX = 256;

    static final int BASES_MAX = 4 * DELTAS_MAX;

    /** The number of earlier versions whose time and publisher are recorded. */
    private static final int PUBLICATIONS_MAX = 100;

    private static final int PUBLISHER_CHARS_MAX = 255;

    /** Beyond this many files, the one that was written longest ago is removed. */
    private static final int FILES_MAX = 4_096;

    private static final int CACHED_MAX = 32;
    private static final int WRITTEN_MAX = 2 * ManifestJson.LAYERS_MAX;

    /** Without a limit, a member could set a stamp that no later version can exceed. */
    private static final Duration AHEAD_MAX = Duration.ofDays(1);

    private static final Duration IGNORED_REPORTED = Duration.ofMinutes(10);

    private final Path folder;
    private final InstantSource clock;
    private final Map<String, PublishedVersion> cached = Caches.map(CACHED_MAX);

    /** The names of which a version was recently ignored for its date, each with the reason. */
    private final Map<String, String> ignored;

    /** The names whose cached record is not on disk. */
    private final Set<String> unsaved = Caches.set(CACHED_MAX);

    NameRecords(Path folder, InstantSource clock) {
        this.folder = folder;
        this.clock = clock;
        ignored = Caches.map(CACHED_MAX, IGNORED_REPORTED, clock);
    }

    /** The default instance, whose stamp is 0, if the name is unknown. */
    synchronized PublishedVersion find(String name) {
        PublishedVersion version = read(name);
        // This node's clock was wrong when it wrote the record, which must not block the name.
        return ignoreIfAhead(version) ? PublishedVersion.getDefaultInstance() : version;
    }

    /** Why a version of the name was recently ignored, if one was. */
    Optional<String> clockProblem(String name) {
        return Optional.ofNullable(ignored.get(name));
    }

    /** Never blocks. */
    List<Problem> problems() {
        return ignored.values().stream()
                .limit(1)
                .map(why -> new Problem(ProblemType.VERSION_IGNORED, "a published version is ignored: " + why))
                .toList();
    }

    private boolean ignoreIfAhead(PublishedVersion version) {
        Instant now = clock.instant();
        boolean isAhead = version.getStamp() > micros(now.plus(AHEAD_MAX));
        if (isAhead) {
            Instant dated = Instant.ofEpochSecond(TimeUnit.MICROSECONDS.toSeconds(version.getStamp()));
            ignored.put(
                    version.getName(),
                    "a version is dated " + dated + ", more than a day after this node's clock ("
                            + now.truncatedTo(ChronoUnit.SECONDS)
                            + "): correct the clock here or on the node that published it");
        }
        return isAhead;
    }

    private PublishedVersion read(String name) {
        PublishedVersion version = cached.get(name);
        if (version == null) {
            try {
                version = checked(PublishedVersion.parseFrom(Files.readAllBytes(file(name))));
                cached.put(name, version);
            } catch (NoSuchFileException e) {
                return PublishedVersion.getDefaultInstance();
            } catch (IOException | IllegalArgumentException e) {
                log.warn("ignored the record of {}: {}", name, e.toString());
                return PublishedVersion.getDefaultInstance();
            }
        }
        return version;
    }

    /** Returns the version when its stamp exceeds this one, or after the timeout. */
    synchronized PublishedVersion await(String name, long stamp, Duration timeout) throws InterruptedException {
        long end = System.nanoTime() + timeout.toNanos();
        while (find(name).getStamp() <= stamp && end - System.nanoTime() > 0) {
            TimeUnit.NANOSECONDS.timedWait(this, end - System.nanoTime());
        }
        return find(name);
    }

    /**
     * Records what a member has sent, if it is newer. It is used from now on, even if it cannot be saved.
     *
     * @return false if it could not be saved
     * @throws IllegalArgumentException if it is invalid
     */
    synchronized boolean learn(PublishedVersion sent) {
        PublishedVersion version = checked(sent);
        if (ignoreIfAhead(version)) {
            throw new IllegalArgumentException("the version is dated more than a day ahead: check the clocks");
        }
        if (version.getStamp() > find(version.getName()).getStamp()) {
            version = withEarlier(version.toBuilder());
            cached.put(version.getName(), version);
            notifyAll();
            ignored.remove(version.getName());
            unsaved.add(version.getName());
        }
        return !unsaved.contains(version.getName()) || save(version.getName());
    }

    private boolean save(String name) {
        try {
            write(file(name), read(name));
            unsaved.remove(name);
            return true;
        } catch (IOException e) {
            log.warn("cannot save the record of {}: {}", name, e.toString());
            return false;
        }
    }

    /** Reads every record. */
    List<PublishedVersion> all() throws IOException {
        List<PublishedVersion> all = new ArrayList<>();
        try (Stream<Path> files = Files.list(folder)) {
            for (Path file : files.toList()) {
                try {
                    PublishedVersion version = checked(PublishedVersion.parseFrom(Files.readAllBytes(file)));
                    if (file.equals(file(version.getName()))) {
                        all.add(version);
                    }
                } catch (NoSuchFileException | InvalidProtocolBufferException | IllegalArgumentException e) {
                    // The folder also has the lists of written files.
                }
            }
        } catch (NoSuchFileException e) {
            // No name was used yet.
        }
        return all;
    }

    /** Records a version of this node's, with a stamp above that of the known one, whatever the clock says. */
    synchronized PublishedVersion publish(PublishedVersion.Builder next) throws IOException {
        // The random part separates two nodes that follow the same version with slow clocks.
        long after =
                find(next.getName()).getStamp() + ThreadLocalRandom.current().nextLong(1, 1_000_000);
        PublishedVersion version = withEarlier(next.setStamp(Math.max(after, micros(clock.instant()))));
        write(file(version.getName()), version);
        cached.put(version.getName(), version);
        notifyAll();
        return version;
    }

    /** Adds the versions that this node knows of to the history of the next one. */
    private PublishedVersion withEarlier(PublishedVersion.Builder next) {
        PublishedVersion known = read(next.getName());
        List<String> earlier = Stream.of(
                        next.getEarlierRootsList(), List.of(known.getRoot()), known.getEarlierRootsList())
                .flatMap(List::stream)
                .filter(root -> !root.isEmpty() && !root.equals(next.getRoot()))
                .distinct()
                .limit(EARLIER_MAX)
                .toList();
        Set<String> unlisted = new HashSet<>(earlier);
        List<Publication> publications = Stream.concat(next.getEarlierPublicationsList().stream(), publications(known))
                .sorted(Comparator.comparingLong(Publication::getStamp).reversed())
                .filter(publication -> unlisted.remove(publication.getRoot()))
                .limit(PUBLICATIONS_MAX)
                .toList();
        return next.clearEarlierRoots()
                .addAllEarlierRoots(earlier)
                .clearEarlierPublications()
                .addAllEarlierPublications(publications)
                .build();
    }

    /** The publication of a record's version, and then the earlier ones. */
    static Stream<Publication> publications(PublishedVersion record) {
        Publication current = Publication.newBuilder()
                .setRoot(record.getRoot())
                .setStamp(record.getStamp())
                .setPublisher(record.getPublisher())
                .build();
        return Stream.concat(Stream.of(current), record.getEarlierPublicationsList().stream());
    }

    private static long micros(Instant time) {
        return TimeUnit.SECONDS.toMicros(time.getEpochSecond()) + TimeUnit.NANOSECONDS.toMicros(time.getNano());
    }

    /** Returns a copy without unknown fields, so that its size is bounded. {@link Digest#parse} rejects the names of private blobs. */
    private static PublishedVersion checked(PublishedVersion version) {
        if (version.getStamp() <= 0 || version.getDeltasCount() > DELTAS_MAX) {
            throw new IllegalArgumentException("the version has no stamp, or more than " + DELTAS_MAX + " deltas");
        }
        PublishedVersion.Builder copy = PublishedVersion.newBuilder()
                .setName(ImageName.checkPublished(version.getName()))
                .setStamp(version.getStamp())
                .setRoot(Digest.parse(version.getRoot()).toString())
                .setPublisher(Ascii.truncate(version.getPublisher(), PUBLISHER_CHARS_MAX, ""));
        int bases = 0;
        for (PublishedVersion.Delta delta : version.getDeltasList()) {
            bases += 1 + delta.getMoreBaseDigestsCount();
            if (bases > BASES_MAX || delta.getMoreBaseDigestsCount() >= BASES_PER_DELTA_MAX) {
                throw new IllegalArgumentException("the deltas have too many base files");
            }
            if (delta.getDeltaBytes() <= 0
                    || delta.getDeltaBytes() > delta.getFileBytes() / 2
                    || delta.getFileBytes() > Chunk.BLOB_BYTES_MAX) {
                throw new IllegalArgumentException("a delta has an invalid size");
            }
            copy.addDeltasBuilder()
                    .setFileDigest(Digest.parse(delta.getFileDigest()).toString())
                    .setFileBytes(delta.getFileBytes())
                    .setBaseDigest(Digest.parse(delta.getBaseDigest()).toString())
                    .addAllMoreBaseDigests(delta.getMoreBaseDigestsList().stream()
                            .map(base -> Digest.parse(base).toString())
                            .toList())
                    .setDeltaDigest(Digest.parse(delta.getDeltaDigest()).toString())
                    .setDeltaBytes(delta.getDeltaBytes());
        }
        version.getEarlierRootsList().stream()
                .limit(EARLIER_MAX)
                .forEach(root -> copy.addEarlierRoots(Digest.parse(root).toString()));
        version.getEarlierPublicationsList().stream()
                .limit(PUBLICATIONS_MAX)
                .forEach(earlier -> copy.addEarlierPublicationsBuilder()
                        .setRoot(Digest.parse(earlier.getRoot()).toString())
                        .setStamp(earlier.getStamp())
                        .setPublisher(Ascii.truncate(earlier.getPublisher(), PUBLISHER_CHARS_MAX, "")));
        return copy.build();
    }

    /** Adds to the files that were written to folders under this name, and returns them all. */
    synchronized WrittenFiles written(String name, Map<String, ContentPart> files) throws IOException {
        Path file = file(name + " written");
        WrittenFiles before;
        try {
            before = WrittenFiles.parseFrom(Files.readAllBytes(file));
        } catch (NoSuchFileException | InvalidProtocolBufferException e) {
            before = WrittenFiles.getDefaultInstance();
        }
        Stream<WrittenFiles.File> added = files.entrySet().stream()
                .map(entry -> WrittenFiles.File.newBuilder()
                        .setPath(entry.getKey())
                        .setDigest(entry.getValue().digest().toString())
                        .build());
        WrittenFiles.Builder all = WrittenFiles.newBuilder();
        long leftBytes = 2L * ManifestJson.BYTES_MAX;
        for (WrittenFiles.File next : Stream.concat(added, before.getFilesList().stream())
                .distinct()
                .limit(WRITTEN_MAX)
                .toList()) {
            leftBytes -= next.getSerializedSize();
            if (leftBytes >= 0) {
                all.addFiles(next);
            }
        }
        try {
            write(file, all.build());
        } catch (IOException e) {
            log.warn("cannot save which files of {} were written: {}", name, e.toString());
        }
        return all.build();
    }

    private Path file(String key) {
        return folder.resolve(Digest.of(key.getBytes(StandardCharsets.UTF_8)).hex());
    }

    private void write(Path file, MessageLite content) throws IOException {
        WholeFile.createDirectories(
                folder, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        if (!Files.exists(file)) {
            makeRoom();
        }
        WholeFile.write(file, folder.resolve("next"), content.toByteArray());
    }

    private void makeRoom() throws IOException {
        try (Stream<Path> listed = Files.list(folder)) {
            List<Path> files = listed.toList();
            if (files.size() >= FILES_MAX) {
                Files.delete(Collections.min(
                        files, Comparator.comparingLong(file -> file.toFile().lastModified())));
            }
        }
    }
}
