package ringpull.api.mirror.hub;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.net.URI;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.UUID;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import ringpull.api.mirror.RawClient;
import ringpull.api.mirror.ScriptedFetch;
import ringpull.api.mirror.TestMirror;
import ringpull.catalog.grant.ScriptedAccess;
import ringpull.catalog.hub.Hub;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Source;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubReply;

/** The routes of the Xet protocol, request by request. {@link XetClientTest} runs the real client. */
class XetTest extends XetFixture {
    private static final String AGENT = "unknown/None; hf_hub/2.5.0";
    private static final String TOKEN = "Bearer good";

    private static String header(HttpResponse<?> response, String name) {
        return response.headers().firstValue(name).orElse("");
    }

    private String route(String... more) throws Exception {
        String[] headers =
                Stream.concat(Stream.of("User-Agent", AGENT), Stream.of(more)).toArray(String[]::new);
        return URI.create(header(mirror.head(FILE, headers), "x-xet-refresh-route"))
                .getRawPath();
    }

    private String token(String... headers) throws Exception {
        return "Bearer " + header(mirror.get(route(headers), headers), "x-xet-access-token");
    }

    private HttpResponse<byte[]> reconstruction(String token, String range) throws Exception {
        return mirror.get(
                "/hf/_xet/v2/reconstructions/" + WEIGHTS.digest().hex(), "Authorization", token, "Range", range);
    }

    /** The path of the file's xorbs, without the index. */
    private String xorbs(String token) throws Exception {
        JsonNode plan =
                new ObjectMapper().readTree(reconstruction(token, "bytes=0-0").body());
        return URI.create(plan.findValue("url").asText()).getPath().replaceFirst("0$", "");
    }

    @Test
    void xetIsOfferedWhereItWorks() throws Exception {
        assertThat(route()).endsWith("/team/model/resolve/" + COMMIT + "/weights.bin");
        assertThat(header(mirror.head(FILE, "User-Agent", "hf-hub/1.0 rust"), "x-xet-hash"))
                .isEmpty();
        assertThat(route("X-Forwarded-For", "192.0.2.1")).isEmpty();

        hubHas(WEIGHTS.digest(), TestMirror.STORE_LIMIT_BYTES / 2);
        assertThat(route()).as("a few of these fill the store").isEmpty();
        store();
        assertThat(route()).isNotEmpty();

        hubHas(Digest.of(new byte[1]), 60_000_000_000L);
        assertThat(mirror.get(route()).statusCode())
                .as("although it does not fit")
                .isEqualTo(200);
    }

    @Test
    void aBranchIsOfferedXetOnlyIfTheHubOffersItToo() throws Exception {
        HubAnswer usual = file(WEIGHTS.digest(), WEIGHTS.bytes().length);
        mirror.hub.answers(_ ->
                new Hub.Response(new HubAnswer(200, usual.headers(), usual.file(), new byte[0]), Optional.empty()));

        assertThat(route()).isEmpty();
        assertThat(header(mirror.head(FILE.replace("main", COMMIT), "User-Agent", AGENT), "x-xet-hash"))
                .isNotEmpty();
    }

    @Test
    void theRequestForATokenStartsTheDownloadUnlessTheFileIsAShard() throws Exception {
        hubHas(WEIGHTS.digest(), 8 << 20);
        String route = route();
        assertThat(mirror.blobs.startedEarly).isEmpty();

        assertThat(mirror.get(route.replace("weights", "weights-1-of-2")).statusCode())
                .isEqualTo(200);
        assertThat(mirror.blobs.startedEarly).isEmpty();

        assertThat(mirror.get(route).statusCode()).isEqualTo(200);
        assertThat(mirror.blobs.startedEarly).containsExactly(WEIGHTS.digest());
    }

    private String offerTo(String version) throws Exception {
        return header(mirror.head(FILE, "User-Agent", "unknown/None; hf_hub/" + version), "x-xet-hash");
    }

