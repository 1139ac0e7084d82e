package ringpull.volume.list;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Sets;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.Digest;
import ringpull.core.manifest.ContentPart;
import ringpull.host.os.FileStatus;
import ringpull.host.os.Inode;
import ringpull.inprocess.SmallFileTree;

class PackTest {
    private static final String DIGITS = Digest.of(new byte[1]).hex();
    private static final ContentPart EMPTY = ContentPart.file(Digest.of(new byte[0]), 0);

    @TempDir
    Path temp;

    private static FolderFiles.File file(String name, long sizeBytes) {
        return new FolderFiles.File(
                Path.of(name),
                name,
                new Inode(0, new FileStatus(0, 0, 0644, sizeBytes, Instant.EPOCH, Instant.EPOCH, false)));
    }

    private static List<FolderFiles.File> files(int count, long sizeBytes) {
        return IntStream.range(0, count)
                .mapToObj(number -> file("f" + number, sizeBytes))
                .toList();
    }

    @ParameterizedTest
    @ValueSource(longs = {0, 4_000, Pack.FILE_BYTES_MAX})
    void packsAreBoundedAndARemovedFileChangesFewOfThem(long sizeBytes) {
        List<FolderFiles.File> all = files(20_000, sizeBytes);
        List<Pack> before = Pack.of(all);
        assertThat(before.stream().flatMap(pack -> pack.files().stream()).toList())
                .isEqualTo(all);
        assertThat(before).allMatch(pack -> pack.files().size() <= 256 && pack.sizeBytes() <= Pack.BYTES_MAX);

        for (int removed = 0; removed < all.size(); removed += 1_999) {
            List<FolderFiles.File> fewer = new ArrayList<>(all);
            fewer.remove(removed);
            assertThat(Sets.difference(Set.copyOf(Pack.of(fewer)), Set.copyOf(before)))
                    .hasSizeLessThanOrEqualTo(3);
        }
    }

    /** The rules are part of the digests that users keep. */
    @Test
    void aPackedListKeepsItsDigest() throws IOException {
        FolderManifest list = new FolderManifest(true, true);
        for (Pack pack : Pack.of(files(6_000, 3_000))) {
            list.add(pack, EMPTY.digest(), Collections.nCopies(pack.files().size(), EMPTY.digest()));
        }
        list.add(file("f3 large", 1 << 20), EMPTY.digest());

        assertThat(list.store(Digest::of))
                .hasToString("sha256:52894f1928b001ad4b9b12b0f84fb6409da474ca5a8a4cb1fa8cbaf9102c0f6d");
    }

    @Test
    void aTreeIsPackedAboveFiveThousandSmallFilesCountingThoseBehindLinks() throws IOException {
        Path tree = SmallFileTree.unpacked(temp);
        Files.write(tree.resolve("large"), new byte[Pack.FILE_BYTES_MAX + 1]);
        Files.createSymbolicLink(tree.resolve("to-large"), Path.of("large"));
        FolderFiles single = FolderFiles.of(tree, TreeRules.DEFAULT);
        Files.createSymbolicLink(tree.resolve("to-small"), Path.of("lib/p0/m0.py"));
        FolderFiles packed = FolderFiles.of(tree, TreeRules.DEFAULT);

        assertThat(single.singleFiles()).hasSize(5_001);
        assertThat(single.links()).containsOnlyKeys("to-large");
        assertThat(packed.singleFiles()).extracting(FolderFiles.File::name).containsExactly("large");
        assertThat(packed.links()).containsOnlyKeys("to-large", "to-small");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "D 9 0 - a",
                "D 11 0 - a",
                "D -1 0 - a\nD 11 0 - b",
                "D 10 now - a",
                "D0 10 0 - a",
                "D 10 0 -"
            })
    void anAnnotationThatDoesNotDescribeItsPackGivesNoFile(String lines) {
        assertThat(Pack.files(ContentPart.file(EMPTY.digest(), 10), lines.replace("D", DIGITS)))
                .extracting(ArtifactLayer::form)
                .containsExactly(ArtifactLayer.Form.SKIPPED);
    }

    @ParameterizedTest
    @CsvSource({
        "a/link, ../b,      LINK",
        "link,   a/b,       LINK",
        "link,   ../b,      SKIPPED",
        "a/link, /etc,      SKIPPED",
        "a/link, other/../.., SKIPPED",
        "a/link, '',        SKIPPED",
        "../link, b,        SKIPPED"
    })
    void theWriterChecksEachLink(String name, String target, ArtifactLayer.Form form) {
        assertThat(ArtifactLayer.of(
                        List.of(EMPTY), List.of(Map.of(ArtifactLayer.TITLE, name, ArtifactLayer.LINK, target))))
                .extracting(ArtifactLayer::form)
                .containsExactly(form);
    }

    @Test
    void aLinkHasNoContentThatWouldBeRead() {
        assertThat(ArtifactLayer.of(
                        List.of(ContentPart.file(EMPTY.digest(), 3L << 30)),
                        List.of(Map.of(ArtifactLayer.TITLE, "a", ArtifactLayer.LINK, "b"))))
                .extracting(ArtifactLayer::form)
                .containsExactly(ArtifactLayer.Form.SKIPPED);
    }
}
