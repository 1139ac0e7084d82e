package ringpull.store;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.UnknownFieldSet;
import com.google.protobuf.WireFormat;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.core.blob.PrivateNames;
import ringpull.core.files.WholeFile;
import ringpull.core.limits.FoldedLog;
import ringpull.v1.StoredName;

/**
 * A folder with one file for each record of a name or a pin. The records are not in the index, because a rollback would delete
 * unknown records from it, and because pins must survive a damaged index. One thread at a time may write.
 */
final class NameFolder {
    private static final FoldedLog log = FoldedLog.of(NameFolder.class);
    private static final String NEXT = "next";

    private final Path folder;
    private final StateDisk disk;
    private final PrivateNames names;

    NameFolder(Path folder, StateDisk disk, PrivateNames names) throws IOException {
        this.disk = disk;
        this.folder = folder;
        this.names = names;
        create();
    }

    private Path create() throws IOException {
        disk.require();
        if (Files.isDirectory(folder)) {
            return folder;
        }
        return WholeFile.createDirectories(
                folder, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
    }

    private Path file(String id) {
        return folder.resolve(Digest.of(id.getBytes(StandardCharsets.UTF_8)).hex());
    }

    /** Converts every record. One that the conversion rejects is from a later release, and is skipped. */
    <T> List<T> readAll(Function<StoredName, T> convert) throws IOException {
        return readAll(StoredName::parseFrom, convert);
    }

    /** Reads every record without its parts. */
    List<NamedContent> readHeaders() throws IOException {
        return readAll(NameFolder::parseHeader, this::decode);
    }

    private interface Parser {
        StoredName parse(CodedInputStream in) throws IOException;
    }

    /** Fields are written in the order of their numbers, so the parts follow the header. */
    private static StoredName parseHeader(CodedInputStream in) throws IOException {
        UnknownFieldSet.Builder fields = UnknownFieldSet.newBuilder();
        for (int tag = in.readTag();
                tag != 0 && WireFormat.getTagFieldNumber(tag) != StoredName.PARTS_FIELD_NUMBER;
                tag = in.readTag()) {
            fields.mergeFieldFrom(tag, in);
        }
        return StoredName.parseFrom(fields.build().toByteString());
    }

    private <T> List<T> readAll(Parser parser, Function<StoredName, T> convert) throws IOException {
        List<Path> files;
        try (Stream<Path> all = Files.list(folder)) {
            files = all.filter(file -> !file.endsWith(NEXT)).toList();
        } catch (NoSuchFileException e) {
            return List.of();
        }
        List<T> records = new ArrayList<>();
        for (Path file : files) {
            read(file, parser, convert).ifPresent(records::add);
        }
        return records;
    }

    Optional<NamedContent> read(String id) throws IOException {
        return read(file(id), StoredName::parseFrom, this::decode);
    }

    private static <T> Optional<T> read(Path file, Parser parser, Function<StoredName, T> convert) throws IOException {
        try (InputStream in = Files.newInputStream(file)) {
            StoredName stored = parser.parse(CodedInputStream.newInstance(in));
            if (stored.getName().isEmpty()) {
                throw new InvalidProtocolBufferException("it has no name");
            }
            return Optional.of(convert.apply(stored));
        } catch (NoSuchFileException | IllegalArgumentException e) {
            return Optional.empty();
        } catch (InvalidProtocolBufferException e) {
            if (e.getCause() instanceof IOException failedRead) {
                throw failedRead; // the record may be intact
            }
            log.warn("removed the damaged record {}: {}", file, e.getMessage());
            Files.deleteIfExists(file);
            return Optional.empty();
        }
    }

    /** Durable. Every file but {@link #NEXT} is read as a record, so the temporary file has that name. */
    void write(String id, StoredName record) throws IOException {
        WholeFile.write(file(id), create().resolve(NEXT), record.toByteArray());
    }

    /** A power cut may lose this record, and the one that it replaces. */
    void writeUnsynced(String id, StoredName record) throws IOException {
        WholeFile.writeUnsynced(file(id), create().resolve(NEXT), record.toByteArray());
    }

    /** Durable after {@link #sync}. */
    void delete(String id) throws IOException {
        Files.deleteIfExists(file(id));
    }

    void sync() throws IOException {
        WholeFile.sync(create());
    }

    boolean isEmpty() throws IOException {
        try (Stream<Path> all = Files.list(folder)) {
            return all.findAny().isEmpty();
        }
    }

    static StoredName.Builder encode(NamedContent content) {
        StoredName.Builder stored = StoredName.newBuilder()
                .setName(content.name())
                .setKind(content.kind().name())
                .setVersion(content.version())
                .setRecordedMs(content.recordedAt().toEpochMilli());
        for (NamedContent.Part part : content.parts()) {
            stored.addParts(StoredName.Part.newBuilder()
                    .setBlob(part.digest().fileName())
                    .setSizeBytes(part.sizeBytes())
                    .setPath(part.path())
                    .setSource(part.source()));
        }
        return stored;
    }

    /** @throws IllegalArgumentException if this release does not understand the record */
    NamedContent decode(StoredName stored) {
        List<NamedContent.Part> parts = new ArrayList<>(stored.getPartsCount());
        for (StoredName.Part part : stored.getPartsList()) {
            parts.add(new NamedContent.Part(
                    digest(part.getBlob()), part.getSizeBytes(), part.getPath(), part.getSource()));
        }
        return new NamedContent(
                stored.getName(),
                NamedContent.Kind.valueOf(stored.getKind()),
                stored.getVersion(),
                parts,
                Instant.ofEpochMilli(stored.getRecordedMs()));
    }

    private Digest digest(String fileName) {
        return fileName.length() == 2 * Digest.SIZE_BYTES
                ? Digest.ofBytes(HexFormat.of().parseHex(fileName))
                : names.ofFile(fileName).orElseThrow(IllegalArgumentException::new);
    }
}
