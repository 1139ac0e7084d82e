package ringpull.volume.pull;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.core.files.PathFilter;
import ringpull.e2e.NeedsPrograms;
import ringpull.host.os.Descriptor;
import ringpull.origin.share.ShareFolder;
import ringpull.volume.pull.ShareClient.Place;

@NeedsPrograms("mkfifo")
class ShareWalkTest {
    @TempDir(factory = ShareFolder.class)
    private Path temp;

    private final Map<Path, Path> resolved = new HashMap<>();
    private Path share;

    @BeforeEach
    void createShare() throws IOException {
        share = Files.createDirectory(temp.resolve("share"));
    }

    private void shell(String script) throws IOException, InterruptedException {
        assertThat(new ProcessBuilder("sh", "-ec", "umask 022; " + script)
                        .directory(share.toFile())
                        .start()
                        .waitFor())
                .isZero();
    }

    private ShareWalk walk(String top, PathFilter filter) {
        return new ShareWalk(
                share.resolve(top),
                filter,
                resolved,
                folder -> folder.startsWith(share) ? Place.INSIDE : Place.OUTSIDE,
                Optional.empty());
    }

    @Test
    void aLinkToAFolderIsResolvedOnce() throws Exception {
        shell("mkdir 1 2; touch 1/w 2/w; ln -s 1 latest");
        ShareWalk named = walk("latest", PathFilter.ALL);
        ShareWalk above = walk("", new PathFilter(List.of("latest/"), List.of()));
        List<ShareWalk.Tree> first = List.of(named.run(), above.run());

        shell("ln -sfn 2 latest");

        assertThat(List.of(named.run(), above.run())).isEqualTo(first);
        ListedPath file = first.getFirst().files().getFirst();
        try (Descriptor open = file.open()) {
            file.checkUnchanged(open);
        }
        shell("touch 1/more");
        assertThat(named.run()).isNotEqualTo(first.getFirst());
    }

    @Test
    void linksOutOfTheTreeAreFollowedIfTheirFilesAreInAShare() throws Exception {
        shell("""
            mkdir p ../local ../farm; touch blob ../local/python; ln -s ../share/blob ../farm/back
            cd p; ln ../blob hard; ln -s ../blob soft; ln -s ../../farm ../../local ../../missing /bin/sh .
            ln -s local/python python; ln -s missing chain
            """);

        ShareWalk.Tree tree = walk("p", PathFilter.ALL).run();

        assertThat(tree.files()).extracting(ListedPath::name).containsExactly("farm/back", "hard", "soft");
        assertThat(tree.files().stream().map(ListedPath::identity).distinct()).hasSize(1);
        assertThat(tree.others().describe())
                .containsExactly(
                        "chain=missing",
                        "local=" + temp.resolve("local"),
                        "missing=../../missing",
                        "python=local/python",
                        "sh=/bin/sh");
        assertThat(tree.remarks()).hasSize(4).contains("chain stays a link to missing, which does not exist");
    }

    @ParameterizedTest
    @CsvSource({
        "ln -s $PWD x, bad/x",
        "mkfifo x, not a regular file",
        "touch $(printf \"caf\\351\"), caf%E9 is not valid in the encoding"
    })
    void anOddEntryFailsOnlyIfTheFilterCanSelectIt(String command, String message) throws Exception {
        shell("mkdir bad good; touch good/w; cd bad; " + command);

        assertThatThrownBy(walk("", PathFilter.ALL)::run).hasMessageContaining(message);
        for (PathFilter filter : List.of(
                new PathFilter(List.of("[g]o?d/*"), List.of()), new PathFilter(List.of("*w"), List.of("bad/")))) {
            ShareWalk walk = walk("", filter);
            assertThat(walk.run().files()).extracting(ListedPath::name).containsExactly("good/w");
            assertThat(walk.steps).as("the other folder is not entered").hasValue(4);
        }
    }

