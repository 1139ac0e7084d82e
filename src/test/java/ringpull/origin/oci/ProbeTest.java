package ringpull.origin.oci;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;
import ringpull.core.blob.ContentKind;
import ringpull.origin.OriginException;
import ringpull.origin.http.HostileServer;

/** The request that rechecks this node's access to a repository. */
class ProbeTest extends HostileFixture {
    private static final String NAME = "registry.test";

    @Test
    void aManifestIsProbedWithHeadAndABlobWithItsFirstByte() throws Exception {
        HostileServer server = plain(HostileFixture::sendManifest);
        OciOrigin origin = origin(registry(NAME, server.url()));

        origin.probe(repository(NAME), ContentKind.MANIFEST, MANIFEST_DIGEST);
        origin.probe(repository(NAME), ContentKind.BLOB, DIGEST);

        assertThat(server.requests()).extracting(HostileServer.Request::method).containsExactly("HEAD", "GET");
        assertThat(server.requests().getLast().header("range")).contains("bytes=0-0");
    }

    @Test
    void onlyTheRegistryItselfCanRefuse() throws Exception {
        HostileServer refusing = plain((request, out) -> HostileServer.send(out, 403));
        HostileServer server =
                plain((request, out) -> HostileServer.send(out, 307, "Location: " + refusing.url() + "/blob"));
        OciOrigin origin = origin(registry(NAME, server.url()), registry("storage.test", refusing.url()));

        assertThatThrownBy(() -> origin.probe(repository("storage.test"), ContentKind.BLOB, DIGEST))
                .isInstanceOf(OriginException.Denied.class);
        assertThatThrownBy(() -> origin.probe(repository(NAME), ContentKind.BLOB, DIGEST))
                .isInstanceOf(OriginException.Unreachable.class);
    }

    @Test
    void credentialsHaveAnIdAndAnonymousAccessHasNone() throws Exception {
        OciOrigin origin = origin(withLogin(NAME), registry("open.test"));

        assertThat(origin.credentialId(repository(NAME), true))
                .hasSize(4)
                .isNotEqualTo(origin.credentialId(repository(NAME), false));
        assertThat(origin.credentialId(repository("open.test"), true)).isEmpty();
        assertThat(origin.credentialId(repository("unnamed.test"), true)).isEmpty();
    }
}
