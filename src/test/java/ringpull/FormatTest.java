package ringpull;

import static org.assertj.core.api.Assertions.assertThat;

import com.palantir.javaformat.java.Formatter;
import com.palantir.javaformat.java.FormatterException;
import com.palantir.javaformat.java.JavaFormatterOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Every Java file is formatted by palantir-java-format. A test and not a Maven plugin, because plugins run in Maven's own
 * Java, which may be older than the sources. {@code -Dformat=apply} rewrites the files instead of failing.
 * {@code -Dformat.since=COMMIT} acts like {@code -Dlint.since}, but only on this test.
 */
@Tag("lint")
class FormatTest {
    @Test
    void everySourceFileIsFormatted() throws IOException, InterruptedException, FormatterException {
        boolean apply = "apply".equals(System.getProperty("format"));
        Formatter formatter = Formatter.createFormatter(JavaFormatterOptions.builder()
                .style(JavaFormatterOptions.Style.PALANTIR)
                .build());
        String since = System.getProperty("lint.since", System.getProperty("format.since"));
        List<Path> unformatted = new ArrayList<>();

        for (Path file : LintedFiles.changedSince(since, "daemon/src", "src/test", "bench/src")) {
            String source = Files.readString(file);
            String formatted = formatter.formatSourceAndFixImports(source);
            if (!formatted.equals(source)) {
                if (apply) {
                    Files.writeString(file, formatted);
                } else {
                    unformatted.add(file.normalize());
                }
            }
        }

        assertThat(unformatted).as("run: ./ringpull format").isEmpty();
    }
}
