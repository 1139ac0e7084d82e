package ringpull.host.extract;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import ringpull.core.layer.TestLayers;
import ringpull.core.tar.TestTar;

/** Generates the layers of one image. Few names are used, so that entries and layers meet. */
public final class RandomLayers {
    /** CAP_NET_RAW, permitted and effective, as ping has it. */
    private static final String CAPABILITY = "\1\0\0\2\0\40" + "\0".repeat(14);

    /** An ACL that lets the user 7 read. */
    private static final String ACL = "\2\0\0\0" + "\1\0\6\0\377\377\377\377" + "\2\0\4\0\7\0\0\0"
            + "\4\0\4\0\377\377\377\377" + "\20\0\4\0\377\377\377\377" + "\40\0\0\0\377\377\377\377";

    private static final List<String> FOLDERS = List.of("a", "b", "a/c", "a/c/d", "b/" + "long".repeat(40), "\303\244");
    private static final List<String> FILES = List.of("f", "g", "h", "not utf-8 \377", "n".repeat(200));

    public enum Style {
        /** What builders write. It must never be declined. */
        ORDINARY,
        ODD,
        MALFORMED
    }

    private final Random random;
    private final Style style;
    private final Path outside;
    private final Set<String> used = new HashSet<>();
    private final List<String> linkable = new ArrayList<>();
    private TestTar tar = new TestTar();
    private boolean hasDevices;

    /** @param outside a folder with the file "f", at which links and names point */
    public RandomLayers(Random random, Style style, Path outside) {
        this.random = random;
        this.style = style;
        this.outside = outside;
    }

    /** Also generates the devices of base images. */
    RandomLayers withDevices() {
        hasDevices = true;
        return this;
    }

    public byte[] next(boolean isBottom) {
        tar = new TestTar();
        used.clear();
        linkable.clear();
        for (int count = 1 + random.nextInt(14); count > 0; count--) {
            if (style != Style.ORDINARY && random.nextInt(5) == 0) {
                addOdd();
            } else {
                addOrdinary(isBottom);
            }
            if (style == Style.MALFORMED && random.nextInt(8) == 0) {
                int offset = pick(0, 100, 106, 108, 114, 124, 134, 136, 156, 157, 257, 262, 263, 329, 345, 357, 508);
                tar.file(fileName(), "x")
                        .set(offset, pick("\0", " ", "8", "7", "\200", "\377", "/", "-", "+", "tar\0"));
            }
        }
        byte[] bytes = tar.bytes();
        if (style == Style.MALFORMED && random.nextInt(3) == 0) {
            int length = bytes.length - pick(1, 511, 512, 513, 1024, 1025, 1500, 1536, -1, -9216);
            bytes = Arrays.copyOf(bytes, Math.max(length, 0));
            if (bytes.length > 0 && random.nextBoolean()) {
                bytes[bytes.length - 1] ^= 1;
            }
        }
        return bytes;
    }

    private void addOrdinary(boolean isBottom) {
        String prefix = pick("", "", "./");
        String name = fileName();
        int kind = random.nextInt(12);
        if (kind < 3) {
            add('5', prefix + pick(FOLDERS) + "/", "", "");
        } else if (kind == 3 && !isBottom) {
            add('0', prefix + pick(FOLDERS) + "/.wh..wh..opq", "", "");
        } else if (used.add(name) || style != Style.ORDINARY) {
            if (kind == 4 || kind == 5) {
                add('0', prefix + name.replaceFirst("[^/]*$", ".wh.$0"), "", "");
                return;
            } else if (kind == 8 && hasDevices) {
                String number = pick("13", "19", "40", "51");
                tar.device(prefix + name)
                        .mode(pick(0666, 0620, 04600))
                        .set(116, "0000005")
                        .set(136, "00000001234");
                tar.set(329, "000000" + number.charAt(0)).set(337, "%07o".formatted(number.charAt(1) - '0'));
                if (style == Style.ORDINARY) {
                    return;
                }
            } else if (kind == 6) {
                add('2', prefix + name, pick("f", "../a", outside + "/f", "t".repeat(300)), "");
            } else if (kind == 7 && !linkable.isEmpty()) {
                add('1', prefix + name, prefix + pick(linkable), "");
            } else {
                int size = random.nextInt(60) == 0 ? 1_200_000 : pick(0, 1, 511, 512, 513, 5000);
                add('0', prefix + name, "", TestLayers.text(random, size));
            }
            linkable.add(name);
        }
    }

