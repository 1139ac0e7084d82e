package ringpull.e2e;

import java.io.IOException;
import java.time.Duration;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import ringpull.InGuest;
import ringpull.LongRun;
import ringpull.guest.GuestProgram;

/** NVMe over Fabrics from the configuration to the counters. */
@Execution(ExecutionMode.CONCURRENT)
@InGuest
class NvmeofTest {
    @TestFactory
    Stream<DynamicTest> daemonsPullOverIt() throws IOException, InterruptedException {
        return GuestProgram.run(NvmeofScenarios.class, NvmeofScenarios.PULL, Duration.ofMinutes(10));
    }

    @TestFactory
    @LongRun
    Stream<DynamicTest> scenarios() throws IOException, InterruptedException {
        return GuestProgram.run(NvmeofScenarios.class, Duration.ofMinutes(25));
    }
}
