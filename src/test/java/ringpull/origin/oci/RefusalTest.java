package ringpull.origin.oci;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static ringpull.origin.http.HostileServer.send;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.catalog.tag.LocalTags;
import ringpull.catalog.tag.RecordedOrigin;
import ringpull.catalog.tag.RepositoryAccess;
import ringpull.catalog.tag.Tags;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.config.Config;
import ringpull.core.limits.Timeouts;
import ringpull.origin.OriginException;
import ringpull.origin.http.HostileServer;
import ringpull.store.TagRecords;

/** Which responses of a registry withdraw a tag or a repository, and which count as an outage. */
class RefusalTest extends HostileFixture {
    private static final String NAME = "registry.test";

    private RepositoryAccess access = LocalTags.access(InstantSource.system());
    private volatile HostileServer.Handler handler = HostileFixture::sendManifest;

    @BeforeEach
    void reset() {
        access = LocalTags.access(InstantSource.system());
        handler = HostileFixture::sendManifest;
    }

    private URI server() throws IOException {
        return plain((request, out) -> handler.answer(request, out)).url();
    }

    /** The tag v1 has been resolved once. */
    private LocalTags tags(Config.Registry registry) throws Exception {
        RecordedOrigin origin = new RecordedOrigin(origin(registry), access);
        LocalTags tags = closing(LocalTags.of(origin, access, Duration.ofDays(1), Timeouts.STRETCHED));
        assertThat(resolves(tags, "v1")).isTrue();
        return tags;
    }

    private static boolean resolves(Tags tags, String tag) throws InterruptedException {
        return tags.resolve(new ImageName(repository(NAME), tag)) instanceof Tags.TagOutcome.Resolved;
    }

    /** The lookup fails, because this is no outage. */
    private void assertWithdrawn(Tags tags, boolean tag, boolean repository) throws InterruptedException {
        assertThat(resolves(tags, "v1")).isFalse();
        assertRecorded(tags, tag, repository);
    }

    private void assertRecorded(Tags tags, boolean tag, boolean repository) throws InterruptedException {
        assertThat(access.status(repository(NAME)).isRefusal()).isEqualTo(repository);
        handler = (_, out) -> send(out, 503, "Retry-After: 60");
        assertThat(resolves(tags, "v1")).as("in an outage").isEqualTo(!tag);
    }

    private static HostileServer.Handler withRealm(URI realm) {
        return (request, out) -> {
            if (request.header("authorization").isPresent()) {
                sendManifest(request, out);
            } else {
                send(out, 401, "WWW-Authenticate: Bearer realm=\"" + realm + "/token\"");
            }
        };
    }

    @ParameterizedTest
    @CsvSource({
        "401, '', X-Other: 1, true",
        "403, denied, Content-Type: text/plain, true",
        "404, {}, Content-Type: application/json, true",
        "401, <html>, WWW-Authenticate: Basic realm=x, true",
        "401, '', Content-Type: text/html, false",
        "403, blocked, Content-Type: text/html; charset=utf-8, false",
        "403, <!DOCTYPE html>, X-Other: 1, false",
        "404, <html>, X-Other: 1, false"
    })
    void aWebPageWithdrawsNothing(int status, String body, String header, boolean counts) throws Exception {
        Tags tags = tags(registry(NAME, server()));

        handler = (request, out) ->
                send(out, status, (request.method().equals("HEAD") ? "" : body).getBytes(UTF_8), header);

        assertWithdrawn(tags, counts, counts && status != 404);
    }

    @ParameterizedTest
    @CsvSource({"412, true", "404, true", "200, false"})
    void theRefusalOfARepositorysProbeWithdrawsItsManifest(int status, boolean isWithdrawn) throws Exception {
        Config.Registry registry = registry(NAME, server());
        Tags tags = tags(registry);
        Digest manifest = ((Tags.TagOutcome.Resolved) tags.resolve(new ImageName(repository(NAME), "v1"))).digest();
        RecordedOrigin origin = new RecordedOrigin(origin(registry), access);

        if (isWithdrawn) {
            handler = (_, out) -> send(out, status);
            assertThatThrownBy(() -> origin.probe(repository(NAME), ContentKind.MANIFEST, manifest))
                    .isInstanceOf(OriginException.class);
        } else {
            origin.probe(repository(NAME), ContentKind.MANIFEST, manifest);
        }

        assertRecorded(tags, isWithdrawn, false);
    }

    @ParameterizedTest
    @ValueSource(ints = {403, 404})
    void anErrorBehindARedirectWithdrawsNothing(int status) throws Exception {
        Tags tags = tags(registry(NAME, server()));
        URI storage = plain((_, out) -> send(out, status)).url();

        handler = (_, out) -> send(out, 307, "Location: " + storage + "/manifest");

        assertWithdrawn(tags, false, false);
    }

    @ParameterizedTest
    @CsvSource({"503, 401, true", "429, 404, false"})
    void anOutageOfOneEndpointIsNoRefusalByAnother(int first, int last, boolean isOutage) throws Exception {
        Tags tags =
                tags(registry(NAME, server(), plain((_, out) -> send(out, last)).url()));

        handler = (_, out) -> send(out, first);

        assertThat(resolves(tags, "v1")).isEqualTo(isOutage);
        assertRecorded(tags, false, false);
    }

