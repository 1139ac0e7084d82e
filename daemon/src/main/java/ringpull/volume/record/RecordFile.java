package ringpull.volume.record;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.Writer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;

/**
 * A bounded map from inodes to texts, in a file that several commands share. Each line has an inode and its text, or the inode alone to
 * remove it, and the last line for an inode counts. Commands append without a lock and without a sync. So lines can be lost or cut, and
 * the texts must prove themselves. No method fails. The caller synchronizes.
 */
final class RecordFile {
    private static final int LINE_CHARS_MAX = 256;

    /** The file is rewritten when it has this many outdated lines more than current ones. */
    private static final int SLACK_LINES = 1_000;

    private static final int UNWRITTEN_CHARS_MAX = 16 << 10;

    private final Path file;
    private final int entriesMax;
    private final SequencedMap<Long, String> entries = new LinkedHashMap<>();
    private final StringBuilder unwritten = new StringBuilder();
    private long readBytes;
    private long readInode;
    private int lines;

    RecordFile(Path file, int entriesMax) {
        this.file = file;
        this.entriesMax = entriesMax;
    }

    /** Reads the lines that were added since the last call. */
    void load() {
        flush();

        try (FileChannel channel = FileChannel.open(file)) {
            long inode = (long) Files.getAttribute(file, "unix:ino");
            if (inode != readInode || channel.size() < readBytes) {
                readInode = inode;
                readBytes = 0;
                lines = 0;
            }
            BufferedReader reader =
                    new BufferedReader(Channels.newReader(channel.position(readBytes), StandardCharsets.ISO_8859_1));
            for (String line = reader.readLine(); line != null; line = reader.readLine()) {
                apply(line);
                lines++;
            }
            readBytes = channel.position();
            if (lines > 2 * entries.size() + SLACK_LINES) {
                rewrite();
            }
        } catch (IOException e) {
            // It does not exist yet.
        }
    }

    private void apply(String line) {
        int space = line.indexOf(' ');
        try {
            long inode = Long.parseUnsignedLong(line, 0, space < 0 ? line.length() : space, 16);
            entries.remove(inode);
            if (space >= 0 && line.length() <= LINE_CHARS_MAX) {
                entries.put(inode, line.substring(space + 1));
            }
        } catch (NumberFormatException e) {
            // The line is damaged.
        }
        if (entries.size() > entriesMax) {
            entries.pollFirstEntry();
        }
    }

    private void rewrite() throws IOException {
        Path next = file.resolveSibling(file.getFileName() + ".new");
        try (Writer out = Files.newBufferedWriter(next, StandardCharsets.ISO_8859_1)) {
            for (Map.Entry<Long, String> entry : entries.entrySet()) {
                out.write("\n" + Long.toHexString(entry.getKey()) + " " + entry.getValue());
            }
        }
        Files.move(next, file, StandardCopyOption.ATOMIC_MOVE);
    }

    Optional<String> get(long inode) {
        return Optional.ofNullable(entries.get(inode));
    }

    void put(long inode, String text) {
        if (!text.equals(entries.get(inode))) {
            append(Long.toHexString(inode) + " " + text);
        }
    }

    void remove(long inode) {
        append(Long.toHexString(inode));
    }

    /** The line break comes first, so that a line that was cut spoils no other. */
    private void append(String line) {
        apply(line);
        if (unwritten.append('\n').append(line).length() > UNWRITTEN_CHARS_MAX) {
            flush();
        }
    }

    /** Shows the changes to other commands. */
    void flush() {
        try {
            if (!unwritten.isEmpty()) {
                Files.writeString(file, unwritten, StandardOpenOption.CREATE, StandardOpenOption.APPEND);
            }
        } catch (IOException e) {
            // The next pull compares the files.
        }
        unwritten.setLength(0);
    }
}
