package ringpull.origin.hub;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Test;
import ringpull.catalog.hub.HubAccess;
import ringpull.catalog.tag.LocalTags;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.core.limits.Timeouts;
import ringpull.origin.Origin;
import ringpull.origin.http.HttpEnvironment;

class KeptAnswersTest {
    private static final byte[] CONFIG = "{}".getBytes(UTF_8);
    private static final String PATH = ModelHub.MODEL + "/resolve/" + ModelHub.COMMIT + "/config.json";

    @Test
    void aResolvedAnswerIsStoredWithoutADownload() throws Exception {
        Map<Digest, String> stored = new ConcurrentHashMap<>();
        try (ModelHub hub = new ModelHub().with("config.json", CONFIG);
                HubOrigin origin = new HubOrigin(
                        List.of(hub.url()),
                        HttpEnvironment.real().with(Timeouts.STRETCHED),
                        new HubAccess(LocalTags.access(InstantSource.system())),
                        (digest, _, mediaType, _) -> stored.put(digest, mediaType))) {
            Origin.TagAnswer answer = origin.resolve(new Source.Hub(PATH), HubOrigin.TAG);

            assertThat(stored)
                    .containsOnlyKeys(Digest.of(CONFIG), answer.digest())
                    .containsEntry(answer.digest(), HubAnswer.MEDIA_TYPE);
        }
    }

    @Test
    void anAnswerIsSerializedOnceUntilAnotherReplacesIt() {
        RecentAnswers recent = new RecentAnswers(InstantSource.system());
        HubPath path = new HubPath(PATH);
        HubAnswer answer = new HubAnswer(200, new TreeMap<>(), Optional.empty(), CONFIG);
        RecentAnswers.Document first = recent.keep(path, answer);

        assertThat(recent.keep(path, answer)).isSameAs(first);
        assertThat(recent.keep(path, answer.with("etag", "1")).digest()).isNotEqualTo(first.digest());
        assertThat(recent.find(path, first.digest())).isEmpty();
    }
}