    @ParameterizedTest
    @CsvSource({"404, text/plain, false", "403, text/html, false", "403, text/plain, true"})
    void aTokenServerCanDenyButNotDelete(int status, String type, boolean counts) throws Exception {
        Tags tags = tags(registry(NAME, server()));

        handler = withRealm(
                plain((_, out) -> send(out, status, "Content-Type: " + type)).url());

        assertThat(resolves(tags, "v1")).as("only the 404 is an outage").isEqualTo(status == 404);
        assertRecorded(tags, counts, counts);
    }

    @Test
    void aTokenServerCanSayThatTheRepositoryIsGone() throws Exception {
        Tags tags = tags(registry(NAME, server()));
        byte[] error = "{\"errors\":[{\"code\":\"NAME_UNKNOWN\"}]}".getBytes(UTF_8);

        handler = withRealm(plain((_, out) -> send(out, 404, error, "Content-Type: application/json"))
                .url());

        assertThat(resolves(tags, "v1")).isFalse();
    }

    @Test
    void aBrokenDockerConfigWithdrawsNothing(@TempDir Path folder) throws Exception {
        Path file = Files.writeString(folder.resolve("config.json"), "{");
        Tags tags = tags(new Config.Registry(
                NAME,
                List.of(server()),
                Optional.empty(),
                Optional.of(file),
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                Config.Access.AUTO,
                false));

        handler = (_, out) -> send(out, 401, "WWW-Authenticate: Basic realm=x");
        assertThat(resolves(tags, "v1")).isFalse();
        Files.writeString(file, "{}");

        assertRecorded(tags, false, false);
    }

    @Test
    void oneBlockedImageDoesNotWithdrawItsRepository() throws Exception {
        Tags tags = tags(registry(NAME, server()));
        assertThat(resolves(tags, "v2")).isTrue();

        handler = (request, out) -> {
            if (request.target().endsWith("/v1")) {
                send(out, 403);
            } else {
                sendManifest(request, out);
            }
        };

        assertThat(resolves(tags, "v1")).isFalse();
        assertThat(resolves(tags, "v2")).isTrue();
        assertRecorded(tags, true, false);
        assertThat(resolves(tags, "v2")).isTrue();
    }

    @ParameterizedTest
    @ValueSource(ints = {412, 451})
    void aBlockedImageIsWithdrawnByItsDigestToo(int status) throws Exception {
        Tags tags = tags(registry(NAME, server()));

        handler = (_, out) -> send(out, status);

        assertWithdrawn(tags, true, false);
        assertThat(resolves(tags, MANIFEST_DIGEST.toString())).isFalse();
    }

    @Test
    void anotherManifestOrAWebPageIsNoAnswer() throws Exception {
        Tags tags = tags(registry(NAME, server()));

        assertThat(resolves(tags, Digest.of(new byte[1]).toString())).isFalse();
        handler = (request, out) -> send(
                out, 200, (request.method().equals("HEAD") ? "" : "<html>").getBytes(UTF_8), "Content-Type: text/html");

        assertWithdrawn(tags, false, false);
    }

    @Test
    void theDigestOfZerosWithdrawsNothing() throws Exception {
        Tags tags = tags(registry(NAME, server()));
        handler = (_, out) -> send(out, 404);

        assertThat(resolves(tags, TagRecords.REPOSITORY)).isFalse();

        assertRecorded(tags, false, false);
    }

    @Test
    void aProbeDoesNotUseACachedToken() throws Exception {
        handler = (_, out) -> send(out, 200, "{\"token\":\"t\",\"expires_in\":3600}".getBytes(UTF_8));
        OciOrigin origin = origin(registry(NAME, plain(withRealm(server())).url()));
        origin.resolve(repository(NAME), "v1");

        handler = (_, out) -> send(out, 401);

        assertThatThrownBy(() -> origin.probe(repository(NAME), ContentKind.MANIFEST, MANIFEST_DIGEST))
                .isInstanceOf(OriginException.Denied.class);
    }

    @Test
    void aLookupWhileTheDaemonStopsFailsWithoutAWithdrawal() throws Exception {
        LocalTags tags = tags(registry(NAME, server()));
        tags.close();

        assertThat(resolves(tags, "v1")).isFalse();
        assertThat(access.status(repository(NAME)).isRefusal()).isFalse();
    }

    @Test
    void aManifestAboveTheLimitIsDeclinedAndIsNoFailureOfTheRegistry() throws Exception {
        handler = (_, out) -> send(out, 200, new byte[(4 << 20) + 1]);
        OciOrigin origin = origin(registry(NAME, server()));

        assertThatThrownBy(() -> origin.resolve(repository(NAME), "v1"))
                .isInstanceOfSatisfying(
                        OriginException.class, e -> assertThat(e.reason()).isEqualTo(Reason.TOO_LARGE));
    }
}
