package ringpull.api.early;

import com.google.protobuf.InvalidProtocolBufferException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.blob.Digest;
import ringpull.core.files.WholeFile;
import ringpull.v1.EarlyMountState;

/** A folder with one file for each early mount. The file is an {@link EarlyMountState}, and is named after the mount point's hash. */
record StoredMounts(Path folder) {
    private static final Logger log = LoggerFactory.getLogger(StoredMounts.class);

    static String hash(String point) {
        return Digest.of(point.getBytes(StandardCharsets.UTF_8)).hex();
    }

    List<EarlyMountState> readAll() throws IOException {
        List<EarlyMountState> states = new ArrayList<>();
        if (Files.isDirectory(folder)) {
            try (DirectoryStream<Path> files = Files.newDirectoryStream(folder, "[0-9a-f]*")) {
                for (Path file : files) {
                    read(file).ifPresent(states::add);
                }
            }
        }
        return states;
    }

    private static Optional<EarlyMountState> read(Path file) {
        try {
            EarlyMountState state = EarlyMountState.parseFrom(Files.readAllBytes(file));
            if (!file.endsWith(hash(state.getMountPoint()))) {
                throw new InvalidProtocolBufferException("it is damaged");
            }
            return Optional.of(state);
        } catch (IOException e) {
            log.warn(
                    "an early mount has lost its endpoint, so mount it again: cannot read {}: {}",
                    file,
                    e.getMessage());
            return Optional.empty();
        }
    }

    void write(EarlyMountState state) throws IOException {
        WholeFile.createDirectories(
                folder, PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwx------")));
        WholeFile.write(folder.resolve(hash(state.getMountPoint())), folder.resolve("next"), state.toByteArray());
    }

    void delete(String point) throws IOException {
        if (Files.isDirectory(folder)) {
            WholeFile.delete(folder.resolve(hash(point)));
        }
    }
}
