package ringpull.core.tar;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.util.Map;

/** Writes archives, also irregular ones. A text has one character for each byte. */
public final class TestTar {
    private final StringBuilder bytes = new StringBuilder();
    private int lastHeader;

    @CanIgnoreReturnValue
    public TestTar file(String name, String content) {
        return entry('0', name, "", content);
    }

    @CanIgnoreReturnValue
    public TestTar folder(String name) {
        return entry('5', name + "/", "", "").mode(0755);
    }

    @CanIgnoreReturnValue
    public TestTar link(String name, String target) {
        return entry('2', name, target, "");
    }

    @CanIgnoreReturnValue
    public TestTar hardLink(String name, String target) {
        return entry('1', name, target, "");
    }

    @CanIgnoreReturnValue
    public TestTar device(String name) {
        return entry('3', name, "", "").set(329, "0000001").set(337, "0000003");
    }

    @CanIgnoreReturnValue
    public TestTar pax(Map<String, String> records) {
        StringBuilder data = new StringBuilder();
        records.forEach((key, value) -> {
            String record = " " + key + "=" + value + "\n";
            data.append("%07d".formatted(record.length() + 7)).append(record);
        });
        return entry('x', "pax", "", data.toString());
    }

    @CanIgnoreReturnValue
    public TestTar longName(String name) {
        return entry('L', "././@LongLink", "", name + "\0").set(257, "ustar  \0");
    }

    /** A name that does not fit gets a pax record. */
    @CanIgnoreReturnValue
    public TestTar entry(char type, String name, String link, String content) {
        if (name.length() > 100 || link.length() > 100) {
            return pax(Map.of("path", name, "linkpath", link)).entry(type, "short", "", content);
        }
        lastHeader = bytes.length();
        bytes.repeat('\0', 512).append(content).repeat('\0', -content.length() & 511);
        return set(0, name)
                .mode(0644)
                .set(124, "%011o".formatted(content.length()))
                .set(156, type + link)
                .set(257, "ustar\0" + "00");
    }

    @CanIgnoreReturnValue
    public TestTar mode(int mode) {
        return set(100, "%07o".formatted(mode));
    }

    /** Overwrites bytes of the last header, and corrects its checksum. */
    @CanIgnoreReturnValue
    public TestTar set(int offset, String text) {
        bytes.replace(lastHeader + offset, lastHeader + offset + text.length(), text);
        bytes.replace(lastHeader + 148, lastHeader + 156, " ".repeat(8));
        int sum = bytes.substring(lastHeader, lastHeader + 512).chars().sum();
        bytes.replace(lastHeader + 148, lastHeader + 155, "%06o\0".formatted(sum));
        return this;
    }

    @CanIgnoreReturnValue
    public TestTar zeros() {
        bytes.repeat('\0', 512);
        return this;
    }

    public byte[] bytes() {
        return (bytes + "\0".repeat(1024)).getBytes(ISO_8859_1);
    }
}
