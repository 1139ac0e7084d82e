package ringpull.cluster.ring.wire;

import static org.assertj.core.api.Assertions.assertThat;
import static ringpull.sim.RingSimulation.digest;

import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Set;
import org.junit.jupiter.api.Test;
import ringpull.cluster.ring.Restriction;
import ringpull.cluster.ring.Ring;
import ringpull.cluster.ring.RingEvent;
import ringpull.core.blob.Digest;

class AnnouncementsTest {
    private static final int LIMIT = 100;

    private final FixedBlobs store = new FixedBlobs(new LinkedHashMap<>(), new HashSet<>());
    private final Set<Digest> announced = new HashSet<>();
    private final Announcements announcements = new Announcements(store, LIMIT, (digest, event) -> {
        if (event instanceof RingEvent.Held) {
            announced.add(digest);
        } else {
            announced.remove(digest);
        }
        assertThat(announced).hasSizeLessThanOrEqualTo(LIMIT);
    });

    private void add(int from, int to) {
        for (int i = from; i < to; i++) {
            store.sizes().put(digest(i), 5L);
            announcements.hold(digest(i), 5);
        }
    }

    @Test
    void markersAndPinnedBlobsOutlastOthers() {
        announcements.hold(Restriction.PAUSED.marker(), 1);
        store.pins().add(digest(0));
        add(0, 500);

        assertThat(announced)
                .contains(Ring.UNANNOUNCED, Restriction.PAUSED.marker(), digest(0), digest(410), digest(499));
    }

    @Test
    void aNewBlobIsAnnouncedBesideTooManyPinnedOnes() {
        for (int i = 0; i < 500; i++) {
            store.sizes().put(digest(i), 5L);
            store.pins().add(digest(i));
        }
        announcements.holdAll();
        add(500, 505);

        assertThat(announced).contains(Ring.UNANNOUNCED, digest(499), digest(500), digest(504));
    }

    @Test
    void allBlobsAreAnnouncedOnceTheyFit() {
        add(0, 500);
        for (int i = 50; i < 500; i++) {
            store.sizes().remove(digest(i));
            announcements.drop(digest(i), true);
        }

        assertThat(announced).isEqualTo(store.sizes().keySet());
    }
}
