package ringpull.host.extract;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static ringpull.host.os.Libc.LIBC;

import java.io.IOException;
import java.net.URLDecoder;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.core.layer.Declined;
import ringpull.host.os.Descriptor;

/** Extracts and describes trees of files. */
final class Trees {
    private Trees() {}

    /** Extracts a blob, which is written to a file in this folder. */
    static ExtractedLayer extract(Extractor extractor, Path folder, byte[] blob, byte[] tar, boolean isBottom)
            throws IOException, InterruptedException {
        Path file = Files.write(Files.createTempFile(folder, "blob", ""), blob);
        try (Descriptor open = Descriptor.open(file)) {
            return extractor.extract(open, Digest.of(tar), isBottom);
        } finally {
            Files.delete(file);
        }
    }

    /** A line for each file, with all that a container can see but the access time. The times of the last hours count as equal. */
    static List<String> describe(Path root) throws IOException {
        Map<String, Path> paths = new TreeMap<>();
        try (Stream<Path> all = Files.walk(root)) {
            all.forEach(path -> paths.put(raw(path), path));
        }
        Map<Object, String> firstNames = new HashMap<>();
        List<String> lines = new ArrayList<>();
        for (Map.Entry<String, Path> entry : paths.entrySet()) {
            Path path = entry.getValue();
            String name = entry.getKey().substring(raw(root).length());
            Map<String, Object> status = Files.readAttributes(path, "unix:*", LinkOption.NOFOLLOW_LINKS);
            Instant modified = ((FileTime) status.getOrDefault("lastModifiedTime", FileTime.fromMillis(0))).toInstant();
            String content = Files.isSymbolicLink(path)
                    ? Files.readSymbolicLink(path).toString()
                    : Files.isRegularFile(path)
                            ? Digest.of(Files.readAllBytes(path)).brief()
                            : "";
            lines.add("%s %o %s:%s device=%s links=%s first=%s %s %s %s"
                    .formatted(
                            name,
                            (Integer) status.get("mode"),
                            status.get("uid"),
                            status.get("gid"),
                            status.get("rdev"),
                            status.get("nlink"),
                            firstNames.computeIfAbsent(status.get("ino"), _ -> name),
                            Duration.between(modified, Instant.now()).abs().toHours() < 3 ? "now" : modified,
                            attributes(entry.getKey()),
                            content));
        }
        return lines;
    }

    /** Only a path's URI has the bytes of a name that is not UTF-8. */
    private static String raw(Path path) {
        String encoded = path.toUri().getRawPath().replaceFirst("/$", "").replace("+", "%2B");
        return URLDecoder.decode(encoded, ISO_8859_1);
    }

    private static Map<String, String> attributes(String path) throws Declined {
        byte[] buffer = new byte[4096];
        int length = (int) Kernel.check(LIBC.llistxattr(Kernel.c(path), buffer, buffer.length), "list", path);
        Map<String, String> attributes = new TreeMap<>();
        for (String name : new String(buffer, 0, length, ISO_8859_1).split("\0", -1)) {
            if (!name.isEmpty()) {
                long size = LIBC.lgetxattr(Kernel.c(path), Kernel.c(name), buffer, buffer.length);
                attributes.put(name, HexFormat.of().formatHex(buffer, 0, (int) size));
            }
        }
        return attributes;
    }
}
