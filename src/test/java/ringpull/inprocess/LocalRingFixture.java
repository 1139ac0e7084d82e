package ringpull.inprocess;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/** A new ring for each test, without members at first. */
abstract class LocalRingFixture {
    @TempDir
    Path temp;

    LocalRing ring;

    LocalRing make(Path directory) throws IOException {
        return LocalRing.plain(directory);
    }

    @BeforeEach
    void openRing() throws IOException {
        ring = make(temp);
    }

    @AfterEach
    void closeRing() {
        ring.close();
    }
}