    private void addOdd() {
        String any = pick(fileName(), pick(FOLDERS), fileName() + "/f");
        String strange = pick("/" + any, any + "/", "./", "/", "", "a//b/./g", "../f", "a/../g", outside + "/f");
        switch (random.nextInt(11)) {
            case 0 -> add(pick('0', '\0', '2', '5', '6'), any, "b", "");
            case 1 -> add(pick('0', '\0', '5'), strange, "", "");
            case 2 -> add('1', any, linkable.isEmpty() || random.nextBoolean() ? strange : "/" + pick(linkable), "");
            case 3 -> {
                add('2', "out", pick(outside.toString(), "../".repeat(12) + outside, "a"), "");
                add(pick('0', '1', '5'), pick("out/f", "out", "in"), pick("out/f", "out"), "");
            }
            case 4 -> {
                String marker =
                        pick(".wh..wh..opq", ".wh.a", ".wh.c", ".wh.", ".wh..", ".wh...", ".wh..wh.x", ".wh.x/f");
                add(pick('0', '5', '2'), pick("", "a/", "a/c/d/") + marker, "", pick("", "", "data"));
            }
            case 5 ->
                tar.entry(
                        'g',
                        pick("pax_global_header", "tmp/GlobalHead.1", any),
                        "",
                        pick("", "13 comment=a\n", "8 uid=5\n"));
            case 6 -> add(pick('3', '4', '7', 'S', 'V', '6', '6'), any, "", "");
            case 7 ->
                tar.pax(Map.of(
                                pick("mtime", "atime", "uid", "gid", "size", "path"),
                                pick("", "-1", "0", "1.", "-1.5", "4294967295", "4294967296", "99999999999", "x")))
                        .file(any, "");
            case 8 ->
                tar.pax(Map.of(
                                "SCHILY.xattr."
                                        + pick(
                                                "trusted.overlay.opaque",
                                                "other.a",
                                                "security.a",
                                                "user.",
                                                "system.posix_acl_access",
                                                "system.posix_acl_default"),
                                pick("y", ACL, ACL)))
                        .entry(pick('0', '2', '5'), any, "f", "");
            case 9 -> tar.folder(pick(FOLDERS)).mode(02775).set(116, "0000062");
            default -> tar.longName(any).file("short", "x").set(257, pick("ustar  \0", "\0".repeat(8)));
        }
    }

    private void add(char type, String name, String link, String content) {
        Map<String, String> records = new HashMap<>();
        if (random.nextInt(4) == 0) {
            records.put("SCHILY.xattr.user." + pick("a", "b"), pick("", "1", "\0\377"));
        }
        if (random.nextInt(6) == 0 && type == '0') {
            records.put("SCHILY.xattr.security.capability", CAPABILITY);
        }
        if (random.nextInt(6) == 0) {
            records.putAll(Map.of("mtime", "1500000000.123456789", "uid", "3000000000"));
        }
        if (link.length() > 100) {
            records.put("linkpath", link);
        }
        if (name.length() > 100 && records.isEmpty()) {
            tar.longName(name);
        } else if (name.length() > 100) {
            records.put("path", name);
        }
        if (!records.isEmpty()) {
            tar.pax(records);
        }
        tar.entry(type, name.length() > 100 ? "short" : name, link.length() > 100 ? "short" : link, content)
                .mode(type == '5' ? pick(0755, 0700, 01777, 0555) : pick(0644, 0755, 0, 04755, 02711, 0100600))
                .set(108, "%07o".formatted(pick(0, 0, 1000)))
                .set(116, "%07o".formatted(pick(0, 0, 50)))
                .set(136, "%011o".formatted(random.nextInt(1_600_000_000)));
    }

    private String fileName() {
        return (random.nextInt(5) == 0 ? "" : pick(FOLDERS) + "/") + pick(FILES);
    }

    @SafeVarargs
    private <T> T pick(T... choices) {
        return choices[random.nextInt(choices.length)];
    }

    private <T> T pick(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }
}
