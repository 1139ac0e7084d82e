package ringpull.cli;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

/** What {@code ringpull} prints without arguments. */
class FirstScreenTest {
    @Test
    void showsTheGroupsWithoutTheServices() {
        String screen = Ran.of().err();

        assertThat(screen)
                .containsSubsequence(
                        "Try and set up\n    secret ", "\n    pull ", "\n    status ", "Maintain a node\n    reload ")
                .doesNotContain("importer", CommandList.UNGROUPED);
        assertThat(CommandList.SERVICES).allSatisfy(name -> {
            assertThat(screen).doesNotContain("\n    " + name + " ");
            assertThat(Ran.of("--help").out()).contains("\n    " + name);
        });
    }
}