    @Test
    void aLoaderThatResumesFilesNeverChangesItsProtocol() throws Exception {
        store();
        assertThat(List.of(offerTo("0.36.0"), offerTo("1.17.0"), offerTo("None")))
                .containsOnly("");
        assertThat(List.of(offerTo("1.18.0"), offerTo("2.0.0.dev0"))).doesNotContain("");

        hubHas(WEIGHTS.digest(), 60_000_000_000L);
        assertThat(offerTo("0.36.0")).isNotEmpty();
    }

    @Test
    void xetNeedsAPathThatNamesTheCommit() throws Exception {
        store();
        String longest = FILE + "x".repeat(Source.Hub.CHARS_MAX - FILE.length());
        HttpResponse<byte[]> head = mirror.head(longest, "User-Agent", AGENT);
        assertThat(head.statusCode()).isEqualTo(200);
        assertThat(header(head, "x-xet-hash"))
                .as("too long with the commit in it")
                .isEmpty();

        HubAnswer usual = file(WEIGHTS.digest(), WEIGHTS.bytes().length);
        TreeMap<String, String> headers = new TreeMap<>(usual.headers());
        headers.put("x-repo-commit", "r17");
        mirror.hub.answers(
                _ -> new Hub.Response(new HubAnswer(200, headers, usual.file(), new byte[0]), Optional.empty()));
        assertThat(route()).as("the branch may move between two xorbs").isEmpty();
    }

    @Test
    void theReconstructionWaitsForVerification() throws Exception {
        restart(Duration.ofMillis(20));
        ScriptedFetch fetch =
                new ScriptedFetch(directory, WEIGHTS).sizeKnown("").release(2 * XORB);
        mirror.blobs.arriving(fetch);
        try (RawClient client = mirror.connect()
                .get("/hf/_xet/v2/reconstructions/" + WEIGHTS.digest().hex(), "Authorization: " + token())) {
            assertThat(client.readThrough("1\r\n \r\n".repeat(20))).doesNotContain("{");
            fetch.verify();
            assertThat(client.readThrough("\r\n0\r\n\r\n")).contains("\"terms\"");
        }
    }

    @Test
    void aXorbOfAnEvictedFileWaitsForVerification() throws Exception {
        restart(Duration.ofMillis(20));
        store();
        String xorbs = xorbs(token());
        byte[] expected = mirror.get(xorbs + 1).body();
        ScriptedFetch wrong = twoWrongXorbs();
        try (RawClient late = mirror.connect().get(xorbs + 1)) {
            assertThat(late.readHead().status()).isEqualTo(206);
            assertThat(expected).startsWith(late.read(Xorbs.HEADER_BYTES));
            store();
            wrong.fail(Reason.ORIGIN_INCONSISTENT, "wrong bytes");
            assertThat(late.read(expected.length - Xorbs.HEADER_BYTES))
                    .isEqualTo(Arrays.copyOfRange(expected, Xorbs.HEADER_BYTES, expected.length));
        }
    }

    @Test
    void tokensAndTheUrlsOfPublicFilesSurviveARestart() throws Exception {
        String cold = token("Authorization", TOKEN);
        store();
        String url = xorbs(cold);
        restart(TestMirror.LONG);
        store();

        assertThat(reconstruction(cold, "bytes=0-").statusCode()).isEqualTo(200);
        assertThat(mirror.get(url + 2).body())
                .hasSize(200_016)
                .endsWith(WEIGHTS.slice(2 * XORB + Xorbs.FRAME_BYTES, 2 * XORB + 200_000));
        assertThat(Base64.getUrlDecoder().decode(url.replaceAll(".*\\.|/", "")))
                .asString()
                .endsWith("weights.bin")
                .doesNotContain(TOKEN);
    }

