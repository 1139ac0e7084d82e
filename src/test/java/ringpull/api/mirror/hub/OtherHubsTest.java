package ringpull.api.mirror.hub;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.origin.http.HostileServer.send;

import java.net.http.HttpResponse;
import java.security.MessageDigest;
import java.time.Duration;
import java.time.InstantSource;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import ringpull.catalog.hub.HubAccess;
import ringpull.catalog.tag.LocalTags;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.core.limits.Timeouts;
import ringpull.origin.OriginStream;
import ringpull.origin.http.HostileServer;
import ringpull.origin.http.HttpEnvironment;
import ringpull.origin.hub.HubAnswer;
import ringpull.origin.hub.HubOrigin;
import ringpull.origin.hub.HubPath;
import ringpull.origin.hub.ModelHub;

/** Hubs, mirrors and repositories that differ from the usual model on huggingface.co. */
class OtherHubsTest extends HubFixture {
    private static final String FILE = "team/model/resolve/main/config.json";
    private static final byte[] CONTENT = bytes("{}");

    private static String hash(String algorithm, String text) throws Exception {
        return HexFormat.of().formatHex(MessageDigest.getInstance(algorithm).digest(bytes(text)));
    }

    private Optional<Digest> digest(String path) throws Exception {
        return origin.ask(new HubPath(path)).file().map(HubAnswer.HubFile::digest);
    }

    @Test
    void everyKindOfHashInAnEtagIsUnderstoodAndKept() throws Exception {
        List<String> etags = List.of(
                hash("SHA-1", "{}"),
                hash("SHA-256", "{}"),
                hash("SHA-1", "blob 2\0{}"),
                hash("SHA-256", "blob 2\0{}"),
                "v7");
        for (String etag : etags) {
            String commit = hash("SHA-256", etag);
            handler = (_, out) -> send(out, 200, CONTENT, "ETag: \"" + etag + "\"", "X-Repo-Commit: " + commit);

            assertThat(digest(FILE)).as(etag).contains(Digest.of(CONTENT));
            assertThat(header(mirror.head("/hf/" + FILE), "etag")).isEqualTo('"' + etag + '"');
        }
    }

    @Test
    void aFileWithAnOpaqueEtagIsStreamedThrough() throws Exception {
        handler = (_, out) -> send(out, 200, CONTENT, "ETag: " + "c".repeat(64), "X-Repo-Commit: " + COMMIT);

        assertThat(mirror.get("/hf/" + FILE).body()).isEqualTo(CONTENT);
    }

    @Test
    void theCommitInARedirectCountsIfTheStorageSendsNone() throws Exception {
        handler = (request, out) -> {
            if (request.target().equals("/storage")) {
                send(out, 200, CONTENT, "ETag: \"of the storage\"");
            } else {
                send(out, 307, "Location: /storage", "X-Repo-Commit: " + COMMIT, "X-Linked-Etag: \"git\"");
            }
        };

        HttpResponse<byte[]> head = mirror.head("/hf/kernels/" + FILE);

        assertThat(header(head, "x-repo-commit")).isEqualTo(COMMIT);
        assertThat(header(head, "etag")).isEqualTo("\"git\"");
        assertThat(server.requests()).as("as many as a loader sends").hasSize(3);
    }

    @Test
    void aCommitThatArrivesLateIsFound() throws Exception {
        for (String path :
                List.of("/hf/team/model/resolve/" + COMMIT + "/a", "/hf/api/models/team/model/tree/" + COMMIT)) {
            handler = (_, out) -> send(out, 404, "X-Error-Code: RevisionNotFound");
            assertThat(mirror.head(path).statusCode()).isEqualTo(404);

            handler = (_, out) -> send(out, 200, bytes("[]"), "X-Repo-Commit: " + COMMIT);
            assertThat(mirror.head(path).statusCode()).isEqualTo(200);
        }
    }

    @Test
    void aMirrorThatLagsLeavesTheAnswerToTheHub() throws Exception {
        handler = (_, out) -> send(out, 404, "X-Error-Code: RevisionNotFound");
        HubAccess access = new HubAccess(LocalTags.access(InstantSource.system()));
        try (ModelHub hub = new ModelHub().with("config.json", CONTENT);
                HubOrigin both = new HubOrigin(
                        List.of(server.url(), hub.url()),
                        HttpEnvironment.real().with(Timeouts.STRETCHED),
                        access,
                        HubOrigin.Keeper.NONE)) {
            assertThat(both.ask(new HubPath(ModelHub.MODEL + "/resolve/main/config.json"))
                            .file())
                    .isPresent();
        }
    }

