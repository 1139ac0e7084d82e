package ringpull.volume.pull;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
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
                folder -> folder.startsWith(share) ? Place.INSIDE : Place.OUTSIDE);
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
    void onlyLinksWhoseFilesAreInNoShareStayLinks() throws Exception {
        shell("""
            mkdir p ../local ../farm; touch blob ../local/python; ln -s ../share/blob ../farm/back
            cd p; ln ../blob hard; ln -s ../blob soft; ln -s ../../farm ../../local ../../missing /bin/sh .
            ln -s local/python python; ln -s missing chain
            """);

        ShareWalk.Tree tree = walk("p", PathFilter.ALL).run();

        assertThat(tree.files()).extracting(ListedPath::name).containsExactly("farm/back", "hard", "soft");
        assertThat(tree.files().stream().map(ListedPath::identity).distinct()).hasSize(1);
        assertThat(tree.links())
                .isEqualTo(Map.of(
                        "local",
                        temp.resolve("local"),
                        "python",
                        temp.resolve("local/python"),
                        "missing",
                        temp.resolve("missing"),
                        "chain",
                        temp.resolve("missing"),
                        "sh",
                        Path.of("/bin/sh")));
    }

    @ParameterizedTest
    @CsvSource({
        "ln -s missing x, broken link",
        "ln -s x x, broken link",
        "ln -s .. x, bad/x",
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
        shell("ln -s " + temp + "//scratch/ data");

        assertThat(walk("", PathFilter.ALL).run().links()).isEqualTo(Map.of("data", temp.resolve("scratch")));
    }
}
