package ringpull.api.mirror.hub;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class HubAddressTest {
    @ParameterizedTest
    @ValueSource(
            strings = {
                "api/repos/create",
                "gpt2/resolve/main/a/b",
                "datasets/team/data/resolve/main/a",
                "buckets/team/b/resolve/a",
                "team/model.git/info/lfs/objects/batch",
                "team/model/info/refs?service=git-upload-pack",
                "team/model/git-receive-pack",
                "_xet/v1/reconstructions/0",
                "oauth/token"
            })
    void theHubsPathsAreServedAtBothEndpoints(String path) {
        assertThat(HubAddress.of("/" + path)).contains(new HubAddress("/", path));
        assertThat(HubAddress.of("//" + path)).contains(new HubAddress("/", path));
        assertThat(HubAddress.of("/hf/" + path)).contains(new HubAddress("/hf/", path));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "/",
                "/v2/",
                "/v2/team/resolve/manifests/v1",
                "//v2/raw/blobs/x",
                "/v1/users/",
                "/token?scope=a/resolve/b",
                "/service/token",
                "/oauth2/token",
                "/api/v2.0/users",
                "http://mirror/v2/raw/manifests/v1"
            })
    void aRegistrysPathsAreNotForwarded(String uri) {
        assertThat(HubAddress.of(uri)).isEmpty();
    }
}
