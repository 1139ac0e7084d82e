package ringpull.catalog.grant;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import ringpull.catalog.tag.LocalTags;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Grant;
import ringpull.core.blob.Repository;
import ringpull.core.limits.Timeouts;
import ringpull.origin.ClientLogins;
import ringpull.origin.Origin.TagAnswer;

class AccessGrantsTest {
    private static final Repository OURS = new Repository("registry.test", "team/app");
    private static final Repository THEIRS = new Repository("registry.test", "other/app");
    private static final String CHALLENGE = "Bearer realm=\"https://tokens.test\",service=\"registry.test\"";
    private static final Digest LAYER = Digest.of(new byte[] {1});
    private static final Digest OTHER = Digest.of(new byte[] {2});

    private Instant now = Instant.parse("2026-01-01T00:00:00Z");
    private final ScriptedAccess registry = new ScriptedAccess();

    private final AccessGrants grants = new AccessGrants(
            registry, new ClientLogins(() -> now), LocalTags.access(() -> now), () -> now, Timeouts.STRETCHED);

    @BeforeEach
    void fill() {
        registry.accepted.add("Bearer ours");
        registry.challenge = Optional.of(CHALLENGE);
        for (Digest digest : List.of(LAYER, OTHER)) {
            registry.put(OURS, digest.toString(), new TagAnswer(digest, "application/octet-stream", 1));
        }
    }

    private AccessGrants.Answer ask(Repository repository, Digest digest, String... presented)
            throws InterruptedException {
        return grants.ask(
                repository,
                ContentKind.BLOB,
                digest.toString(),
                presented.length == 0 ? Optional.empty() : Optional.of(presented[0]));
    }

    @Test
    void whoShowsNothingGetsTheRegistrysChallengeEachTime() throws InterruptedException {
        assertThat(grants.isPrivate(OURS, Optional.empty())).isFalse();

        assertThat(ask(OURS, LAYER)).isEqualTo(new AccessGrants.Answer.Challenge(CHALLENGE));
        assertThat(ask(OURS, LAYER)).isEqualTo(new AccessGrants.Answer.Challenge(CHALLENGE));

        assertThat(grants.isPrivate(OURS, Optional.empty())).isTrue();
        assertThat(registry.asked).containsExactly("challenge team/app");
    }

    @Test
    void aRegistryWithoutAChallengeForClientsLeavesThemToThemselves() throws InterruptedException {
        registry.challenge = Optional.empty();

        assertThat(ask(OURS, LAYER)).isInstanceOf(AccessGrants.Answer.Refused.class);
        assertThat(grants.isPrivate(OURS, Optional.empty())).isFalse();
    }

    @Test
    void anAcceptedTokenCountsForTheRepositoryAndWhatItIsKnownToHave() throws InterruptedException {
        assertThat(ask(OURS, LAYER, "Bearer ours")).isInstanceOf(AccessGrants.Answer.Granted.class);
        assertThat(ask(OURS, LAYER, "Bearer ours")).isInstanceOf(AccessGrants.Answer.Granted.class);
        assertThat(registry.asked).as("asked once").hasSize(1);

        assertThat(grants.isPrivate(OURS, Optional.empty())).isTrue();

        registry.silent = true;
        assertThat(ask(OURS, LAYER, "Bearer ours")).isInstanceOf(AccessGrants.Answer.Granted.class);
        assertThat(ask(OURS, OTHER, "Bearer ours"))
                .as("nobody said that it is there")
                .isInstanceOf(AccessGrants.Answer.Refused.class);
        assertThat(ask(OURS, LAYER, "Bearer new"))
                .as("nobody said that it counts")
                .isInstanceOf(AccessGrants.Answer.Refused.class);
    }

    @Test
    void aRightEndsAfterAQuarterOfAnHour() throws InterruptedException {
        assertThat(ask(OURS, LAYER, "Bearer ours")).isInstanceOf(AccessGrants.Answer.Granted.class);
        registry.accepted.clear();
        now = now.plus(Duration.ofMinutes(14));
        assertThat(ask(OURS, LAYER, "Bearer ours")).isInstanceOf(AccessGrants.Answer.Granted.class);
        now = now.plus(Duration.ofMinutes(1));

        assertThat(ask(OURS, LAYER, "Bearer ours")).isInstanceOf(AccessGrants.Answer.Challenge.class);
    }

