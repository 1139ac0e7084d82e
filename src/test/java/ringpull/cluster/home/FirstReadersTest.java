package ringpull.cluster.home;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.ImageName;

class FirstReadersTest {
    @Test
    void theFirstWhoAsksReadsUntilItFallsSilent() {
        long silence = 100;
        FirstReaders readers = new FirstReaders(silence);
        ImageName file = ImageName.ofWire("url.invalid/a:1");
        MemberId first = new MemberId("1".repeat(32));
        MemberId second = new MemberId("2".repeat(32));

        assertThat(readers.ask(file, first, 0)).isEqualTo(first);
        assertThat(readers.ask(ImageName.ofWire("url.invalid/a:2"), second, 0)).isEqualTo(second);
        assertThat(readers.ask(file, first, 5)).isEqualTo(first);
        assertThat(readers.ask(file, second, silence + 4)).isEqualTo(first);
        assertThat(readers.ask(file, second, silence + 5)).isEqualTo(second);
    }
}
