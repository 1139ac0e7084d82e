package ringpull.host.unpack;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.host.os.CpuMeter;

class StarvationTest {
    @ParameterizedTest
    @CsvSource({
        "a request of 10m beside a busy job, 0.01, 2, 4, 2, true",
        "the same beside a job with many threads, 0.01, 8, 400, 64, true",
        "an idle node with few cores, 1.9, 6, 8, 2, false",
        "a request of 500m, 0.5, 6, 8, 2, false",
        "a slow download, 0.01, 0.1, 4, 2, false",
        "a host that is as slow for containerd, 0.1, 1.9, 40, 2, false"
    })
    void onlyASmallShareIsStarvation(
            String what, double cores, double waiting, double runnable, long hostCores, boolean isStarved) {
        assertThat(Starvation.isStarved(new CpuMeter.Use(cores, waiting, runnable, hostCores)))
                .as(what)
                .isEqualTo(isStarved);
    }
}
