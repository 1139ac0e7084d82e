package ringpull.artifact;

import com.github.luben.zstd.ZstdInputStreamNoFinalizer;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import java.util.zip.GZIPInputStream;
import ringpull.artifact.PlacedLayer.State;
import ringpull.os.Descriptor;

/** Puts the files of one archive into a folder. What is there already stays as it is. */
final class Unpacking {
    private static final int ENTRIES_MAX = 1_000_000;
    private static final int STEP_BYTES = 1 << 16;
    private static final int NAME_CHARS_SHOWN = 100;

    private static final byte[] GZIP = {0x1f, (byte) 0x8b};
    private static final byte[] ZSTD = {0x28, (byte) 0xb5, 0x2f, (byte) 0xfd};

    private final TargetFolder target;
    private final RelativePath top;
    private int written;
    private int same;
    private int left;
    private String firstLeft = "";

    /** @param top all files must lie below it */
    Unpacking(TargetFolder target, RelativePath top) {
        this.target = target;
        this.top = top;
    }

    /** @throws IllegalArgumentException if a file would lie elsewhere */
    void run(InputStream packed) throws IOException {
        BufferedInputStream staysOpen = new BufferedInputStream(packed, STEP_BYTES) {
            @Override
            public void close() {}
        };
        try (InputStream plain = unzipped(staysOpen)) {
            run(new TarReader(plain));
        }
    }

    private static InputStream zstd(InputStream in) throws IOException {
        try {
            return new ZstdInputStreamNoFinalizer(in);
        } catch (LinkageError e) {
            throw new IOException(
                    "the library for zstd does not load from " + System.getProperty("java.io.tmpdir")
                            + ". If that is mounted noexec, set RINGPULL_JAVA_OPTS=-Djava.io.tmpdir=DIR",
                    e);
        }
    }

    private void run(TarReader archive) throws IOException {
        int entries = 0;
        for (Optional<TarReader.Entry> entry = archive.next(); entry.isPresent(); entry = archive.next()) {
            entries++;
            if (entries > ENTRIES_MAX) {
                throw new IOException("the archive has more than " + ENTRIES_MAX + " files");
            }
            put(entry.get(), archive.content());
        }
    }

    private static InputStream unzipped(BufferedInputStream in) throws IOException {
        in.mark(ZSTD.length);
        byte[] first = in.readNBytes(ZSTD.length);
        in.reset();
        if (Arrays.equals(first, ZSTD)) {
            return zstd(in);
        }
        boolean isGzip = first.length >= GZIP.length && Arrays.equals(first, 0, GZIP.length, GZIP, 0, GZIP.length);
        return isGzip ? new GZIPInputStream(in, STEP_BYTES) : in;
    }

    private void put(TarReader.Entry entry, InputStream content) throws IOException {
        RelativePath path = parse(entry.name());
        boolean isTop = path.equals(top) && entry.kind() == TarReader.Kind.FOLDER;
        if (!isTop && !path.isBelow(top)) {
            throw new IllegalArgumentException("the archive has a file outside of " + top + ": " + path);
        }
        switch (entry.kind()) {
            case FOLDER -> target.enter(path.names()).close();
            case FILE -> file(entry, path, content);
            case SYMBOLIC_LINK -> symbolicLink(path, entry.link());
            case HARD_LINK -> hardLink(path, parse(entry.link()));
            case OTHER -> leave(path, "is no file");
        }
    }

    private static RelativePath parse(String name) {
        try {
            return RelativePath.parse(name);
        } catch (IllegalArgumentException e) {
            String brief = name.length() <= NAME_CHARS_SHOWN ? name : name.substring(0, NAME_CHARS_SHOWN) + "…";
            throw new IllegalArgumentException("the archive has " + e.getMessage() + ": " + brief, e);
        }
    }

    private void file(TarReader.Entry entry, RelativePath path, InputStream content) throws IOException {
        place(path, (folder, _) -> write(entry, folder, path.name(), content), there -> isSame(there, entry, content));
    }

    /** It may go up only at its start, through real folders: behind another link, {@code ..} could lead anywhere. */
    private void symbolicLink(RelativePath path, String link) throws IOException {
        List<String> names = Stream.of(link.split("/", -1))
                .filter(name -> !name.isEmpty() && !name.equals("."))
                .toList();
        long up = names.stream().takeWhile(".."::equals).count();
        if (link.isEmpty()
                || link.startsWith("/")
                || names.lastIndexOf("..") >= up
                || up > path.folders().size() - top.names().size()) {
            leave(path, "is a link that may lead out of the folder");
            return;
        }
        Path to = Path.of(link);
        place(
                path,
                (_, there) -> Files.createSymbolicLink(there, to),
                there -> Files.isSymbolicLink(there)
                        && Files.readSymbolicLink(there).equals(to));
    }

    private void hardLink(RelativePath path, RelativePath link) throws IOException {
        if (!link.isBelow(top)) {
            leave(path, "is a link that leads out of the folder");
            return;
        }
        try (Descriptor folder = target.enter(link.folders())) {
            Path to = folder.path().resolve(link.name());
            if (!Files.isRegularFile(to, LinkOption.NOFOLLOW_LINKS)) {
                leave(path, "is a link to no file");
                return;
            }
            place(
                    path,
                    (_, there) -> Files.createLink(there, to),
                    there -> Files.isRegularFile(there, LinkOption.NOFOLLOW_LINKS) && Files.mismatch(there, to) < 0);
        }
    }

    private interface Maker {
        void make(Descriptor folder, Path there) throws IOException;
    }

    private interface Comparison {
        boolean isSame(Path there) throws IOException;
    }

    private void place(RelativePath path, Maker maker, Comparison comparison) throws IOException {
        try (Descriptor folder = target.enter(path.folders())) {
            Path there = folder.path().resolve(path.name());
            if (!Files.exists(there, LinkOption.NOFOLLOW_LINKS)) {
                maker.make(folder, there);
                written++;
            } else if (comparison.isSame(there)) {
                same++;
            } else {
                leave(path, "is another file there, and was left alone");
            }
        }
    }

    private static void write(TarReader.Entry entry, Descriptor folder, String name, InputStream content)
            throws IOException {
        try (NewFile file = NewFile.in(folder, name, entry.mode() | 0600)) {
            try (OutputStream out = file.output()) {
                content.transferTo(out);
            }
            file.place();
        }
    }

    private static boolean isSame(Path there, TarReader.Entry entry, InputStream content) throws IOException {
        if (!Files.isRegularFile(there, LinkOption.NOFOLLOW_LINKS) || Files.size(there) != entry.sizeBytes()) {
            return false;
        }
        try (InputStream existing = Files.newInputStream(there, LinkOption.NOFOLLOW_LINKS)) {
            byte[] expected = content.readNBytes(STEP_BYTES);
            while (expected.length > 0 && Arrays.equals(expected, existing.readNBytes(expected.length))) {
                expected = content.readNBytes(STEP_BYTES);
            }
            return expected.length == 0;
        }
    }

    private void leave(RelativePath path, String why) {
        left++;
        firstLeft = firstLeft.isEmpty() ? path + " " + why : firstLeft;
    }

    State state() {
        if (left > 0) {
            return State.FAILED;
        }
        return written == 0 && same > 0 ? State.SAME : State.UNPACKED;
    }

    String note() {
        String counts = "files written: " + written + ", already there: " + same;
        return left == 0 ? counts : firstLeft + "; " + counts + ", left out: " + left;
    }
}
