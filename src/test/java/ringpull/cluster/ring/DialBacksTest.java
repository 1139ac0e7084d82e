package ringpull.cluster.ring;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DialBacksTest {
    private static final Member SELF = new Member(
            new MemberId("a".repeat(32)), 1, "two", List.of("10.0.0.1", "fd00::1"), 7746, 7747, "", "", List.of("tcp"));

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        cannot be dialled back at [fd00::1]:7746 (control): timeout, nor at [fd00::1]:7747 (data): timeout | false
        cannot be dialled back at [fd00::1]:7747 (data): timeout                                           | false
        cannot be dialled back at 10.0.0.1:7747 (data): refused, nor at [fd00::1]:7747 (data): timeout     | true
        other nodes cannot connect to this node at [fd00::1]:7747 (data): refused                          | true
        """)
    void anEarlierReleaseNeedsOnlyTheFirstAddress(String report, boolean isProblem) {
        assertThat(DialBacks.relevant(report, SELF)).isEqualTo(isProblem ? report : "");
    }
}
