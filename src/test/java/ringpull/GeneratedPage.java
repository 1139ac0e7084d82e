package ringpull;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/** A page of the manual that is made from the code. {@code -Dpages=write} writes it instead of failing. */
public final class GeneratedPage {
    public static final String NOTICE = "This page is generated from the program.";

    private GeneratedPage() {}

    /** @param name the page's path in the repository */
    public static void check(String name, String current) throws IOException {
        Path page = Path.of(System.getProperty("ringpull.root", ".")).resolve(name);
        if ("write".equals(System.getProperty("pages"))) {
            Files.writeString(page, current);
        }
        assertThat(page)
                .as("run: ./ringpull test"
                        + " -Dtest=CommandReferenceTest,MetricTest,ProblemReferenceTest,ChartKeysTest"
                        + " -Dpages=write")
                .hasContent(current);
    }
}
