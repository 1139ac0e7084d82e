package ringpull.origin.hub;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.LongRun;
import ringpull.core.blob.Digest;
import ringpull.origin.hub.CommitFiles.Entry;

/** The file list of a commit, and the answers that come from it. */
class CommitFilesTest {
    private static final String COMMIT = ModelHub.COMMIT;
    private static final String API = "api/models/team/model/";
    private static final Digest DIGEST = Digest.of(new byte[] {1});
    private static final ObjectMapper JSON = new ObjectMapper();

    private static Entry lfs(String path) {
        return new Entry(path, false, 1, "a".repeat(40), Optional.of(DIGEST), 130);
    }

    private static Entry inGit(String path) {
        return new Entry(path, false, 1, "b".repeat(40), Optional.empty(), -1);
    }

    private static Optional<CommitFiles> build(Stream<Entry> entries) {
        CommitFiles.Builder builder = new CommitFiles.Builder();
        entries.forEach(builder::add);
        return builder.build(COMMIT);
    }

    private static Optional<HubAnswer> ask(CommitFiles files, String path) {
        return HubQuestion.of(new HubPath(path)).flatMap(question -> CommitAnswers.answer(files, question));
    }

    private static List<String> paths(CommitFiles files, String first) throws IOException {
        List<String> paths = new ArrayList<>();
        for (Optional<String> page = Optional.of(first); page.isPresent(); ) {
            HubAnswer answer = ask(files, page.get()).orElseThrow();
            paths.addAll(JSON.readTree(answer.body()).findValuesAsText("path"));
            page = answer.header("link").map(link -> link.substring(1, link.indexOf('>')));
        }
        return paths;
    }

    private static byte[] bytes(CommitFiles files) {
        byte[] bytes = new byte[files.bytes().remaining()];
        files.bytes().get(bytes);
        return bytes;
    }

    @Test
    void foldersAreListedWithoutTheirNeighbours() throws IOException {
        CommitFiles files = build(Stream.of("a/b/c", "a.json", "a/b.txt", "a0", "a/ü +", "z")
                        .map(CommitFilesTest::lfs))
                .orElseThrow();

        assertThat(paths(files, API + "tree/main")).containsExactly("a", "a.json", "a0", "z");
        assertThat(paths(files, API + "tree/main/a/?recursive=False")).containsExactly("a/b", "a/b.txt", "a/ü +");
        assertThat(paths(files, API + "tree/main/a%2Fb?recursive=True")).containsExactly("a/b/c");
        assertThat(paths(files, API + "paths-info/main?paths=a%2F%C3%BC+%2B&paths=none&paths=a"))
                .containsExactly("a/ü +", "a");
        assertThat(ask(files, "team/model/resolve/main/a/%C3%BC%20+").flatMap(HubAnswer::file))
                .isPresent();
        for (String missing : List.of(API + "tree/main/z", API + "tree/main/b", "team/model/resolve/main/a")) {
            assertThat(ask(files, missing).orElseThrow().isMissingEntry())
                    .as(missing)
                    .isTrue();
        }
        assertThat(ask(files, "team/model/resolve/main/./z"))
                .as("the hub may normalize it")
                .isEmpty();
        assertThat(ask(files, API + "tree/main?cursor=hubs")).isEmpty();
    }

    @Test
    @LongRun
    void aHundredThousandFilesWithLongNamesAreListedInPages() throws IOException {
        String name = "Quantised-Model-Name-".repeat(6);
        CommitFiles files = build(IntStream.range(0, 100_000).mapToObj(i -> lfs("data/" + name + i)))
                .orElseThrow();

        assertThat(Set.copyOf(paths(files, API + "tree/main?recursive=true"))).hasSize(100_001);
        byte[] info = ask(files, API + "revision/main").orElseThrow().body();
        assertThat((Object) ask(files, "api/models/TEAM/model").orElseThrow().body())
                .withFailMessage("each request has its own copy")
                .isSameAs(info);
        assertThat(files.find("data/" + name + 77_777)).contains(lfs("data/" + name + 77_777));
    }

    @Test
    void aFileInGitIsAnsweredOnceItsDigestIsKnown() throws IOException {
        CommitFiles listed = build(Stream.of(inGit("config.json"))).orElseThrow();
        String hubs = "{\"siblings\":[{}],\"tags\":[\"x\"],\"sha\":\"" + COMMIT + "\"}";
        RepositoryInfo info = RepositoryInfo.read(new ByteArrayInputStream(hubs.getBytes(UTF_8)))
                .orElseThrow();

        CommitFiles pulled = CommitFiles.parse(bytes(listed.with(info.metadata(), Map.of("config.json", DIGEST))));

        assertThat(ask(listed, "gpt2/resolve/main/config.json")).isEmpty();
        assertThat(ask(pulled, "gpt2/resolve/main/config.json").orElseThrow().headers())
                .containsEntry("etag", '"' + "b".repeat(40) + '"')
                .containsEntry("x-repo-commit", COMMIT);
        JsonNode answer = JSON.readTree(
                ask(pulled, "api/models/gpt2?blobs=true").orElseThrow().body());
        assertThat(answer.at("/tags/0").asText()).isEqualTo("x");
        assertThat(answer.path("siblings").toString())
                .isEqualTo("[{\"rfilename\":\"config.json\",\"blobId\":\"" + "b".repeat(40) + "\",\"size\":1}]");
    }

    @Test
    void aListThatCannotAnswerForTheHubIsNotBuilt() {
        Entry emptyFolder = new Entry("weights", true, 0, "", Optional.empty(), -1);
        Entry masked = new Entry("a", false, 1, "", Optional.empty(), 130);

        assertThat(build(Stream.of(inGit("a"), emptyFolder))).isEmpty();
        assertThat(build(Stream.of(masked))).isEmpty();
        assertThat(build(Stream.of(inGit("a"), inGit("a")))).isEmpty();
        assertThat(build(IntStream.range(0, 10_000).mapToObj(i -> inGit("a".repeat(3_000) + i))))
                .isEmpty();
    }

    @Test
    void damagedListsFromMembersAreRejectedOrHarmless() {
        byte[] good = bytes(build(Stream.of(lfs("a"), inGit("b/c"))).orElseThrow());

        assertThatThrownBy(() -> CommitFiles.parse(Arrays.copyOf(good, good.length - 1)))
                .isInstanceOf(IllegalArgumentException.class);
        for (int i = 0; i < good.length; i++) {
            byte[] damaged = good.clone();
            damaged[i] ^= (byte) 0x80;
            CommitFiles files;
            try {
                files = CommitFiles.parse(damaged);
            } catch (IllegalArgumentException e) {
                continue;
            }
            assertThat(ask(files, API + "tree/main?recursive=true")).isPresent();
        }
    }
}
