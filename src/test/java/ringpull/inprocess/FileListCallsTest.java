package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.api.client.ControlClient;
import ringpull.core.blob.Digest;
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
}
