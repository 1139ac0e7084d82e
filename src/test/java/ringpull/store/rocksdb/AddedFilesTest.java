package ringpull.store.rocksdb;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayInputStream;
import java.nio.channels.Channels;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Arrays;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.core.blob.PrivateNames;
import ringpull.core.config.Config;
import ringpull.store.PartialBlob;
import ringpull.store.PinOwner;
import ringpull.store.StoredBlob;
import ringpull.store.TestBlob;
import ringpull.transport.Await;

class AddedFilesTest {
    private final PrivateNames names = new PrivateNames(new byte[PrivateNames.KEY_BYTES]);
    private final TestBlob blob = TestBlob.of(1, 100);

    @TempDir
    Path state;

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void addWaitsForADownloadOfTheSameContent(boolean downloadSucceeds) throws Exception {
        try (RocksBlobStore store =
                        RocksBlobStore.open(state, () -> Config.Store.UNLIMITED, names, InstantSource.system());
                PinOwner owner = store.pinOwner()) {
            FutureTask<StoredBlob> added = new FutureTask<>(() ->
                    store.add(blob.size(), owner, Channels.newChannel(new ByteArrayInputStream(blob.bytes()))::read));
            try (PartialBlob download = store.receive(blob.digest(), blob.size())) {
                Thread adding = Thread.ofPlatform().start(added);
                Await.until(
                        "add waits or has ended",
                        () -> added.isDone()
                                || Arrays.stream(adding.getStackTrace())
                                        .anyMatch(frame -> frame.getMethodName().equals("awaitDownload")));
                if (downloadSucceeds) {
                    blob.deliver(download, 0);
                    download.complete(blob.verification(), "", "");
                }
            }

            assertThat(added.get().digest()).isEqualTo(blob.digest());
            assertThat(store.find(blob.digest())).isPresent();
        }
    }
}
