package ringpull.core.text;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import ringpull.GeneratedPage;
import ringpull.host.kubernetes.ProblemEvents;

/** docs/reference/problems.md has the current comment of every {@link ProblemType}. */
class ProblemReferenceTest {
    private static final Path SOURCE = Path.of(
            System.getProperty("ringpull.root", "."), "daemon/src/main/java/ringpull/core/text/ProblemType.java");

    private static final Pattern ENTRY = Pattern.compile("(?m)^ +// Section: (?<section>.+)$"
            + "|(?<cause>(?:^ +\\* .+\n)+) +\\*\n +\\* <p>Fix: (?<fix>.+\n(?: +\\* .+\n)*) +\\*/\n +(?<name>\\w+)\\(");

    @Test
    void thePageIsCurrentAndHasEveryType() throws IOException {
        List<ProblemType> described = new ArrayList<>();
        StringBuilder index = new StringBuilder();
        StringBuilder entries = new StringBuilder();
        for (Matcher entry = ENTRY.matcher(Files.readString(SOURCE)); entry.find(); ) {
            String section = entry.group("section");
            if (section != null) {
                index.append("- [%s](#%s)\n"
                        .formatted(section, section.toLowerCase(Locale.ROOT).replace(' ', '-')));
                entries.append("\n## %s\n".formatted(section));
            } else {
                ProblemType type = ProblemType.valueOf(entry.group("name"));
                described.add(type);
                entries.append(describe(type, paragraph(entry.group("cause")), paragraph(entry.group("fix"))));
            }
        }

        assertThat(described)
                .as("each type needs a comment with its cause, an empty line, and \"<p>Fix: \"")
                .containsExactly(ProblemType.values());
        GeneratedPage.check("docs/reference/problems.md", """
            # Problems

            %s

            A *problem* is a lasting fault that an operator can fix. The daemon reports it until its cause is gone.

            ```
            sudo ringpull status                       # this node's problems, with the details
            sudo ringpull status --everywhere          # the problems of all nodes, under their summaries
            sudo ringpull status --everywhere --json   # the same, with their ids
            kubectl get events --namespace default --field-selector source=ringpull
            ```

            To find a problem here, search for its summary, its id, or the reason of its Kubernetes Event. The daemon creates
            Events only with the chart's value `events=true`. Read this page together with the *message* that
            `ringpull status` prints on the node, which names the file, registry or node concerned.

            The fixes name keys of `ringpull.toml`, such as `[store] quota`. In Kubernetes, set the chart's value
            `config.store.quota` instead, and restart the daemon by deleting its Pod.

            %s%s\
            """.formatted(GeneratedPage.NOTICE, index, entries));
    }

    private static String describe(ProblemType type, String cause, String fix) {
        String event = type == ProblemType.KUBERNETES_EVENTS ? "" : " Event: `" + ProblemEvents.reason(type) + "`.";
        return "\n### %s\n\nSummary: \"%s\".%s\n\n%s\n\n**Fix:** %s\n"
                .formatted(type.id(), type.summary(), event, cause, fix);
    }

    private static String paragraph(String comment) {
        return comment.replaceAll("(^|\n) +\\* ", " ").strip();
    }
}
