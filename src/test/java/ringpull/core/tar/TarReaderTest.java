package ringpull.core.tar;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.core.layer.Declined;

class TarReaderTest {
    private static List<TarEntry> read(byte[] archive, boolean isStrict) throws IOException {
        ByteArrayInputStream in = new ByteArrayInputStream(archive);
        TarReader reader = isStrict ? TarReader.strict(in) : TarReader.lenient(in);
        List<TarEntry> entries = new ArrayList<>();
        for (Optional<TarEntry> entry = reader.next(); entry.isPresent(); entry = reader.next()) {
            entries.add(entry.get());
        }
        return entries;
    }

    @Test
    void anEntryHasAllFieldsOfItsHeaders() throws IOException {
        byte[] archive = new TestTar()
                .pax(Map.of(
                        "uid", "3000000",
                        "uname", "",
                        "mtime", "-1.2500000009",
                        "atime", "7",
                        "SCHILY.xattr.security.capability", "\1\0\377\n"))
                .file("ping", "elf")
                .mode(0104755)
                .set(116, "\200\0\0\0\0\0\1\0")
                .set(265, "alice")
                .set(345, "usr/bin")
                .device("null")
                .longName("n".repeat(200))
                .link("short", "target")
                .set(124, "00000000777")
                .set(136, "\377".repeat(12))
                .file("caf\303\251 caf\351", "")
                .bytes();

        List<TarEntry> entries = read(archive, true);

        TarEntry file = entries.getFirst();
        assertThat(entries)
                .extracting(TarEntry::name)
                .containsExactly("usr/bin/ping", "null", "n".repeat(200), "café caf" + (char) 0xdce9);
        assertThat(file.mode()).isEqualTo(04755);
        assertThat(file.owner()).isEqualTo(new TarEntry.Owner(3_000_000, 256, "alice", ""));
        assertThat(file.times())
                .isEqualTo(new TarEntry.Times(
                        Instant.ofEpochMilli(-1250), Optional.of(Instant.ofEpochSecond(7)), Optional.empty()));
        assertThat(file.attributes().get("security.capability")).containsExactly(1, 0, -1, '\n');
        assertThat(new String(archive, (int) file.offset(), (int) file.sizeBytes(), ISO_8859_1))
                .isEqualTo("elf");
        assertThat(entries.get(1))
                .extracting(TarEntry::type, TarEntry::deviceMajor, TarEntry::deviceMinor)
                .containsExactly(TarEntry.Type.CHARACTER_DEVICE, 1L, 3L);
        assertThat(entries.get(2))
                .extracting(
                        TarEntry::link,
                        TarEntry::sizeBytes,
                        link -> link.times().modified())
                .containsExactly("target", 0L, Instant.ofEpochSecond(-1));
        assertThat(entries.getLast().offset()).isEqualTo(archive.length - 1024);
    }

    @Test
    void anAmbiguousArchiveIsRefusedAsALayerAndAcceptedAsAnArtifact() throws IOException {
        for (TestTar archive : List.of(
                new TestTar().pax(Map.of("path", "a")).longName("b").file("c", ""),
                new TestTar().pax(Map.of("path", "b")).pax(Map.of("path", "a")).file("c", ""),
                new TestTar()
                        .pax(Map.of("path", "a"))
                        .entry('g', "global", "", "")
                        .file("c", ""),
                new TestTar().entry('x', "pax", "", "9 path=a!").file("c", ""),
                new TestTar().pax(Map.of("uid", "root", "mtime", "now")).file("a", ""),
                new TestTar().file("a", "").set(108, "root"),
                new TestTar().file("a/", ""),
                new TestTar().file("a", "").zeros().file("hidden", ""))) {
            assertThatIOException()
                    .isThrownBy(() -> read(archive.bytes(), true))
                    .isInstanceOfSatisfying(
                            Declined.class, e -> assertThat(e.kind()).isEqualTo(Declined.Kind.UNSUPPORTED));
            assertThat(read(archive.bytes(), false))
                    .singleElement()
                    .matches(entry -> entry.name().matches("a/?"));
        }
    }

    @Test
    void aDamagedArchiveIsAlwaysRefused() {
        byte[] wrongSum = new TestTar().file("a", "").bytes();
        wrongSum[0]++;
        Stream.of(
                        wrongSum,
                        Arrays.copyOf(new TestTar().file("a", "abc").bytes(), 514),
                        new TestTar().pax(Map.of("size", "-1")).file("a", "").bytes(),
                        new TestTar()
                                .entry('x', "pax", "", "6 a=b\n9223372036854775802 a=b\n")
                                .file("a", "")
                                .bytes(),
                        new TestTar()
                                .pax(Map.of("GNU.sparse.major", "1"))
                                .file("a", "")
                                .bytes(),
                        new TestTar()
                                .entry('x', "pax", "", "99 path=a\n")
                                .file("a", "")
                                .bytes(),
                        new TestTar()
                                .longName("a".repeat(1 << 20))
                                .file("a", "")
                                .bytes())
                .forEach(archive -> {
                    assertThatIOException().isThrownBy(() -> read(archive, true));
                    assertThatIOException().isThrownBy(() -> read(archive, false));
                });
    }

    @Test
    void anArchiveMayEndWithItsLastFile() throws IOException {
        assertThat(read(Arrays.copyOf(new TestTar().file("a", "abc").bytes(), 515), true))
                .hasSize(1);
    }
}
