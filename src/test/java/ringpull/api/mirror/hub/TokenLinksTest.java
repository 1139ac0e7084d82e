package ringpull.api.mirror.hub;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.origin.http.HostileServer.send;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.api.mirror.RawClient;
import ringpull.origin.http.HostileServer;

/** A client sends its token to the links in a response, so none of them may lead to a guessed address without TLS. */
class TokenLinksTest extends HubFixture {
    private static final String TREE = "/api/models/team/model/tree/main";
    private static final String FILE = "/team/model/resolve/" + COMMIT + "/weights.bin";
    private static final String SHA256 = "a".repeat(64);
    private static final String STORAGE = "https://storage.invalid/weights";

    /** Only Xet can deliver a file of this size. */
    private static final long SIZE = 60_000_000_000L;

    private static void answer(HostileServer.Request request, OutputStream out) throws IOException {
        String target = request.target();
        if (target.endsWith("/batch")) {
            send(out, 200, bytes("""
                {"objects":[{"oid":"%s","actions":{"download":{"href":"%s"}}}]}\
                """.formatted(SHA256, STORAGE)));
        } else if (target.equals(TREE)) {
            send(out, 200, bytes("[]"), "Link: <?cursor=2>; rel=\"next\"");
        } else if (target.contains("/tree/")) {
            send(out, 200, bytes("""
                [{"type":"file","path":"weights.bin","size":%d,"oid":"%s","lfs":{"oid":"%s","size":%1$d}}]\
                """.formatted(SIZE, COMMIT, SHA256)));
        } else if (target.startsWith("/api/")) {
            send(out, 200, bytes("{\"sha\":\"" + COMMIT + "\"}"));
        } else {
            send(
                    out,
                    302,
                    new byte[0],
                    "Location: " + STORAGE,
                    "X-Repo-Commit: " + COMMIT,
                    "X-Linked-Etag: \"" + SHA256 + "\"",
                    "X-Linked-Size: " + SIZE);
        }
    }

    /**
     * @param route the request's headers, separated by plus signs. PORT stands for the node's port
     * @param site with which the links begin. If it is empty, there is no absolute link to the node
     */
    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "true | Host: hub:PORT | http://hub:PORT",
                "true | Host: hub | ''",
                "true | Host: hub:8443 | ''",
                "true | Host: hub:PORT + Via: 1.1 proxy | ''",
                "true | Host: hub + X-Forwarded-Proto: http + X-Forwarded-Host: outer | ''",
                "true | Host: hub + Forwarded: proto=http;host=outer | ''",
                "true | Host: hub + X-Forwarded-Proto: https + X-Forwarded-Host: a@b | ''",
                "true | Host: hub + X-Forwarded-Proto: https + X-Ringpull-Url: outer | ''",
                "true | Host: hub + X-Forwarded-Proto: http + X-Ringpull-Url: https://outer/a/ | https://outer/a",
                "true | Host: hub:PORT + X-Ringpull-Url: http://outer:8080 | http://outer:8080",
                "true | Host: outer + X-Forwarded-Proto: https + X-Forwarded-Prefix: /models/ | https://outer/models",
                "true | Host: hub + X-Forwarded-Proto: https, http + X-Forwarded-Host: outer:1, inner |"
                        + " https://outer:1",
                "true | Host: hub + Forwarded: for=a;Proto=https; host=\"outer:1\", proto=http | https://outer:1",
                "false | Host: hub | http://hub",
                "false | Host: hub + X-Forwarded-Proto: http + X-Forwarded-Host: outer | http://outer"
            })
    void everyLinkBeginsWithASafeUrl(boolean hasToken, String route, String site) throws IOException {
        handler = TokenLinksTest::answer;
        String port = "" + mirror.address().getPort();
        String url = site.replace("PORT", port);
        String headers = route.replace("PORT", port).replace(" + ", "\r\n")
                + (hasToken ? "\r\nAuthorization: " + TOKEN : "")
                + "\r\nUser-Agent: hf_hub/2.9.0\r\nAccept-Encoding: identity\r\nConnection: keep-alive";
        String tokenPath = "/_xet/token/" + XetTicket.VERIFIED + FILE;

        assertThat(ask("GET " + TREE, headers, "").head.header("link")).startsWith("<" + url + TREE + "?cursor=2>");
        assertThat(ask("HEAD " + FILE, headers, "").head.header("x-xet-refresh-route"))
                .isEqualTo(url.isEmpty() ? "" : url + tokenPath);
        assertThat(ask("GET " + tokenPath, headers, "").body)
                .contains(url.isEmpty() ? "Set X-Ringpull-Url in the proxy" : "\"casUrl\":\"" + url + "/_xet\"");
        assertThat(ask("POST /team/model.git/info/lfs/objects/batch", headers, "{}").body)
                .contains("\"href\":\"" + (url.isEmpty() ? STORAGE : url + FILE) + "\"");
    }

    private record Response(RawClient.Head head, String body) {}

    private Response ask(String line, String headers, String body) throws IOException {
        try (RawClient client = mirror.connect()) {
            RawClient.Head head = client.send(line + " HTTP/1.1\r\n" + headers + "\r\nContent-Length: " + body.length()
                            + "\r\n\r\n" + body)
                    .readHead();
            String length = line.startsWith("HEAD") ? "" : head.header("content-length");
            byte[] content = client.read(length.isEmpty() ? 0 : Integer.parseInt(length));
            return new Response(head, new String(content, StandardCharsets.UTF_8));
        }
    }
}