    @Test
    void aHubThatHidesPrivateModelsBehindA404GetsTheToken() throws Exception {
        handler = (request, out) -> send(out, request.header("authorization").isPresent() ? 200 : 404, CONTENT);

        assertThat(mirror.get("/hf/" + FILE, "Authorization", TOKEN).statusCode())
                .isEqualTo(200);
        assertThat(mirror.get("/hf/" + FILE).statusCode()).isEqualTo(404);
    }

    @Test
    void anUnknownRepositoryHasAnErrorCodeAndAnInvalidTokenHasNone() throws Exception {
        handler = (request, out) -> send(
                out,
                401,
                "X-Error-Message: Invalid "
                        + (request.header("authorization").isPresent()
                                ? "credentials in Authorization header"
                                : "username"));

        assertThat(header(mirror.head("/hf/" + FILE), "x-error-code")).isEqualTo("RepoNotFound");
        assertThat(header(mirror.get("/hf/api/models/team/model"), "x-error-code"))
                .isEqualTo("RepoNotFound");
        assertThat(header(mirror.head("/hf/" + FILE, "Authorization", TOKEN), "x-error-code"))
                .isEmpty();
    }

    @Test
    void theStorageIsAlwaysAskedForARange() throws Exception {
        handler = (request, out) -> {
            if (request.header("range").isEmpty()) {
                send(out, 400);
            } else {
                send(out, 206, CONTENT, "Content-Range: bytes 0-1/2");
            }
        };

        try (OriginStream stream = origin.open(new Source.Hub(FILE), ContentKind.BLOB, Digest.of(CONTENT), 0)) {
            assertThat(stream.sizeBytes()).isEqualTo(2);
        }
    }

    @Test
    void aUrlFromAnotherMemberIsUsedOnlyOnASiteThatTheHubHasNamed() throws Exception {
        HubPath path = new HubPath(FILE).at(COMMIT);
        handler = (_, out) -> send(out, 200, CONTENT);
        try (HostileServer other = HostileServer.plain((_, out) -> send(out, 200, CONTENT))) {
            origin.learn(
                    path,
                    HubAnswer.parse(
                            bytes("200\nfile: 2 " + Digest.of(CONTENT) + "\n\nlocation: " + other.url() + "/a")));

            origin.open(path.source().orElseThrow(), ContentKind.BLOB, Digest.of(CONTENT), 0)
                    .close();

            assertThat(other.requests()).isEmpty();
        }
    }

    @Test
    void anUnknownRequestKeepsItsHeadersInBothDirections() throws Exception {
        handler = (_, out) -> send(out, 401, "WWW-Authenticate: Basic");

        HttpResponse<byte[]> answer = mirror.get(
                "/hf/v2/team/model/manifests/latest", "User-Agent", "llama-cpp", "Accept", "application/json");

        assertThat(server.requests().getLast().header("user-agent")).contains("llama-cpp ringpull");
        assertThat(server.requests().getLast().header("accept")).contains("application/json");
        assertThat(header(answer, "www-authenticate")).isEqualTo("Basic");
    }

    @Test
    void aStorageThatRefusesHeadDoesNotMakeTheRepositoryPrivate() throws Exception {
        try (HostileServer storage =
                HostileServer.plain((request, out) -> send(out, request.method().equals("GET") ? 200 : 403, CONTENT))) {
            handler = (_, out) ->
                    send(out, 302, "Location: " + storage.url() + "/a", "X-Repo-Commit: " + COMMIT, "ETag: v1");

            assertThat(digest(FILE)).contains(Digest.of(CONTENT));
        }
    }

    @Test
    void aFileWithoutAnyLengthIsStreamedThrough() throws Exception {
        byte[] large = new byte[2 << 20];
        handler = (request, out) -> {
            HostileServer.head(out, 200, "X-Repo-Commit: " + COMMIT);
            out.write(bytes("\r\n"));
            out.write(large, 0, request.method().equals("GET") ? large.length : 0);
        };

        assertThat(mirror.get("/hf/" + FILE).body().length).isEqualTo(large.length);
    }

    @Test
    void hashesAppearWhenAModelIsNoLongerGated() throws Exception {
        String tree = "/hf/api/models/team/model/tree/" + COMMIT + "?recursive=true";
        handler = (_, out) -> send(out, 200, bytes("[{\"lfs\":{\"oid\":\"" + "*".repeat(64) + "\"}}]"));
        mirror.get(tree);
        handler = (_, out) -> send(out, 200, bytes("[]"));
        mirror.now.updateAndGet(now -> now.plus(Duration.ofMinutes(11)));

        assertThat(mirror.get(tree).body()).isEqualTo(bytes("[]"));
    }
}
