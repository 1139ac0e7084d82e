package ringpull.api.mirror.hub;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static ringpull.origin.http.HostileServer.send;

import com.google.common.util.concurrent.Uninterruptibles;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import ringpull.api.mirror.TestMirror;
import ringpull.catalog.hub.HubFailed;
import ringpull.catalog.hub.ModelFiles;
import ringpull.catalog.hub.ModelName;
import ringpull.core.limits.Wait;
import ringpull.origin.http.HostileServer;

/** File lists of several pages, for loaders and for {@code pull}. */
class HubListTest extends HubFixture {
    private static final String TREE = "/api/models/team/model/tree/main";

    @Test
    void everyFormOfLinkLeadsBackToTheMirror() throws Exception {
        List<String> links = List.of(
                "<https://behind.invalid" + TREE + "?cursor=2>; rel=\"next\"",
                "<https://behind.invalid/prefix" + TREE + "?cursor=2>; rel=next",
                "<?cursor=2>; type=\"application/json\"; REL=\"last next\"",
                "</first>; rel=\"prev\", <" + TREE + "?cursor=2>;rel=\"next\"",
                "</first>; rel=\"prev\"\r\nLink: <main?cursor=2>; rel=\"next\"");
        String expected = "<http://127.0.0.1:" + mirror.address().getPort() + "/hf" + TREE + "?cursor=2>; rel=\"next\"";
        for (String link : links) {
            handler = (_, out) -> send(out, 200, bytes("[]"), "Link: " + link);
            assertThat(header(mirror.get("/hf" + TREE), "link")).as(link).isEqualTo(expected);
        }
        for (String link : links) {
            privately((_, out) -> send(out, 200, bytes("[]"), "Link: " + link));
            assertThat(header(mirror.get("/hf" + TREE, "Authorization", TOKEN), "link"))
                    .as(link)
                    .isEqualTo(expected);
        }
    }

    @Test
    void aLinkThatCannotBeFollowedIsAPermanentError() throws Exception {
        for (String url : List.of("https://behind.invalid/page2", "ftp://a/b", "?cursor=" + "a".repeat(5_000), TREE)) {
            handler = (_, out) -> send(out, 200, bytes("[]"), "Link: <" + url + ">; rel=\"next\"");

            HttpResponse<byte[]> response = mirror.get("/hf" + TREE);

            assertThat(response.statusCode()).as(url).isEqualTo(502);
            assertThat(header(response, "x-error-message")).contains("link to the next page");
        }
    }

    /** @param next the page after a page; negative after the last one */
    private void pages(IntFunction<String> body, IntFunction<Integer> next) {
        handler = (request, out) -> {
            if (request.target().contains("/revision/")) {
                send(out, 200, bytes("{\"siblings\": [{\"sha\": \"x\"}], \"sha\": \"" + COMMIT + "\"}"));
                return;
            }
            int at = request.target().indexOf("&page=");
            int page = at < 0 ? 0 : Integer.parseInt(request.target().substring(at + "&page=".length()));
            String link = "Link: <?cursor=" + "A".repeat(2_500) + "&page=" + next.apply(page) + ">; rel=\"next\"";
            send(out, 200, bytes(body.apply(page)), next.apply(page) < 0 ? "Age: 0" : link);
        };
    }

    private static String entry(int number) {
        return "{\"type\":\"file\",\"path\":\"" + number + "\",\"size\":1,\"lfs\":{\"oid\":\"" + "a".repeat(64)
                + "\"}}";
    }

    private ModelFiles files() throws HubFailed, InterruptedException {
        return ModelFiles.of(ModelName.parse("hf://team/model"), mirror.hub);
    }

    @Test
    void pullReadsAllPagesWithLongCursors() throws Exception {
        pages(page -> "[" + entry(page) + "]", page -> page < 24 ? page + 1 : -1);

        ModelFiles files = files();

        assertThat(files.commit()).isEqualTo(COMMIT);
        assertThat(files.files()).hasSize(25);
    }

    @Test
    void pullFailsIfALaterPageIsUnusable() {
        for (String second : List.of("[" + entry(1) + ",", "[" + entry(1), "{}", "")) {
            pages(page -> page == 0 ? "[" + entry(0) + "]" : second, page -> page == 0 ? 1 : -1);
            assertThatThrownBy(this::files).as(second).isInstanceOf(HubFailed.class);
        }
    }

    @Test
    void pullFailsIfThePagesFormALoop() {
        pages(page -> "[" + entry(page) + "]", page -> page == 1 ? 2 : 1);

        assertThatThrownBy(this::files).hasMessageContaining("loop");
    }

    @Test
    void pullNamesItsLimit() {
        pages(_ -> "[" + "{\"type\":\"file\",\"path\":\"a\"},".repeat(250_001) + "{}]", _ -> -1);

        assertThatThrownBy(this::files).hasMessageContaining("limit of 250000 files");
    }

    @Test
    void pullLooksUpEveryFileInGitAndRecordsItsDigest() throws Exception {
        String list = IntStream.range(0, 120)
                .mapToObj(i -> "{\"type\":\"file\",\"size\":1,\"path\":\"" + i + "\"}")
                .collect(Collectors.joining(",", "[", "]"));
        handler = (request, out) -> send(
                out,
                200,
                bytes(
                        request.target().contains("/resolve/")
                                ? "a"
                                : request.target().contains("/tree/") ? list : "{\"sha\":\"" + COMMIT + "\"}"));

        assertThat(files().files()).hasSize(120).allMatch(file -> file.digest().isPresent());
        int requests = server.requests().size();
        assertThat(files().record()).isPresent();
        assertThat(server.requests()).as("only the branch is resolved again").hasSize(requests + 1);
    }

    @Test
    void aListThatArrivesSlowlyIsRelayed() throws Exception {
        reopenWithStandard(Wait.HUB_BODY);
        CountDownLatch requests = new CountDownLatch(2);
        handler = (_, out) -> {
            requests.countDown();
            HostileServer.head(out, 200);
            out.write(bytes("\r\n["));
            while (!Uninterruptibles.awaitUninterruptibly(requests, Duration.ofMillis(100))) {
                out.write(' ');
                out.flush();
            }
            out.write(']');
        };

        assertThat(TestMirror.text(mirror.get("/hf" + TREE))).isEqualTo("[]");
    }

    @Test
    void anUnknownRevisionIsNotBlamedOnTheToken() {
        handler = (_, out) -> send(out, 404, "X-Error-Code: RevisionNotFound");

        assertThatThrownBy(this::files).hasMessageContaining("no such revision").hasMessageNotContaining("token");
    }
}
