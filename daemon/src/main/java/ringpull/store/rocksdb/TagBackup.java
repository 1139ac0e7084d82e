package ringpull.store.rocksdb;

import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.blob.ImageName;
import ringpull.core.files.WholeFile;
import ringpull.store.TagRecords.TagRecord;

/**
 * A file with copies of tag records, which survives the loss of the index. It has the keys and values of {@link Records} in turn, each after
 * its length in four bytes.
 */
record TagBackup(Path file) {
    private static final Logger log = LoggerFactory.getLogger(TagBackup.class);

    /** Durable. */
    void write(Map<ImageName, TagRecord> records) throws IOException {
        if (records.isEmpty()) {
            WholeFile.delete(file);
            return;
        }
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        DataOutputStream out = new DataOutputStream(bytes);
        for (Map.Entry<ImageName, TagRecord> record : records.entrySet()) {
            for (byte[] field :
                    List.of(Records.key(record.getKey()), Records.tag(record.getKey(), record.getValue()))) {
                out.writeInt(field.length);
                out.write(field);
            }
        }
        WholeFile.write(file, file.resolveSibling(file.getFileName() + ".new"), bytes.toByteArray());
    }

    /** Returns the records up to the first damaged one. */
    Map<ImageName, TagRecord> read() {
        Map<ImageName, TagRecord> records = new HashMap<>();
        try {
            ByteBuffer in = ByteBuffer.wrap(Files.readAllBytes(file));
            while (in.hasRemaining()) {
                byte[] key = field(in);
                records.put(Records.tag(key), Records.readTag(key, field(in)));
            }
        } catch (NoSuchFileException e) {
            // Nothing is pinned.
        } catch (IOException | Records.Unreadable e) {
            log.warn("cannot read {}: {}", file, e.toString());
        }
        return records;
    }

    private static byte[] field(ByteBuffer in) throws Records.Unreadable {
        int length = in.remaining() < Integer.BYTES ? 0 : in.getInt();
        if (length <= 0 || length > in.remaining()) {
            throw new Records.Unreadable("a record has an invalid length");
        }
        byte[] field = new byte[length];
        in.get(field);
        return field;
    }
}
