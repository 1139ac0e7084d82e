package ringpull.origin.oci;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static ringpull.origin.http.HostileServer.send;

import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.catalog.tag.MemoryTags;
import ringpull.catalog.tag.StoredGrantors;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Repository;
import ringpull.core.config.Config;
import ringpull.core.config.RegistryHosts;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.origin.OriginException;
import ringpull.origin.http.HostileServer;
import ringpull.origin.http.HttpEnvironment;

/** A registry behind a cache that fails. */
class CachedRegistryTest extends HostileFixture {
    private static final String NAME = "registry.test";
    private static final Repository REPOSITORY = repository(NAME);
    private static final HostileServer.Handler DOWN = (_, _) -> {
        throw new HostileServer.Reset();
    };

    private MemoryTags records = new MemoryTags();
    private volatile HostileServer.Handler cache = HostileFixture::sendManifest;
    private volatile HostileServer.Handler registry = HostileFixture::sendManifest;
    private Config.Registry table = registry(NAME);

    @BeforeEach
    void startServers() throws IOException {
        records = new MemoryTags();
        cache = HostileFixture::sendManifest;
        registry = HostileFixture::sendManifest;
        table = registry(
                NAME,
                plain((request, out) -> cache.answer(request, out)).url(),
                plain((request, out) -> registry.answer(request, out)).url());
    }

    /** Each call is a restart of the daemon. */
    private OciOrigin start() throws IOException {
        HttpEnvironment http = httpEnvironment();
        OciOrigin.Site site = new OciOrigin.Site(
                false, _ -> false, _ -> RegistryHosts.NONE, new StoredGrantors(records, http.clock()));
        return closing(new OciOrigin(List.of(table), site, http));
    }

    private static HostileServer.Handler status(int status) {
        return (_, out) -> send(out, status);
    }

    private static OriginException.Extent refusal(OciOrigin origin, String tag) {
        return assertThrows(OriginException.class, () -> origin.resolve(REPOSITORY, tag))
                .extent();
    }

    @ParameterizedTest
    @CsvSource({"404, REFERENCE", "403, REPOSITORY"})
    void theRegistryWithdrawsItsOwnGrantWhileTheCacheIsDown(int status, OriginException.Extent extent)
            throws Exception {
        cache = DOWN;
        start().resolve(REPOSITORY, "v1");
        registry = status(status);

        assertThat(refusal(start(), "v1")).isEqualTo(extent);
    }

    @Test
    void aCheckOfTheAccessNoticesThatTheRepositoryHasBecomePrivate() throws Exception {
        cache = DOWN;
        OciOrigin origin = start();
        origin.resolve(REPOSITORY, "v1");
        registry = status(403);

        assertThat(assertThrows(
                                OriginException.class,
                                () -> origin.probe(REPOSITORY, ContentKind.MANIFEST, MANIFEST_DIGEST))
                        .extent())
                .isEqualTo(OriginException.Extent.REPOSITORY);
    }

    @ParameterizedTest
    @CsvSource({"404", "403"})
    void whatOnlyTheCacheHadSurvivesItsOutage(int status) throws Exception {
        OciOrigin origin = start();
        cache = status(404);
        origin.resolve(REPOSITORY, "public");
        cache = HostileFixture::sendManifest;
        origin.resolve(REPOSITORY, "own");
        cache = DOWN;
        registry = status(status);

        assertThat(refusal(origin, "own")).isEqualTo(OriginException.Extent.NONE);
        assertThat(refusal(origin, "public")).isEqualTo(OriginException.Extent.REFERENCE);
    }

    @Test
    void theCacheWithdrawsNothingWhileTheRegistryIsDown() throws Exception {
        OciOrigin origin = start();
        origin.resolve(REPOSITORY, "v1");
        cache = status(403);
        registry = DOWN;

        assertThat(refusal(origin, "v1")).isEqualTo(OriginException.Extent.NONE);
    }

    @Test
    void aCacheThatStaysDownIsAProblemUntilItAnswers() throws Exception {
        OciOrigin origin = start();
        cache = DOWN;
        origin.resolve(REPOSITORY, "v1");
        assertThat(origin.problems()).isEmpty();

        now = now.plus(EndpointWatch.LASTING);
        origin.resolve(REPOSITORY, "v1");
        assertThat(origin.problems()).map(Problem::type).containsExactly(ProblemType.ENDPOINT_DOWN);

        cache = status(404);
        origin.resolve(REPOSITORY, "v1");
        assertThat(origin.problems()).isEmpty();
    }

    @Test
    void theProblemOfACacheEndsWithoutARequestOfAClient() throws Exception {
        OciOrigin origin = start();
        cache = DOWN;
        origin.resolve(REPOSITORY, "v1");
        now = now.plus(EndpointWatch.LASTING);
        origin.resolve(REPOSITORY, "v1");

        cache = status(502);
        origin.recheck();
        assertThat(origin.problems()).hasSize(1);

        cache = HostileFixture::sendManifest;
        origin.recheck();
        assertThat(origin.problems()).isEmpty();
    }

    @Test
    void aCacheThatRefusesWhatTheRegistryServesIsAProblem() throws Exception {
        OciOrigin origin = start();
        cache = (_, out) -> send(out, 401, "WWW-Authenticate: Basic realm=cache");
        registry = status(403);
        assertThat(refusal(origin, "v1")).isEqualTo(OriginException.Extent.REPOSITORY);
        assertThat(origin.problems()).isEmpty();

        registry = HostileFixture::sendManifest;
        origin.resolve(REPOSITORY, "v1");
        assertThat(origin.problems()).map(Problem::type).containsExactly(ProblemType.ENDPOINT_REFUSES);

        cache = HostileFixture::sendManifest;
        origin.resolve(REPOSITORY, "v1");
        assertThat(origin.problems()).isEmpty();
    }
}
