package ringpull.origin.oci;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.config.Config;
import ringpull.core.limits.Tasks;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.origin.OriginException;
import ringpull.origin.http.HostileServer;

/** A registry whose token server knows one password, and whose repositories below {@code public/} need none. */
class RejectedLoginTest extends HostileFixture {
    private static final String NAME = "registry.test";

    private final List<String> failedLogins = new CopyOnWriteArrayList<>();
    private Path dockerConfig = Path.of("");
    private volatile String accepted = BASIC;

    private OciOrigin origin(Path folder, boolean hasTokens) throws IOException {
        failedLogins.clear();
        accepted = BASIC;
        dockerConfig = folder.resolve("config.json");
        setPassword("old");
        HostileServer server = plain((request, out) -> answer(request, out, hasTokens));
        return origin(new Config.Registry(
                NAME,
                List.of(server.url()),
                Optional.empty(),
                Optional.of(dockerConfig),
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                Config.Access.AUTO,
                false));
    }

    private void setPassword(String password) throws IOException {
        Files.writeString(
                dockerConfig,
                "{\"auths\": {\"" + NAME + "\": {\"username\": \"puller\", \"password\": \"" + password + "\"}}}");
    }

    private void answer(HostileServer.Request request, OutputStream out, boolean hasTokens) throws IOException {
        String sent = request.header("authorization").orElse("");
        String target = request.target();
        String challenge = hasTokens
                ? "WWW-Authenticate: Bearer realm=\"http://"
                        + request.header("host").orElseThrow() + "/token\""
                : "WWW-Authenticate: Basic realm=\"test\"";
        if (sent.startsWith("Basic ") && !sent.equals(accepted)) {
            failedLogins.add(target);
            HostileServer.send(out, 401, challenge);
        } else if (target.contains("closed")) {
            HostileServer.send(out, 401, challenge);
        } else if (target.endsWith("/missing")) {
            HostileServer.send(out, 404);
        } else if (target.startsWith("/token")) {
            HostileServer.send(
                    out, 200, ("{\"token\": \"" + (sent.isEmpty() ? "anybody" : "user") + "\"}").getBytes(UTF_8));
        } else if (sent.equals("Bearer user")
                || sent.equals(BASIC)
                || (target.contains("public") && (!hasTokens || !sent.isEmpty()))) {
            sendManifest(request, out);
        } else {
            HostileServer.send(out, 401, challenge);
        }
    }

    private static Digest resolve(OciOrigin origin, String path) throws OriginException, InterruptedException {
        return origin.resolve(new Repository(NAME, path), "v1").digest();
    }

    private static OriginException.Extent refusal(OciOrigin origin, String path) {
        return catchThrowableOfType(OriginException.Denied.class, () -> resolve(origin, path))
                .extent();
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aRejectedPasswordIsNotSentAgainUntilItChanges(boolean hasTokens, @TempDir Path folder) throws Exception {
        OciOrigin origin = origin(folder, hasTokens);

        assertThat(refusal(origin, "team/first"))
                .as("the registry's own refusal")
                .isEqualTo(OriginException.Extent.REPOSITORY);
        assertThat(refusal(origin, "team/second"))
                .as("that of an anonymous request")
                .isEqualTo(OriginException.Extent.NONE);
        assertThat(resolve(origin, "public/app")).isEqualTo(MANIFEST_DIGEST);
        assertThat(failedLogins).hasSize(2);
        assertThat(origin.problems()).extracting(Problem::type).containsExactly(ProblemType.LOGIN_REJECTED);

        now = now.plus(RejectedLogins.PAUSE);
        assertThat(refusal(origin, "team/first")).isEqualTo(OriginException.Extent.REPOSITORY);
        assertThat(failedLogins).hasSize(hasTokens ? 3 : 4);

        setPassword("s3cret");
        assertThat(origin.problems()).isEmpty();
        assertThat(resolve(origin, "team/second")).isEqualTo(MANIFEST_DIGEST);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void theRefusalOfOneRepositoryLeavesTheLoginInUse(boolean hasTokens, @TempDir Path folder) throws Exception {
        OciOrigin origin = origin(folder, hasTokens);
        setPassword("s3cret");

        assertThat(refusal(origin, "team/closed")).isEqualTo(OriginException.Extent.REPOSITORY);

        assertThat(resolve(origin, "team/app")).isEqualTo(MANIFEST_DIGEST);
        assertThat(origin.problems()).isEmpty();
    }

    @Test
    void concurrentPullsShareOneFailure(@TempDir Path folder) throws Exception {
        OciOrigin origin = origin(folder, true);

        for (Future<Digest> pull : Tasks.inParallel(
                "pull", 8, IntStream.range(0, 8).boxed().toList(), i -> () -> resolve(origin, "public/" + i))) {
            assertThat(pull.get()).isEqualTo(MANIFEST_DIGEST);
        }

        assertThat(failedLogins).hasSize(2);
    }

    @Test
    void aMissingTagWithdrawsNoPublicRepository(@TempDir Path folder) throws Exception {
        OciOrigin origin = origin(folder, true);
        assertThat(resolve(origin, "public/app")).isEqualTo(MANIFEST_DIGEST);

        assertThatThrownBy(() -> origin.resolve(new Repository(NAME, "public/app"), "missing"))
                .isInstanceOf(OriginException.NotFound.class);
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aClosedRepositoryDoesNotRenewARejectionThatHasEnded(boolean hasTokens, @TempDir Path folder) throws Exception {
        OciOrigin origin = origin(folder, hasTokens);
        setPassword("s3cret");
        accepted = "none, because the directory is down";
        var _ = refusal(origin, "team/app");
        accepted = BASIC;
        now = now.plus(RejectedLogins.PAUSE);

        var _ = refusal(origin, "team/closed");

        assertThat(resolve(origin, "team/app")).isEqualTo(MANIFEST_DIGEST);
    }
}
