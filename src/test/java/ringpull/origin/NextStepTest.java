package ringpull.origin;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.base.Splitter;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import ringpull.origin.NextStep.Login;
import ringpull.origin.NextStep.Members;
import ringpull.origin.NextStep.Recorded;

/** The decision is the one in the first table of {@code names.txt}. */
public class NextStepTest {
    /** Returns the cells of the rows that begin with this mark. */
    public static List<List<String>> rows(String mark) throws IOException {
        return Files.readAllLines(Path.of(System.getProperty("ringpull.root", "."), "src/test/resources/names.txt"))
                .stream()
                .filter(line -> line.startsWith(mark))
                .map(line -> Splitter.on('|').trimResults().omitEmptyStrings().splitToList(line.substring(1)))
                .toList();
    }

    @ParameterizedTest
    @EnumSource
    void exactlyOneRowDecidesEachCase(OriginReply reply) throws IOException {
        List<List<String>> rows = rows("|");
        for (Login login : Login.values()) {
            for (Members members : Members.values()) {
                for (Recorded recorded : Recorded.values()) {
                    assertThat(rows)
                            .filteredOn(row -> has(row.get(0), reply)
                                    && has(row.get(1), login)
                                    && has(row.get(2), members)
                                    && has(row.get(3), recorded))
                            .map(List::getLast)
                            .as("login %s, members %s, record %s", login, members, recorded)
                            .containsExactly(words(NextStep.after(reply, login, members, recorded)));
                }
            }
        }
    }

    private static boolean has(String cell, Enum<?> value) {
        return cell.equals("*") || Splitter.on(", ").splitToList(cell).contains(words(value));
    }

    private static String words(Enum<?> value) {
        return value.name().toLowerCase(Locale.ROOT).replace('_', ' ');
    }
}
