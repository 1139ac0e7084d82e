package ringpull.origin.url;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Timeouts;
import ringpull.demo.LocalServer;
import ringpull.origin.OriginException;
import ringpull.origin.http.HttpEnvironment;
import ringpull.origin.http.HttpPools;
import ringpull.origin.http.Reach;

/** Digest headers and checksum files, against a web server. */
class StatedDigestTest {
    private static final Digest DIGEST = Digest.of(new byte[] {1});
    private static final String HEX = DIGEST.hex();
    private static final String BASE64 = Base64.getEncoder().encodeToString(DIGEST.bytes());
    private static final String OTHER = Digest.of(new byte[] {2}).hex();
    private static final String CHECKSUM = "/my data.tar.sha256";
    private static final Page HTML = new Page(200, "\n<!DOCTYPE html><script src=\"/" + OTHER + ".js\">");

    @AutoClose
    private final HttpPools pools =
            new HttpPools("[[registry]]", HttpEnvironment.real().with(Timeouts.STRETCHED));

    private final Map<String, Page> pages = new ConcurrentHashMap<>(Map.of("/my data.tar", new Page(200, "x")));
    private volatile Page missing = new Page(404, "");
    private volatile Map<String, String> headers = Map.of();
    private volatile Charset charset = StandardCharsets.UTF_8;

    @AutoClose
    private final LocalServer server = LocalServer.start("/", this::answer);

    private record Page(int status, String text) {}

    private void answer(HttpExchange exchange) throws IOException {
        Page page = pages.getOrDefault(exchange.getRequestURI().getPath(), missing);
        headers.forEach(exchange.getResponseHeaders()::add);
        LocalServer.send(exchange, page.status, page.text.getBytes(charset));
    }

    private Optional<Digest> digest() throws OriginException, InterruptedException {
        UrlOrigin origin =
                new UrlOrigin((_, _) -> pools.named(), HttpEnvironment.real().with(Timeouts.STRETCHED));
        return origin.file(new FileLink(server.url() + "/my%20data.tar"), Reach.PUBLIC, Optional.empty())
                .digest();
    }

    @Test
    void readsEveryUsualEncoding() throws Exception {
        pages.put(CHECKSUM, new Page(200, Character.toString(0xfeff) + HEX.toUpperCase(Locale.ROOT) + "\r\n"));
        for (Charset each : List.of(StandardCharsets.UTF_8, StandardCharsets.UTF_16LE, StandardCharsets.UTF_16BE)) {
            charset = each;
            assertThat(digest()).as(each.name()).contains(DIGEST);
        }
    }

    @Test
    void readsEveryUsualFormat() throws Exception {
        for (String text : List.of(
                "sha256:" + HEX,
                BASE64,
                HEX + "  " + OTHER + ".tar",
                "# " + OTHER + "\n" + HEX + "  -",
                OTHER + "  old/my data.tar\n" + HEX + " *my data.tar",
                "SHA256 (a) = " + OTHER + "\nSHA256 (dist/my data.tar) = " + HEX,
                "SHA2-256(a)= " + OTHER + "\nSHA2-256(my data.tar)= " + HEX,
                "Algorithm Hash Path\n--- --- ---\nSHA256  " + OTHER + "  C:\\a\nSHA256  " + HEX + "  C:\\my data.tar",
                "Algorithm : SHA256\nHash      : " + HEX + "\nPath      : C:\\my data.tar",
                "SHA256 hash of file:\n" + HexFormat.ofDelimiter(" ").formatHex(DIGEST.bytes()) + "\nCertUtil: done")) {
            pages.put(CHECKSUM, new Page(200, text));
            assertThat(digest()).as(text).contains(DIGEST);
        }
    }

    @Test
    void failsIfTheChecksumFileIsUnusable() {
        for (Page page : List.of(
                new Page(200, ""),
                new Page(200, HEX.substring(1)),
                new Page(200, HEX + "  a\n" + OTHER + "  b"),
                new Page(200, HEX + " ".repeat(300_000)),
                HTML,
                new Page(403, ""),
                new Page(500, ""))) {
            pages.put(CHECKSUM, page);
            assertThatThrownBy(this::digest)
                    .isInstanceOf(OriginException.class)
                    .hasMessageContainingAll("data.tar.sha256", "--sha256");
        }
    }

    @Test
    void recognizesOtherWaysOfReportingAMissingFile() throws Exception {
        for (Page page : List.of(HTML, new Page(403, "<Error/>"), new Page(200, "{\"error\": \"not found\"}"))) {
            missing = page;
            assertThat(digest()).as(page.toString()).isEmpty();
        }

        missing = HTML;
        pages.put(CHECKSUM, new Page(200, "damaged"));
        assertThatThrownBy(this::digest).isInstanceOf(OriginException.Malformed.class);
    }

    @Test
    void readsHeaders() throws Exception {
        for (Map<String, String> each : List.of(
                Map.of("Repr-Digest", "sha-512=:AAAA:, sha-256=:" + BASE64 + ":"),
                Map.of("Digest", "SHA-256=" + BASE64),
                Map.of("Digest", "sha-256=" + HEX, "X-Checksum-Sha256", HEX))) {
            headers = each;
            assertThat(digest()).as(each.toString()).contains(DIGEST);
        }

        headers = Map.of("Digest", "md5=AAAA");
        assertThat(digest()).isEmpty();
    }

    @Test
    void failsIfHeadersAreMalformedOrDisagree() {
        for (Map<String, String> each : List.of(
                Map.of("Repr-Digest", "sha-256=:short:"),
                Map.of("Digest", "sha-256="),
                Map.of("X-Checksum-Sha256", HEX.substring(1)),
                Map.of("Digest", "sha-256=" + BASE64, "X-Checksum-Sha256", OTHER))) {
            headers = each;
            assertThatThrownBy(this::digest)
                    .as(each.toString())
                    .isInstanceOf(OriginException.Malformed.class)
                    .hasMessageContaining("--sha256");
        }
    }

    @Test
    void readsTheChecksumOfS3UnlessItIsOfParts() throws Exception {
        headers = Map.of("x-amz-checksum-sha256", BASE64);
        assertThat(digest()).contains(DIGEST);

        headers = Map.of("x-amz-checksum-sha256", BASE64 + "-3");
        assertThat(digest()).isEmpty();
    }
}
