package ringpull.volume.list;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.files.PathFilter;
import ringpull.volume.list.TreeRules.OuterLinks;

/** What {@code ringpull add} takes from a folder. */
class FolderFilesTest {
    private static final TreeRules ALL_FILES = new TreeRules(PathFilter.ALL, OuterLinks.REFUSE, true);

    @TempDir
    Path temp;

    private Path top;

    @BeforeEach
    void createTop() throws IOException {
        top = mode(Files.createDirectory(temp.resolve("top")), 0755);
    }

    private static Path mode(Path path, int mode) throws IOException {
        return Files.setAttribute(path, "unix:mode", mode);
    }

    /** Creates the folders above it, whatever the umask is. */
    private Path place(String name) throws IOException {
        Path path = top.resolve(name).normalize();
        Path parent = path.resolveSibling("");
        if (!Files.exists(parent)) {
            mode(Files.createDirectory(place(parent.toString())), 0755);
        }
        return path;
    }

    private void files(String... names) throws IOException {
        for (String name : names) {
            mode(Files.writeString(place(name), name), 0644);
        }
    }

    private void link(String name, String target) throws IOException {
        Files.createSymbolicLink(place(name), Path.of(target));
    }

    private FolderFiles list(TreeRules rules) throws IOException {
        return FolderFiles.of(top, rules);
    }

    private static TreeRules outer(OuterLinks links) {
        return new TreeRules(PathFilter.ALL, links, false);
    }

    private static TreeRules without(String... patterns) {
        return new TreeRules(new PathFilter(List.of(), List.of(patterns)), OuterLinks.REFUSE, false);
    }

    private List<String> names(TreeRules rules) throws IOException {
        return list(rules).files().stream().map(FolderFiles.File::name).toList();
    }

    @Test
    void relativeLinksToListedTargetsStayAndOtherInnerLinksBecomeFiles() throws IOException {
        files("lib/a", "left-out");
        link("lib64", "lib");
        link("absolute", top + "/lib");
        link("around", "../top/lib/a");
        link("to-left-out", "left-out");
        link("to-absolute", "absolute/a");

        assertThat(list(without("left-out")).links()).isEqualTo(Map.of("lib64", "lib", "to-absolute", "absolute/a"));
        assertThat(names(without("left-out"))).containsExactly("absolute/a", "around", "lib/a", "to-left-out");
    }

    @Test
    void onlyTheLinkToAnEnvironmentsInterpreterMayLeaveIt() throws IOException {
        files("../python", "env/pyvenv.cfg");
        link("env/bin/python3.13", temp + "/python");
        link("env/bin/python", "python3.13");
        assertThat(list(TreeRules.DEFAULT).links()).containsOnlyKeys("env/bin/python", "env/bin/python3.13");
        assertThat(names(outer(OuterLinks.FOLLOW))).containsExactly("env/pyvenv.cfg");

        link("env/bin/tool", temp + "/python");
        link("bin/python", temp + "/python");
        link("through", top + "/env/bin/python");

        assertThatThrownBy(() -> list(TreeRules.DEFAULT))
                .hasMessageContainingAll("bin/python ->", "env/bin/tool ->", "through ->", "--links keep");
    }

    @ParameterizedTest
    @ValueSource(strings = {"../outside", "../outside/file", "TEMP/outside", "TEMP/outside/file"})
    void aLinkThatLeavesTheTreeNeedsADecision(String text) throws IOException {
        String target = text.replace("TEMP", temp.toString());
        files("own.gguf", "../outside/file");
        link("link", target);

        assertThatThrownBy(() -> list(TreeRules.DEFAULT)).hasMessageContaining("link -> " + target);
        assertThat(list(outer(OuterLinks.KEEP)).notes())
                .singleElement()
                .asString()
                .contains("loaders will refuse");
        assertThat(list(outer(OuterLinks.KEEP)).links()).isEqualTo(Map.of("link", target));
        assertThat(names(outer(OuterLinks.KEEP))).containsExactly("own.gguf");
        assertThat(names(outer(OuterLinks.FOLLOW))).contains(text.endsWith("file") ? "link" : "link/file");
        assertThat(list(without("link")).links()).isEmpty();
    }

    @Test
    void aLinkWithoutATargetStaysUnlessAModelWouldLackAFile() throws IOException {
        files("sub/a");
        link("libcuda.so", "/nowhere/libcuda.so.1");
        link("loop", "loop");
        assertThat(list(TreeRules.DEFAULT).links()).containsOnlyKeys("libcuda.so", "loop");
        assertThat(list(TreeRules.DEFAULT).notes()).singleElement().asString().contains("libcuda.so");

        link("sub/model.safetensors", "gone");
        assertThatThrownBy(() -> list(TreeRules.DEFAULT)).hasMessageContaining("sub/model.safetensors -> gone");
        files("model.gguf");
        assertThatThrownBy(() -> list(without("sub/"))).hasMessageContaining("libcuda.so ->");
    }

