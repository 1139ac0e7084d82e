package ringpull.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.InstantSource;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import ringpull.core.blob.Digest;
import ringpull.core.config.TestConfig;
import ringpull.store.memory.MemoryBlobStore;

class UserShareTest {
    private static final long MIB = 1 << 20;

    private final FileBlobStore store = MemoryBlobStore.create(TestConfig.quota(12 * MIB), InstantSource.system());

    @AfterEach
    void close() {
        store.close();
    }

    private PinOwner newUser() {
        return store.userShare(() -> 3 * MIB).pinOwner();
    }

    private static Digest digest(int number) {
        return Digest.of(new byte[number]);
    }

    @Test
    void aDownloadCannotBeLargerThanItsCharge() throws StoreFull {
        newUser().pin(Map.of(digest(1), 1L));

        assertThatThrownBy(() -> store.receive(digest(1), 10 * MIB)).isInstanceOf(StoreFull.class);
        assertThat(store.partials()).isEmpty();
    }

    @Test
    void allUsersTogetherLeaveSpaceForAdministrators() throws StoreFull {
        PinOwner first = newUser();
        first.pin(Map.of(digest(1), 3 * MIB));
        newUser().pin(Map.of(digest(2), 3 * MIB));

        assertThatThrownBy(() -> newUser().pin(Map.of(digest(3), 3 * MIB))).hasMessageContaining("all users");
        store.pinOwner().pin(Map.of(digest(4), 4 * MIB));

        first.close();
        newUser().pin(Map.of(digest(3), 3 * MIB));
    }
}