    @Test
    void aRefusalThatMayBeAMistakeCountsForAMinuteSaveForWhoWasGrantedSomething() throws InterruptedException {
        assertThat(ask(OURS, LAYER, "Bearer ours")).isInstanceOf(AccessGrants.Answer.Granted.class);
        now = now.plus(Duration.ofMinutes(1));

        assertThat(grants.isPrivate(OURS, Optional.empty())).isFalse();
        assertThat(grants.isPrivate(OURS, Optional.of("Bearer new"))).isFalse();
        assertThat(grants.isPrivate(OURS, Optional.of("Bearer ours"))).isTrue();
    }

    @Test
    void aStreamOfClientsDoesNotProlongARefusal() throws InterruptedException {
        ask(OURS, LAYER);
        ask(OURS, LAYER, "Bearer ours");
        now = now.plusSeconds(59);
        ask(OURS, LAYER);
        now = now.plusSeconds(1);
        ask(OURS, OTHER, "Bearer ours");

        assertThat(grants.isPrivate(OURS, Optional.empty())).isFalse();
    }

    @Test
    void aTokenThatIsRefusedInADownloadStaysRefusedInAnOutage() throws InterruptedException {
        registry.accepted.add("Bearer other");
        ask(OURS, LAYER, "Bearer ours");
        ask(OURS, LAYER, "Bearer other");
        registry.accepted.remove("Bearer ours");

        grants.refused(new Grant(OURS, ContentKind.BLOB, LAYER, "", 1, "Bearer ours"));
        registry.silent = true;

        assertThat(ask(OURS, LAYER, "Bearer ours")).isInstanceOf(AccessGrants.Answer.Refused.class);
        assertThat(ask(OURS, LAYER, "Bearer other")).isInstanceOf(AccessGrants.Answer.Granted.class);
    }

    @Test
    void aLayerOfAnotherRepositoryIsNotGranted() throws InterruptedException {
        registry.accepted.add("Bearer theirs");
        assertThat(ask(OURS, LAYER, "Bearer ours")).isInstanceOf(AccessGrants.Answer.Granted.class);

        assertThat(ask(THEIRS, LAYER, "Bearer theirs")).isInstanceOf(AccessGrants.Answer.Refused.class);
    }

    @Test
    void row30AGrantDoesNotPrintWhatTheClientShowed() throws InterruptedException {
        assertThat(ask(OURS, LAYER, "Bearer ours").toString()).doesNotContain("Bearer");
    }

    @Test
    void onlyATokenThatWasAcceptedOnceIsAskedToRenew() throws InterruptedException {
        registry.accepted.add("Basic cGFzcw==");
        ask(OURS, LAYER, "Bearer ours");
        ask(OURS, LAYER, "Basic cGFzcw==");
        registry.accepted.clear();

        assertThat(ask(OURS, OTHER, "Bearer ours"))
                .isEqualTo(new AccessGrants.Answer.Challenge(CHALLENGE + ",error=\"invalid_token\""));
        assertThat(ask(OURS, OTHER, "Bearer renewed")).as("no loop").isInstanceOf(AccessGrants.Answer.Refused.class);
        assertThat(ask(OURS, OTHER, "Basic cGFzcw==")).isInstanceOf(AccessGrants.Answer.Refused.class);
    }

    @Test
    void clientsCanLogInSoonAfterTheConfigurationIsCorrected() throws InterruptedException {
        registry.challenge = Optional.empty();
        assertThat(ask(OURS, LAYER)).isInstanceOf(AccessGrants.Answer.Refused.class);

        registry.challenge = Optional.of(CHALLENGE);
        now = now.plus(AccessGrants.REFUSED).plusSeconds(1);

        assertThat(ask(OURS, LAYER)).isEqualTo(new AccessGrants.Answer.Challenge(CHALLENGE));
    }
}
