package ringpull;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.abort;

import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIf;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.launcher.core.LauncherConfig;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.junit.platform.launcher.listeners.SummaryGeneratingListener;
import org.junit.platform.launcher.listeners.TestExecutionSummary;

class SkipsFailInCiTest {
    private static final String NESTED = "ringpull.nested";

    @EnabledIf("ringpull.SkipsFailInCiTest#isNested")
    static class InTheTest {
        @Test
        void required() {
            abort("missing");
        }

        @Test
        @MaySkip("an example")
        void optional() {
            abort("missing");
        }
    }

    @EnabledIf("ringpull.SkipsFailInCiTest#isNested")
    static class InTheSetup {
        @BeforeEach
        void prepare() {
            abort("missing");
        }

        @Test
        void required() {}
    }

    static boolean isNested(ExtensionContext context) {
        return context.getConfigurationParameter(NESTED).isPresent();
    }

    @Test
    void onlyOptionalTestsAreSkippedInCi() {
        TestExecutionSummary summary = run(true);

        assertThat(summary.getFailures())
                .extracting(failure -> failure.getTestIdentifier().getDisplayName())
                .containsExactly("required()", "required()");
        assertThat(summary.getTestsAbortedCount()).isEqualTo(1);
    }

    @Test
    void allAreSkippedElsewhere() {
        assertThat(run(false).getTestsAbortedCount()).isEqualTo(3);
    }

    private static TestExecutionSummary run(boolean ci) {
        SummaryGeneratingListener listener = new SummaryGeneratingListener();
        LauncherFactory.create(LauncherConfig.builder()
                        .enableTestExecutionListenerAutoRegistration(false)
                        .build())
                .execute(
                        LauncherDiscoveryRequestBuilder.request()
                                .selectors(
                                        DiscoverySelectors.selectClass(InTheTest.class),
                                        DiscoverySelectors.selectClass(InTheSetup.class))
                                .configurationParameter(NESTED, "true")
                                .configurationParameter(SkipsFailInCi.PARAMETER, Boolean.toString(ci))
                                .build(),
                        listener);
        return listener.getSummary();
    }
}
