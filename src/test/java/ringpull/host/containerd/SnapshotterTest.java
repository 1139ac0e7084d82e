package ringpull.host.containerd;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class SnapshotterTest {
    @Test
    void onlyOldReleasesAndOtherMajorVersionsAreRefusedByTheirNumber() {
        assertThat(List.of("1.6.20~ds1", "v1.7.27-k3s1", "v2.0.0", "2.4.3+unknown", "v2.10.1"))
                .allMatch(Snapshotter.SUPPORTED.asMatchPredicate());
        assertThat(List.of("v1.5.18", "v1.60.0", "v3.0.0", "")).noneMatch(Snapshotter.SUPPORTED.asMatchPredicate());
    }
}