    @ParameterizedTest
    @CsvSource({
        "644 blobs/w, All",
        "640 blobs/w, Group",
        "604 blobs/w, Owner",
        "750 blobs, Group",
        "711 blobs, Owner",
        "700 p, Owner",
        "700 .., Owner"
    })
    void everyFolderOnTheWayLimitsTheReaders(String change, String expected) throws Exception {
        shell("chmod 755 . ..; mkdir p blobs; touch blobs/w; ln -s ../blobs/w p; chmod " + change);

        assertThat(walk("p", PathFilter.ALL)
                        .run()
                        .files()
                        .getFirst()
                        .readers()
                        .getClass()
                        .getSimpleName())
                .isEqualTo(expected);
    }

    @Test
    void allPathsThroughOneLinkLeadIntoOneFolder() throws Exception {
        shell("mkdir 1 2 p; touch 1/a 1/b 2/a 2/b; ln -s 1/ latest; ln -s ../latest//b p; ln -s ../latest/ p/all");
        var _ = walk("latest/a", PathFilter.ALL).run();

        shell("ln -sfn 2 latest");

        for (String name : List.of("latest/b", "p")) {
            assertThat(walk(name, PathFilter.ALL).run().files())
                    .isNotEmpty()
                    .allMatch(file -> file.real().startsWith(share.resolve("1")));
        }
    }

    @Test
    void aLinkThatLeavesTheShareMayEndWithASlash() throws Exception {
        shell("mkdir -p ../scratch/empty; ln -s " + temp + "//scratch/ data");

        assertThat(walk("", PathFilter.ALL).run().others().describe())
                .containsExactly("data=" + temp.resolve("scratch"));
    }

    @ParameterizedTest
    @CsvSource({
        "*, none, lib/a.bin lib/b.py lib64=lib run=lib64/b.py out/",
        "*, *.bin, lib/b.py lib64=lib run=lib64/b.py out/",
        "*.py, none, lib/b.py lib64=lib",
        "run, none, run",
        "lib64/, none, lib64/a.bin lib64/b.py",
        "*, lib64/, lib/a.bin lib/b.py run out/",
        "*, lib/b.py, lib/a.bin lib64/a.bin lib64/b.py run=lib64/b.py out/"
    })
    void aLinkStaysOnlyIfTheFilterSelectsItsTarget(String include, String exclude, String expected) throws Exception {
        shell("mkdir lib out; touch lib/a.bin lib/b.py; ln -s lib lib64; ln -s lib64/b.py run");

        assertThat(entries(walk("", new PathFilter(List.of(include), List.of(exclude)))))
                .isEqualTo(expected);
    }

    @Test
    void aLinkThatOnlySeemsToStayInTheTreeIsFollowed() throws Exception {
        shell("mkdir p far; touch x p/x; ln -s ../x far/up; cd p; ln -s ../far .; ln -s far/../x odd; ln -s ../p/x"
                + " back");

        assertThat(entries(walk("p", PathFilter.ALL))).isEqualTo("back far/up odd x");
    }

    @Test
    void theFilterAlsoCountsBehindAFurtherLink() throws Exception {
        shell("mkdir p far; touch far/w far/state; ln -s ../far p/step; ln -s step p/latest");

        assertThat(entries(walk("p", new PathFilter(List.of(), List.of("step/state")))))
                .isEqualTo("latest/state latest/w step/w");
    }

    @Test
    void theLocksAndRecordsOfAPulledFolderAreLeftOut() throws Exception {
        shell("touch w; mkdir -p .ringpull-0123456789abcdef.state/copy-1 sub/.ringpull-0123456789abcdef.lock");

        assertThat(entries(walk("", PathFilter.ALL))).isEqualTo("w sub/");
    }

    private static String entries(ShareWalk walk) throws IOException {
        ShareWalk.Tree tree = walk.run();
        return Stream.concat(
                        tree.files().stream().map(ListedPath::name),
                        tree.others().describe())
                .collect(Collectors.joining(" "));
    }
}