    @Test
    void aTicketWithoutThePrefixIsRefused() throws Exception {
        store();
        String ticket = UUID.randomUUID() + " team/model/resolve/" + COMMIT + "/weights.bin";
        String token = Base64.getUrlEncoder().encodeToString(ticket.getBytes(StandardCharsets.US_ASCII));

        assertThat(reconstruction("Bearer " + token, "bytes=0-").statusCode()).isEqualTo(403);
        assertThat(mirror.get("/hf/_xet/token/" + ticket.replace(' ', '/')).statusCode())
                .isEqualTo(400);
    }

    @Test
    void aDamagedChunkIsNotSent() throws Exception {
        store();
        String xorbs = xorbs(token());
        mirror.blobs.verifiedEnds(1L << 20, 1L << 20, 0L, 0L, 0L);

        assertThat(mirror.get(xorbs + 0).statusCode()).isEqualTo(429);
        assertThat(mirror.answers(429, "damaged")).isOne();
    }

    @Test
    void everyRouteFollowsTheAccessRulesOfTheFile() throws Exception {
        Supplier<HubReply> refusal = () -> new HubReply(401, Map.of("x-error-code", "GatedRepo"), Optional.empty());
        HubReply allowed = new HubReply(302, Map.of(), Optional.of(file(WEIGHTS.digest(), WEIGHTS.bytes().length)));
        mirror.hub.answers(_ ->
                new Hub.Response(new HubAnswer(401, new TreeMap<>(), Optional.empty(), new byte[0]), Optional.empty()));
        mirror.hub.answersClients((_, credentials) -> credentials.equals(TOKEN) ? allowed : refusal.get());
        mirror.blobs.complete(directory, ScriptedAccess.NAMES.name(Source.Hub.HOST, WEIGHTS.digest()), WEIGHTS, "");
        String route = route("Authorization", TOKEN);
        String token = token("Authorization", TOKEN);
        String xorbs = xorbs(token);
        String path = "team/model/resolve/" + COMMIT + "/weights.bin";

        assertThat(mirror.get(xorbs + 2).statusCode()).isEqualTo(206);
        assertThat(mirror.get(xorbs.replaceFirst("[0-9a-f]{64}", "0".repeat(64)) + 2)
                        .statusCode())
                .as("makes the client ask for new URLs")
                .isEqualTo(403);
        assertThat(header(reconstruction(token, "bytes=0-"), "connection")).isEqualTo("close");
        assertThat(mirror.get(route).statusCode()).isEqualTo(401);
        assertThat(header(mirror.get(route, "Authorization", "Bearer bad"), "x-error-code"))
                .isEqualTo("GatedRepo");
        String madeUp = "Bearer " + new XetTicket(path, Optional.empty()).token();
        assertThat(reconstruction(madeUp, "bytes=0-").statusCode()).isEqualTo(401);

        mirror.hub.answersClients((_, _) -> refusal.get());
        mirror.now.updateAndGet(now -> now.plus(Duration.ofMinutes(16)));
        assertThat(mirror.get(xorbs + 2).statusCode()).isEqualTo(401);
    }

    @Test
    void aTokenOpensOneFileAndRangesMustFit() throws Exception {
        store();
        String token = token();
        String xorbs = xorbs(token);

        assertThat(mirror.get("/hf/_xet/v1/reconstructions/" + "a".repeat(64), "Authorization", token)
                        .statusCode())
                .isEqualTo(403);
        assertThat(reconstruction("Bearer !", "bytes=0-").statusCode()).isEqualTo(403);
        assertThat(reconstruction(token, "bytes=" + WEIGHTS.bytes().length + "-")
                        .statusCode())
                .isEqualTo(416);
        assertThat(mirror.get(xorbs + 3).statusCode()).isEqualTo(416);
        assertThat(mirror.get(xorbs + 0, "Range", "bytes=1-100").statusCode()).isEqualTo(416);
        assertThat(mirror.get("/hf/_xet/token/verified/api/whoami-v2").statusCode())
                .isEqualTo(400);
        assertThat(mirror.request("POST", "/hf/_xet/v1/shards").statusCode()).isEqualTo(405);
    }
}
