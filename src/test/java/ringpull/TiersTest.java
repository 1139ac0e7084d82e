package ringpull;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Keeps tests that need root, a daemon process or an extra program out of the fast and slow tiers. */
class TiersTest {
    private static final Set<String> STARTS_A_PROCESS = Set.of(
            "ProcessBuilder.start",
            "ProcessBuilder.startPipeline",
            "Runtime.exec",
            "Programs.run",
            "NodeProcess.start",
            "Containerd.start");

    /** The classes that may start a process in those tiers, with the programs. Every Linux system with a JDK has these. */
    private static final Map<String, String> ALLOWED = Map.ofEntries(
            Map.entry("Launched", "bash"),
            Map.entry("CommandLineAppTest", "java"),
            Map.entry("CrashContract", "java"),
            Map.entry("CredentialsInLogsTest", "java"),
            Map.entry("IdlePriorityTest", "java"),
            Map.entry("NativeCryptoTest", "java"),
            Map.entry("StrayLogsTest", "java"),
            Map.entry("LayerWriterTest", "tar"),
            Map.entry("PullToTest", "tar"),
            Map.entry("PrivilegedPortsTest", "cat"),
            Map.entry("MemoryBlobStoreTest", "true"));

    private static final List<TestMethod> TESTS = TestMethod.all().toList();

    @Test
    void fastAndSlowTestsStartNoDaemonAndNoExtraProgram() {
        assertThat(TESTS.stream()
                        .filter(test -> Set.of("slow", "simulation").containsAll(test.tags()))
                        .flatMap(TiersTest::forbiddenCalls))
                .as("these tests need @EndToEnd, @NeedsRoot or @NeedsPrograms")
                .isEmpty();
    }

    @Test
    @LongRun
    void theCheckFindsDaemonsAndMountsBehindFixtures() {
        assertThat(TESTS.stream().flatMap(TiersTest::forbiddenCalls))
                .anyMatch(call -> call.endsWith("calls NodeProcess.start"))
                .anyMatch(call -> call.startsWith("FullDiskTest#") && call.contains("TestMount."));
    }

    private static Stream<String> forbiddenCalls(TestMethod test) {
        return test.callsWithFixture().stream()
                .filter(call -> STARTS_A_PROCESS.contains(call.to().toString()))
                .filter(call -> !call.to().toString().equals("ProcessBuilder.start")
                        || !ALLOWED.containsKey(call.from().toString().split("[.$]", -1)[0]))
                .map(call -> test + ": " + call.from() + " calls " + call.to());
    }
}
