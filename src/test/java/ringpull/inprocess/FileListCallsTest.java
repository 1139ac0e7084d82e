package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.collect.Lists;
import java.util.List;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.api.client.ControlClient;
import ringpull.api.control.TestClient;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.ImagePullRequest;
import ringpull.v1.ResolveRequest;

/** The control socket's calls for a name that resolves to a list of files. */
@BesideOthers
class FileListCallsTest extends HubRingFixture {
    @Test
    void aFileIsReadOnlyOnTheConnectionThatResolvedItsList() throws Exception {
        LocalNode node = grow(1).getFirst();
        node.ringpull("pull", NAME);
        try (ControlClient first = ControlClient.open(node.socket());
                ControlClient other = ControlClient.open(node.socket())) {
            var _ = first.resolve(
                    ResolveRequest.newBuilder().setName(NAME).setCopy(true).build(), _ -> {});

            assertThat(first.read(Digest.of(CONFIG)).data()).hasBinaryContent(CONFIG);
            assertThatThrownBy(() -> other.read(Digest.of(CONFIG)).checkArrived())
                    .hasMessageContaining("belongs to no name");
        }
    }

    @Test
    void theCallOfEarlierReleasesAnnouncesFilesAsBlobs() throws Exception {
        String tooLong = "x".repeat(Source.Hub.CHARS_MAX);
        hub.with(tooLong, new byte[1]);
        try (TestClient client = new TestClient(grow(1).getFirst().socket())) {
            List<ImagePullEvent> events = Lists.newArrayList(client.stub()
                    .pull(ImagePullRequest.newBuilder().setImage(NAME).build()));

            assertThat(events)
                    .extracting(ImagePullEvent::getBlob)
                    .extracting(blob -> blob.getRole() + " " + blob.getState() + " "
                            + blob.getNote().replaceFirst(":.*", ""))
                    .containsSubsequence(
                            "file WAITING config.json",
                            "file WAITING " + tooLong,
                            "layer FAILED " + tooLong,
                            "layer DONE ");
            assertThat(events.getLast().getResult().getFailed()).isOne();
        }
    }
}
