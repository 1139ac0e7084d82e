package ringpull.origin.oci;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.util.Arrays;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Grant;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.origin.OriginContract;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.http.HostileServer;

/** A distant registry is asked no more often than necessary. */
class RegistryRoundTripsTest extends HostileFixture {
    private static final Repository REPOSITORY = repository("registry.test");
    private static final String TOKEN = "Bearer good";

    private final AtomicInteger signature = new AtomicInteger();
    private HostileServer registry;
    private OciOrigin origin;

    @BeforeEach
    void start() throws IOException {
        HostileServer storage = plain((request, out) -> {
            if (request.target().equals("/" + signature)
                    && request.header("authorization").isEmpty()) {
                HostileServer.send(
                        out, 206, Arrays.copyOfRange(BYTES, 10, 20), "Content-Range: bytes 10-19/" + BYTES.length);
            } else {
                HostileServer.send(out, 403);
            }
        });
        registry = plain((request, out) -> {
            if (request.target().contains("/blobs/")
                    && request.header("authorization")
                            .filter(header -> header.equals(BASIC) || header.equals(TOKEN))
                            .isPresent()) {
                HostileServer.send(out, 307, "Location: " + storage.url() + "/" + signature);
            } else {
                HostileServer.send(out, 401, "WWW-Authenticate: Basic realm=\"r\"");
            }
        });
        origin = origin(withLogin(REPOSITORY.registry(), registry.url()), registry("storage.test", storage.url()));
    }

    /** Reads a range, and returns the number of requests that the registry has received for it. */
    private int read(Source source) throws Exception {
        int before = registry.requests().size();
        try (OriginStream stream = origin.openRun(source, DIGEST, new ByteRange(10, 10))) {
            assertThat(OriginContract.readAll(stream)).isEqualTo(Arrays.copyOfRange(BYTES, 10, 20));
        }
        return registry.requests().size() - before;
    }

    private static Grant grant(String authorization) {
        return new Grant(REPOSITORY, ContentKind.BLOB, DIGEST, "", BYTES.length, authorization);
    }

    @Test
    void aUrlIsReusedUntilItExpiresOrIsInDoubt() throws Exception {
        assertThat(read(REPOSITORY)).as("a challenge and a redirect").isEqualTo(2);
        assertThat(read(REPOSITORY)).isZero();

        signature.incrementAndGet();
        assertThat(read(REPOSITORY)).isOne();
        assertThat(read(REPOSITORY)).isZero();

        origin.forgetTokens(REPOSITORY);
        assertThat(read(REPOSITORY)).isOne();

        origin.markSuspect(REPOSITORY, DIGEST);
        assertThat(read(REPOSITORY)).isOne();
    }

    @Test
    void aUrlServesOnlyTheRightThatObtainedIt() throws Exception {
        read(REPOSITORY);
        assertThat(read(grant(TOKEN))).isOne();
        assertThat(read(grant(TOKEN))).isZero();

        assertThatThrownBy(() -> read(grant("Bearer other"))).isInstanceOf(OriginException.Denied.class);
        assertThatThrownBy(() -> read(grant(""))).isInstanceOf(OriginException.Denied.class);
        assertThat(read(new Repository(REPOSITORY.registry(), "team/other"))).isOne();
    }

    @Test
    void aChallengeAfterTheLoginIsNotTriedAgainWithGet() {
        assertThatThrownBy(() -> origin.resolve(REPOSITORY, "v1")).isInstanceOf(OriginException.Denied.class);

        assertThat(registry.requests())
                .filteredOn(request -> request.target().contains("/manifests/")
                        && request.header("authorization").isPresent())
                .map(HostileServer.Request::method)
                .containsExactly("HEAD");
    }

    @Test
    void aDeniedLookupHasTheChallengeForItsClient() throws Exception {
        HostileServer realm = plain((_, out) -> HostileServer.send(out, 200, "{\"token\":\"t\"}".getBytes(UTF_8)));
        String challenge = "Bearer realm=\"" + realm.url() + "/token\"";
        HostileServer closed = plain((_, out) -> HostileServer.send(out, 401, "WWW-Authenticate: " + challenge));
        OciOrigin anonymous = origin(registry(REPOSITORY.registry(), closed.url()));
        assertThatThrownBy(() -> anonymous.resolve(REPOSITORY, "v1")).isInstanceOf(OriginException.Denied.class);

        assertThat(anonymous.challenge(REPOSITORY, "v1")).contains(challenge);
        assertThat(closed.requests()).as("without and with a token").hasSize(2);

        assertThat(anonymous.challenge(REPOSITORY, "v1")).contains(challenge);
        assertThat(closed.requests()).hasSize(3);
    }
}
