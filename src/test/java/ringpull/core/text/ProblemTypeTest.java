package ringpull.core.text;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class ProblemTypeTest {
    @Test
    void aReportedProblemKeepsItsSubject() {
        assertThat(Problem.reported("store-small:a:b", "text"))
                .isEqualTo(new Problem(ProblemType.STORE_SMALL, "a:b", "text"));
        assertThat(Problem.reported("store-small", "text").id()).isEqualTo("store-small");
        assertThat(Problem.reported("unknown:a", "text").id()).isEqualTo("other:unknown:a");
    }

    @Test
    void theTextOfAnUnknownProblemIsPrivate() {
        assertThat(ProblemType.of("unknown:store-small").isPublic()).isFalse();
        assertThat(ProblemType.of("store-small:a:b").isPublic()).isTrue();
    }
}
