package ringpull.core.blob;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class SourceTest {
    private static final Digest DIGEST = Digest.of(new byte[1]);

    private static Grant grant(Source from, String authorization) {
        return new Grant(from, ContentKind.BLOB, DIGEST, "", 1, authorization);
    }

    /** Released nodes compute homes from these names, and have them in their indexes. */
    @ParameterizedTest
    @CsvSource({
        "Org/m/resolve/main/.gitattributes, x4frg/m/resolve/main/x2egitattributes",
        "api/models/x/tree/main?recursive=true, api/models/x78/tree/mainx3frecursivex3dtrue",
        "_a/b__c--d/$\\, x5fa/b_x5fc-x2dd/x24x5c",
        "a//b/, a/x2fbx2f"
    })
    void aHubPathHasTheWireNameOfEarlierReleases(String path, String escaped) {
        Source hub = new Source.Hub(path);

        assertThat(hub.wireName()).isEqualTo("hub.invalid/" + escaped);
        assertThat(Source.ofWire("hub.invalid/" + escaped)).contains(hub);
    }

    @Test
    void soHaveTheOtherSources() {
        Repository repository = new Repository("registry.test:5000", "team/app");
        PrivateSource granted = new PrivateSource(grant(repository, "Bearer a"));

        assertThat(Source.ofWire("registry.test:5000/team/app")).contains(repository);
        assertThat(Source.ofWire("url.invalid/0a")).contains(new Source.Url("0a"));
        assertThat(Source.ofWire("ring.invalid/blobs")).contains(Source.RING_ONLY);
        assertThat(granted.wireName()).isEqualTo("registry.test-5000.private.invalid/private");
        assertThat(Source.ofWire(granted.wireName())).contains(granted);
    }

    @Test
    void theLongestHubPathSurvivesTheWire() {
        ImageName name = new ImageName(new Source.Hub("@:".repeat(Source.Hub.CHARS_MAX / 2)), "now");

        assertThat(name.source().wireName()).hasSizeLessThanOrEqualTo(Source.WIRE_CHARS_MAX);
        assertThat(ImageName.ofWire(name.wireName())).isEqualTo(name);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "added",
                "hub.invalid/",
                "hub.invalid/ax",
                "hub.invalid/ax4",
                "hub.invalid/x0a",
                "url.invalid/a/b",
                "ring.invalid/a"
            })
    void otherTextIsNoSource(String text) {
        assertThat(Source.ofWire(text)).isEmpty();
    }

    /** Such a repository would have the wire name of another source, and skip its access checks. */
    @ParameterizedTest
    @ValueSource(strings = {"hub.invalid", "URL.invalid", "ring.invalid", "a.private.invalid"})
    void noRepositoryHasAReservedHost(String host) {
        assertThatIllegalArgumentException().isThrownBy(() -> new Repository(host, "a"));
    }

    @Test
    void peopleSeeTheNameThatTheyWouldType() {
        assertThat(new ImageName(new Source.Hub("Org/m/resolve/main/.gitattributes"), "now"))
                .hasToString("hf://Org/m@main/.gitattributes");
        assertThat(new Source.Hub("access/files/models/org/m")).hasToString("hf://org/m (files)");
        assertThat(new ImageName(Source.RING_ONLY, DIGEST.toString())).hasToString(DIGEST.toString());
    }

    @Test
    void noNameContainsACredential() {
        Grant grant = grant(new Source.Hub("org/m/resolve/main/a"), "Bearer secret");
        PrivateSource source = new PrivateSource(grant);

        assertThat(grant + grant.wireName() + source + source.wireName() + source.grants())
                .doesNotContain("secret");
    }
}
