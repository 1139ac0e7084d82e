package ringpull.origin.oci;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static ringpull.origin.http.HostileServer.send;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.catalog.tag.LocalTags;
import ringpull.catalog.tag.MemoryTags;
import ringpull.catalog.tag.StoredGrantors;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.config.Config;
import ringpull.core.config.RegistryHosts;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.PublicContent;
import ringpull.origin.http.HostileServer;

/** A registry that redirects to another one, which requires tokens. */
class RedirectedRegistryTest extends HostileFixture {
    private static final String NAME = "registry.test";

    private HostileServer realm() throws IOException {
        return plain((_, out) -> send(out, 200, "{\"token\":\"anybody\"}".getBytes(UTF_8)));
    }

    private HostileServer second(HostileServer realm, String accepted) throws IOException {
        return plain((request, out) -> {
            if (!request.header("authorization").equals(Optional.of("Bearer " + accepted))) {
                send(out, 401, "WWW-Authenticate: Bearer realm=\"" + realm.url() + "/token\",service=second");
            } else if (request.target().contains("/blobs/")) {
                send(out, 200, BYTES);
            } else {
                sendManifest(request, out);
            }
        });
    }

    /** The first registry requires this node's password. */
    private OciOrigin behind(HostileServer second) throws IOException {
        HostileServer first = plain((request, out) -> {
            if (request.header("authorization").isPresent()) {
                send(out, 307, "Location: " + second.url() + request.target().replace("/v2/", "/v2/hosted/"));
            } else {
                send(out, 401, "WWW-Authenticate: Basic realm=first");
            }
        });
        return origin(withLogin(NAME, first.url()));
    }

    @Test
    void theSecondRegistryAndItsRealmGetNoLogin() throws Exception {
        HostileServer realm = realm();
        HostileServer second = second(realm, "anybody");
        OciOrigin origin = behind(second);

        assertThat(origin.resolve(repository(NAME), "v1").digest()).isEqualTo(MANIFEST_DIGEST);
        try (OriginStream blob = origin.open(repository(NAME), ContentKind.BLOB, DIGEST, 0)) {
            assertThat(blob.sizeBytes()).isEqualTo(BYTES.length);
        }

        assertThat(realm.requests()).singleElement().satisfies(request -> {
            assertThat(request.header("authorization")).isEmpty();
            assertThat(request.target()).contains("repository%3Ahosted%2Fteam%2Fimage%3Apull");
        });
        assertThat(second.requests())
                .noneMatch(request -> request.header("authorization").equals(Optional.of(BASIC)));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void itsRefusalWithdrawsNothing(boolean byRealm) throws Exception {
        OciOrigin origin = behind(second(byRealm ? plain((_, out) -> send(out, 403)) : realm(), "somebody"));

        assertThatThrownBy(() -> origin.resolve(repository(NAME), "v1"))
                .isInstanceOfSatisfying(
                        OriginException.Denied.class,
                        e -> assertThat(e.extent()).isEqualTo(OriginException.Extent.NONE));
        assertThatThrownBy(() -> origin.open(repository(NAME), ContentKind.BLOB, DIGEST, 0))
                .isInstanceOfSatisfying(
                        OriginException.Denied.class,
                        e -> assertThat(e.extent()).isEqualTo(OriginException.Extent.NONE));
    }

    private Config.Registry redirectingAll() throws IOException {
        HostileServer second = second(realm(), "anybody");
        return registry(
                NAME,
                plain((request, out) -> send(out, 307, "Location: " + second.url() + request.target()))
                        .url());
    }

    @Test
    void itsAnswersProveNoClientsTokenAndNothingPublic() throws Exception {
        OciOrigin origin = origin(redirectingAll());
        List<Digest> attested = new ArrayList<>();
        origin.observe(new PublicContent.Observer() {
            @Override
            public void served(PublicContent.Subject subject, Digest digest) {
                attested.add(digest);
            }
        });

        assertThat(origin.resolve(repository(NAME), "v1").digest()).isEqualTo(MANIFEST_DIGEST);

        assertThat(attested).isEmpty();
        assertThatThrownBy(() -> origin.find(repository(NAME), ContentKind.MANIFEST, "v1", "Bearer junk"))
                .isInstanceOf(OriginException.class);
        assertThatThrownBy(() ->
                        origin.findPublic(new PublicContent.Subject(repository(NAME), ContentKind.MANIFEST, "v1")))
                .isInstanceOf(OriginException.class);
    }

    @Test
    void itDoesNotReopenARepositoryThatTheFirstHasRefused() throws Exception {
        MemoryTags records = new MemoryTags();
        OciOrigin.Site site =
                new OciOrigin.Site(false, _ -> false, _ -> RegistryHosts.NONE, new StoredGrantors(records, clock));
        OciOrigin origin = closing(new OciOrigin(List.of(redirectingAll()), site, httpEnvironment()));
        LocalTags.access(records, clock).record(repository(NAME), false);

        assertThatThrownBy(() -> origin.resolve(repository(NAME), "v1")).isInstanceOf(OriginException.Denied.class);
    }
}
