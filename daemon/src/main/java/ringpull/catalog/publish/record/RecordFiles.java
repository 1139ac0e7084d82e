package ringpull.catalog.publish.record;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.MessageLite;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.core.files.WholeFile;
import ringpull.store.StateDisk;
import ringpull.v1.PublishedVersion;

/** The folder with a file for each name's record, and for the files that were written under it. Its size is limited. Thread-safe. */
public final class RecordFiles {
    public static final int FILES_MAX = 4_096;

    private static final Duration FULL_ASSUMED = Duration.ofMinutes(1);

    private final Path folder;
    private final StateDisk disk;
    private final Function<NameRecord, Worth> worth;

    /** Until then, the folder is assumed to have nothing to give up, because finding that out reads all files. */
    private long fullUntilNanos = System.nanoTime();

    /** What is lost with a record. A full folder gives up the least valuable one that was written longest ago. */
    public enum Worth {
        /** Other nodes answer for it. */
        CACHED,
        /** This node is a witness, but the name keeps no version. */
        EMPTY,
        /** It is never given up. */
        NEEDED
    }

    /** The folder has only records that are needed. */
    public static final class Full extends IOException {
        private Full() {
            super("this node keeps " + FILES_MAX + " published names, which is the limit: remove some with ringpull rm"
                    + " --everywhere");
        }
    }

    public RecordFiles(Path folder, StateDisk disk, Function<NameRecord, Worth> worth) {
        this.folder = folder;
        this.disk = disk;
        this.worth = worth;
    }

    /** Empty if there is no such file. */
    public Optional<byte[]> read(String key) throws IOException {
        try {
            return Optional.of(Files.readAllBytes(file(key)));
        } catch (NoSuchFileException e) {
            disk.require();
            return Optional.empty();
        }
    }

    /** Returns when the file is on the store's disk. */
    public synchronized void write(String key, MessageLite content) throws IOException {
        makeRoom(key);
        WholeFile.write(file(key), folder.resolve("next"), content.toByteArray());
        if (isFull() && record(file(key)).map(worth).orElse(Worth.CACHED) != Worth.NEEDED) {
            fullUntilNanos = System.nanoTime();
        }
    }

    /** Fails unless a file can be written under this key. */
    public synchronized void makeRoom(String key) throws IOException {
        disk.require();
        WholeFile.createDirectories(
                folder, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        Optional<Path> victim = Files.exists(file(key)) ? Optional.empty() : victim();
        if (victim.isPresent()) {
            Files.delete(victim.get());
        }
    }

    /** The file that a new one would replace; empty if there is room. */
    private Optional<Path> victim() throws IOException {
        if (!isFull()) {
            List<Path> files = list();
            Optional<Path> victim = files.size() < FILES_MAX ? Optional.empty() : leastValuable(files);
            if (files.size() < FILES_MAX || victim.isPresent()) {
                return victim;
            }
            fullUntilNanos = System.nanoTime() + FULL_ASSUMED.toNanos();
        }
        throw new Full();
    }

    private boolean isFull() {
        return fullUntilNanos - System.nanoTime() > 0;
    }

    private Optional<Path> leastValuable(List<Path> files) throws IOException {
        Map<Path, Long> times = new HashMap<>();
        files.forEach(file -> times.put(file, file.toFile().lastModified()));
        Optional<Path> empty = Optional.empty();
        for (Path file : files.stream()
                .sorted(Comparator.comparing(one -> times.getOrDefault(one, 0L)))
                .toList()) {
            Worth value = record(file).map(worth).orElse(Worth.CACHED);
            if (value == Worth.CACHED) {
                return Optional.of(file);
            }
            if (value == Worth.EMPTY && empty.isEmpty()) {
                empty = Optional.of(file);
            }
        }
        return empty;
    }

    /** Whether another record could be written. */
    public synchronized boolean hasRoom() {
        try {
            var _ = victim();
            return true;
        } catch (IOException e) {
            return false;
        }
    }

    /** Reads every record. */
    public List<NameRecord> all() throws IOException {
        List<NameRecord> all = new ArrayList<>();
        for (Path file : list()) {
            record(file).ifPresent(all::add);
        }
        return all;
    }

    private Optional<NameRecord> record(Path file) throws IOException {
        try {
            return Optional.of(RecordCodec.decode(PublishedVersion.parseFrom(Files.readAllBytes(file))))
                    .filter(record -> file.equals(file(record.name())));
        } catch (NoSuchFileException | InvalidProtocolBufferException | IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    private List<Path> list() throws IOException {
        try (Stream<Path> files = Files.list(folder)) {
            return files.toList();
        } catch (NoSuchFileException e) {
            return List.of(); // no name was used yet
        }
    }

    private Path file(String key) {
        return folder.resolve(Digest.of(key.getBytes(StandardCharsets.UTF_8)).hex());
    }
}
