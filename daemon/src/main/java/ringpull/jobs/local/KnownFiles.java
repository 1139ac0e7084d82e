package ringpull.jobs.local;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import ringpull.core.blob.Digest;
import ringpull.core.files.TextFile;
import ringpull.core.files.WholeFile;

/** The digests of library files, kept across restarts: a line {@code DIGEST STAMP PATH} for each. */
final class KnownFiles {
    private static final int BYTES_MAX = 256 << 20;
    private static final int FIELDS = 3;

    private final Path record;

    /** @param stamp of the file when it was hashed */
    record Known(Digest digest, String stamp) {}

    KnownFiles(Path record) {
        this.record = record;
    }

    /** Lines that cannot be parsed are skipped, so their files are hashed again. */
    Map<Path, Known> read() throws IOException {
        Map<Path, Known> known = new HashMap<>();
        if (Files.exists(record)) {
            for (String line : TextFile.read(record, BYTES_MAX).lines().toList()) {
                String[] fields = line.split(" ", FIELDS);
                if (fields.length == FIELDS) {
                    Digest.tryParse(fields[0])
                            .ifPresent(digest -> known.put(Path.of(fields[2]), new Known(digest, fields[1])));
                }
            }
        }
        return known;
    }

    void write(Map<Path, Known> known) throws IOException {
        StringBuilder text = new StringBuilder();
        known.forEach((path, file) -> {
            if (path.toString().chars().noneMatch(c -> c == '\n' || c == '\r')) {
                text.append(file.digest())
                        .append(' ')
                        .append(file.stamp())
                        .append(' ')
                        .append(path)
                        .append('\n');
            }
        });
        WholeFile.write(record, text.toString(), _ -> {});
    }
}