    @Test
    void aSnapshotsLinksIntoItsCacheBecomeFiles() throws IOException {
        String repository = "hub/models--org--name/";
        files(repository + "blobs/1", "hub/blobs/ab/2", "token");
        mode(top.resolve("hub/blobs/ab/2"), 0600);
        link(repository + "blobs/2", "../../blobs/ab/2");
        link(repository + "snapshots/c/config.json", "../../blobs/1");
        link(repository + "snapshots/c/deep/weights", "../../../blobs/2");
        link("latest", repository + "snapshots/c");
        top = top.resolve("latest");
        assertThat(names(TreeRules.DEFAULT)).containsExactly("config.json", "deep/weights");

        Files.createSymbolicLink(top.resolve("../../blobs/3"), Path.of("../../../token"));
        link("other", "../../blobs/3");
        assertThatThrownBy(() -> list(TreeRules.DEFAULT)).hasMessageContaining("links lead out");
        link("all", "../../blobs");
        assertThatThrownBy(() -> list(without("other"))).hasMessageContaining("all -> ../../blobs");
        link("lost", "../../blobs/4");
        assertThatThrownBy(() -> list(without("other"))).hasMessageContaining("lost is a broken link");
    }

    @Test
    void aWholeCacheKeepsItsLinksAndNeedsNoOption() throws IOException {
        String commit = "0".repeat(40);
        files("repository/refs/main", "repository/blobs/" + commit, "repository/trees/" + commit + ".json");
        mode(top.resolve("repository/blobs/" + commit), 0600);
        mode(top.resolve("repository/trees/" + commit + ".json"), 0600);
        link("repository/snapshots/c/config.json", "../../blobs/" + commit);

        assertThat(list(TreeRules.DEFAULT).links()).hasSize(1);
    }

    @ParameterizedTest
    @CsvSource({
        "model.safetensors,                 false",
        "unet/model.safetensors,            true",
        "model.pth,                         false",
        "paths.pth pip-25.dist-info/RECORD, true"
    })
    void onlyAModelsFolderHasNoTimes(String names, boolean keepsTimes) throws IOException {
        files(names.split(" ", -1));

        assertThat(list(TreeRules.DEFAULT).keepsTimes()).isEqualTo(keepsTimes);
    }

    @ParameterizedTest
    @CsvSource({
        "755, a=644 b=600,                                 b (mode 600)",
        "700, a=644 b=600,                                 b (mode 600)",
        "755, a=644 b=600 c=600 d=640,                     'b (mode 600), c (mode 600), d (mode 640)'",
        "750, a=640 b=600,                                 b (mode 600)",
        "755, a=644 d/b=644 d/c=600 d=700,                 d/ (mode 700)",
        "755, a=644 d/x.safetensors=600 d=700,             d/ (mode 700)",
        "755, x.safetensors=644 b=600,                     b (mode 600)",
        "700, a=644 b=600 x.safetensors=600 y.safetensors=600, b (mode 600)",
        "755, a=644 x.safetensors=600,",
        "755, a=600 b=600,",
        "755, a=666 b=444 c=755,",
        "700, a=600 d/b=644 d=700,",
        "700, a=644 d/b=644 d/c=644 d=700, d/ (mode 700)"
    })
    void whatIsMorePrivateThanTheRestIsRefused(String topMode, String modes, @Nullable String refused)
            throws IOException {
        for (String entry : modes.split(" ", -1)) {
            String[] parts = entry.split("=", 2);
            if (!Files.exists(top.resolve(parts[0]))) {
                files(parts[0]);
            }
            mode(top.resolve(parts[0]), Integer.parseInt(parts[1], 8));
        }
        mode(Files.createFile(top.resolve("lock")), 0600);
        mode(top, Integer.parseInt(topMode, 8));

        assertThat(names(ALL_FILES)).contains("lock");
        if (refused == null) {
            assertThat(names(TreeRules.DEFAULT)).isEqualTo(names(ALL_FILES));
        } else {
            assertThatThrownBy(() -> list(TreeRules.DEFAULT)).hasMessageContaining(": " + refused + ". ");
        }
    }

    @Test
    void anExcludedFolderIsNoObstacleUnlessALinkOpensIt() throws IOException {
        files("a", "secrets/key");
        mode(top.resolve("secrets"), 0700);
        assertThat(names(without("secrets/"))).containsExactly("a");
        assertThat(names(without("*key"))).containsExactly("a");

        link("opened", "secrets/key");

        assertThatThrownBy(() -> list(without("secrets/"))).hasMessageContaining("opened (mode 700)");
    }

    @Test
    void theFoldersOfGitAndOfTheHubsClientAreLeftOut() throws IOException {
        files(
                ".git/config",
                ".git/annex/objects/1",
                ".gitattributes",
                "sub/.git",
                ".cache/huggingface/a.lock",
                "sub/a");
        link("annexed", ".git/annex/objects/1");
        link("alias", ".git");
        link("cfg", ".git/config");
        link("cache", top + "/.cache");

        FolderFiles found = list(TreeRules.DEFAULT);

        assertThat(names(TreeRules.DEFAULT)).containsExactly(".gitattributes", "annexed", "sub/a");
        assertThat(found.links()).isEmpty();
        assertThat(found.emptyFolders()).isEmpty();
        assertThat(found.notes())
                .containsExactly(
                        "left out .cache/huggingface, .git, alias, cache/huggingface, cfg and 1 more, which only"
                                + " --all-files adds");
        assertThat(names(ALL_FILES)).hasSize(7);
    }
}
