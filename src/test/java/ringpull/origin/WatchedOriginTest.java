package ringpull.origin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.security.cert.CertificateException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.blob.Source;
import ringpull.core.limits.RateLimiter;
import ringpull.core.limits.StreamLimit;
import ringpull.core.text.Problem;
import ringpull.core.text.Remedy;

class WatchedOriginTest {
    private static final Origin.TagAnswer ANSWER = new Origin.TagAnswer(Digest.of(new byte[0]), "text/plain", 0);

    private Instant now = Instant.EPOCH;
    private final AtomicReference<@Nullable OriginException> failure = new AtomicReference<>();
    private final ClientLogins logins = new ClientLogins(() -> now);
    private final WatchedOrigin origin = new WatchedOrigin(
            new Scripted(),
            new RateLimiter(0, System::nanoTime),
            new StreamLimit(1, System::nanoTime),
            new Settings(),
            logins,
            () -> now);

    private String route = "";
    private int requests;

    private final class Settings implements RegistrySettings {
        @Override
        public String route(Source source) {
            return route;
        }

        @Override
        public boolean isExcluded(String registry) {
            return registry.equals("excluded.example");
        }

        @Override
        public boolean hasCredentials(Repository repository) {
            return repository.registry().equals("a.example");
        }

        @Override
        public Optional<String> unused(String registry) {
            return registry.equals("closed.example") ? Optional.of("ca.crt cannot be read") : Optional.empty();
        }
    }

    /** Answers tags, or fails as it is told. */
    private final class Scripted implements Origin {
        @Override
        public TagAnswer resolve(Source repository, String tag) throws OriginException {
            requests++;
            OriginException next = failure.get();
            if (next != null) {
                throw next;
            }
            return ANSWER;
        }

        @Override
        public OriginStream open(Source repository, ContentKind kind, Digest digest, long offsetBytes) {
            throw new AssertionError();
        }

        @Override
        public OriginStream openRun(Source repository, Digest digest, ByteRange run) {
            throw new AssertionError();
        }

        @Override
        public void close() {}
    }

    private void fail(String registry, OriginException why) {
        fail(new Repository(registry, "team/app"), why);
    }

    private void fail(Source source, OriginException why) {
        origin.requested(source.wireHost());
        failure.set(why);
        assertThatThrownBy(() -> origin.resolve(source, "v1")).isSameAs(why);
        failure.set(null);
    }

    @Test
    void namesWhatARegistryNeeds() {
        fail("a.example", new OriginException.Denied("https://a.example answered 401"));
        fail(
                "b.example",
                new OriginException.Unreachable(
                        Remedy.after("its certificate has expired", "renew it"), new CertificateException()));
        fail("c.example", new OriginException.Unreachable("tls.c.example does not resolve"));

        assertThat(origin.problems())
                .map(Problem::text)
                .satisfiesExactly(
                        login -> assertThat(login).contains("a.example", "answered 401", "username and password"),
                        expired -> assertThat(expired).contains("b.example").endsWith("renew it"),
                        other -> assertThat(other).contains("c.example", "cached images are served"));
    }

    private List<String> recheck() throws InterruptedException {
        List<String> answered = new ArrayList<>();
        origin.recheck(source -> source.wireHost().equals("pinned.example"), source -> answered.add(source.wireHost()));
        return answered;
    }

    @Test
    void checksARegistryThatStaysDownForAnHour() throws Exception {
        fail("b.example", new OriginException.Unreachable("x"));
        failure.set(new OriginException.Unreachable("x"));

        now = now.plusSeconds(3_000);
        assertThat(recheck()).isEmpty();
        assertThat(origin.problems()).hasSize(1);
        now = now.plusSeconds(1_000);
        assertThat(recheck()).isEmpty();

        assertThat(origin.problems()).isEmpty();
        assertThat(requests).isEqualTo(2);
    }

    @Test
    void checksARefusalOnceForEachNewLogin() throws Exception {
        fail("a.example", new OriginException.Denied("401"));
        failure.set(new OriginException.Denied("401"));
        assertThat(recheck()).isEmpty();
        route = "wrong too";
        assertThat(recheck()).isEmpty();
        assertThat(recheck()).isEmpty();
        assertThat(requests).isEqualTo(2);

        failure.set(null);
        route = "right";

        assertThat(recheck()).containsExactly("a.example");
        assertThat(origin.problems()).isEmpty();
    }

    @Test
    void checksTheRegistryOfACommandOnlyIfAnotherProblemWaitsForIt() throws Exception {
        failure.set(new OriginException.Unreachable("x"));
        for (String registry : List.of("pinned.example", "mistyped.example")) {
            assertThatThrownBy(() -> origin.resolve(new Repository(registry, "team/app"), "v1"))
                    .isSameAs(failure.get());
        }
        failure.set(null);

        assertThat(recheck()).containsExactly("pinned.example");
    }

    @Test
    void forgetsARegistryThatAnswersAgain() throws Exception {
        fail("a.example", new OriginException.Unreachable("x"));
        fail("b.example", new OriginException.Unreachable("x"));
        fail("c.example", new OriginException.Unreachable("x"));
        origin.resolve(new Repository("a.example", "team/app"), "v1");
        fail("b.example", new OriginException.NotFound("x"));
        assertThat(origin.problems()).hasSize(1);

        now = now.plus(Duration.ofMinutes(61));
        assertThat(origin.problems()).isEmpty();
    }

    @Test
    void namesAModelHubThatCannotBeReached() {
        fail(new Source.Hub("api/models/gpt2"), new OriginException.Unreachable("https://hub.example: no such host"));

        assertThat(origin.problems())
                .singleElement()
                .asString()
                .contains("model hub (https://hub.example: no such host)", "[hub] endpoints");
    }

    @Test
    void registryThatNoClientRequestedIsNoProblem() {
        failure.set(new OriginException.Unreachable("no such host"));

        assertThatThrownBy(() -> origin.resolve(new Repository("mistyped.example", "team/app"), "v1"))
                .isInstanceOf(OriginException.Unreachable.class);

        assertThat(origin.problems()).isEmpty();
    }

    @Test
    void namesTheSettingsThatItCouldNotUseAndNoExcludedRegistry() {
        fail("closed.example", new OriginException.Unreachable("PKIX path building failed"));
        fail("excluded.example", new OriginException.Forbidden("excluded"));

        assertThat(origin.problems()).singleElement().asString().contains("closed.example", "ca.crt cannot be read");
    }

    @Test
    void aMisspeltNameOfAPublicImageIsNoProblem() throws Exception {
        origin.resolve(new Repository("public.example", "team/app"), "v1");
        for (Repository misspelt :
                List.of(new Repository("public.example", "team/ap"), new Repository("docker.io", "debain"))) {
            fail(misspelt, new OriginException.Denied("401"));
            logins.challenged(misspelt);
        }
        now = now.plusSeconds(20);

        assertThat(origin.problems()).isEmpty();
    }

    @Test
    void aPrivateImageIsAProblemOnlyWhereClientsDoNotLogIn() {
        Repository image = new Repository("private.example", "team/app");
        fail(image, new OriginException.Denied("401"));
        logins.challenged(image);
        assertThat(origin.problems()).as("the client may still come back").isEmpty();

        now = now.plusSeconds(20);
        assertThat(origin.problems()).singleElement().asString().contains("did not log in", "private.example/team/app");

        logins.loggedIn(image);
        logins.challenged(image);
        now = now.plusSeconds(20);
        assertThat(origin.problems()).isEmpty();

        logins.turnedAway(image, "set access");
        assertThat(origin.problems()).singleElement().asString().contains("private.example", "set access");
    }
}
