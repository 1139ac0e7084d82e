package ringpull;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** The manual's links resolve, and it is short, and its pages can be found. */
class ManualTest {
    private static final Path ROOT =
            Path.of(System.getProperty("ringpull.root", ".")).toAbsolutePath().normalize();

    /** The limit for all hand-written pages together, so that moving text to another page gains nothing. */
    private static final int WORDS_MAX = 50_000;

    /** The sources whose messages and comments send the reader to a page. */
    private static final List<String> PRODUCT = List.of("daemon/src/main", "packaging", "systemd", "ringpull");

    private static final Pattern CODE_BLOCK = Pattern.compile("(?ms)^ *```.*?^ *```");
    private static final Pattern CODE_SPAN = Pattern.compile("`[^`\n]*`");
    private static final Pattern RELATIVE_LINK = Pattern.compile("]\\((?![a-z]+:)([^)\\s]+)\\)");
    private static final Pattern HEADING = Pattern.compile("(?m)^#+ (.+)$");
    private static final Pattern PAGE_NAME = Pattern.compile("\\b(docs/[\\w/-]+\\.md(?:#[\\w-]+)?)");

    /** Counts as {@code wc -w} does. */
    private static final Pattern WORD = Pattern.compile("\\S+");

    /** @param anchor is empty in a link to a whole file */
    private record Link(Path source, Path target, String anchor) {
        static Link parse(Path source, Path base, String text) {
            String[] parts = text.split("#", 2);
            Path target = parts[0].isEmpty() ? source : base.resolve(parts[0]).normalize();
            return new Link(source, target, parts.length == 2 ? parts[1] : "");
        }

        boolean resolves() throws IOException {
            return target.startsWith(ROOT)
                    && Files.exists(target)
                    && (anchor.isEmpty() || anchors(target).contains(anchor));
        }

        @Override
        public String toString() {
            return "%n%s: %s#%s".formatted(ROOT.relativize(source), ROOT.relativize(target), anchor);
        }
    }

    @Test
    void everyRelativeLinkResolves() throws IOException {
        List<Link> links = new ArrayList<>();
        for (Path page : pages(ROOT)) {
            links.addAll(links(page));
        }
        assertResolve(links);
    }

    @Test
    void everyPageThatTheProductNamesExists() throws IOException {
        List<Link> links = new ArrayList<>();
        for (String source : PRODUCT) {
            for (Path file : files(ROOT.resolve(source))) {
                // This character set decodes binary files too.
                matches(PAGE_NAME, Files.readString(file, ISO_8859_1))
                        .forEach(name -> links.add(Link.parse(file, ROOT, name)));
            }
        }
        assertResolve(links);
    }

    /** Nodes of the previous release print these names, and their alerts link to them. */
    @Test
    void everyPageThatThePreviousReleaseNamesExists() throws IOException {
        Path list = ROOT.resolve("src/test/resources/released-pages.txt");
        assertResolve(matches(PAGE_NAME, Files.readString(list)).stream()
                .map(name -> Link.parse(list, ROOT, name))
                .toList());
    }

    @Test
    void pagesOutsideTheGuideAreNamedByTheirTitles() throws IOException {
        for (String folder : List.of("reference", "design", "contributing")) {
            for (Path page : pages(ROOT.resolve("docs").resolve(folder))) {
                String title = matches(HEADING, prose(page)).getFirst();
                assertThat(page).hasFileName(title.toLowerCase(Locale.ROOT).replaceAll("\\W+", "-") + ".md");
            }
        }
        assertThat(pages(ROOT.resolve("docs"))).extracting(Path::getFileName).doesNotHaveDuplicates();
    }

    @Test
    void theManualIsShort() throws IOException {
        long words = 0;
        for (Path page : pages(ROOT)) {
            String text = Files.readString(page);
            if (!text.contains(GeneratedPage.NOTICE)) {
                words += WORD.matcher(text).results().count();
            }
        }
        assertThat(words)
                .as("hand-written words; delete facts that a message, a test or a comment has: see CONTRIBUTING.md")
                .isPositive()
                .isLessThanOrEqualTo(WORDS_MAX);
    }

    @Test
    void everyPageIsReachableFromTheReadme() throws IOException {
        Set<Path> unreached = new HashSet<>(pages(ROOT));
        Deque<Path> next = new ArrayDeque<>(List.of(ROOT.resolve("README.md")));
        while (!next.isEmpty()) {
            Path page = next.pop();
            if (unreached.remove(page)) {
                links(page).forEach(link -> next.add(link.target()));
            }
        }
        assertThat(unreached)
                .filteredOn(page -> page.startsWith(ROOT.resolve("docs")))
                .as("pages that no link leads to")
                .isEmpty();
    }

    private static void assertResolve(List<Link> links) throws IOException {
        assertThat(links).isNotEmpty();
        List<Link> broken = new ArrayList<>();
        for (Link link : links) {
            if (!link.resolves()) {
                broken.add(link);
            }
        }
        assertThat(broken).as("links to a missing file or heading").isEmpty();
    }

    private static List<Link> links(Path page) throws IOException {
        return matches(RELATIVE_LINK, CODE_SPAN.matcher(prose(page)).replaceAll("")).stream()
                .map(text -> Link.parse(page, page.resolveSibling("."), text))
                .toList();
    }

    /** Derives an anchor from each heading as GitHub does, which numbers repeated headings. */
    private static Set<String> anchors(Path page) throws IOException {
        String prose = prose(page);
        Set<String> anchors = new HashSet<>();
        for (String heading : matches(HEADING, prose)) {
            String first = heading.toLowerCase(Locale.ROOT)
                    .replaceAll("[^\\p{L}\\p{N}_ -]", "")
                    .replace(' ', '-');
            String anchor = first;
            for (int repeat = 1; !anchors.add(anchor); repeat++) {
                anchor = first + "-" + repeat;
            }
        }
        return anchors;
    }

    private static String prose(Path page) throws IOException {
        return CODE_BLOCK.matcher(Files.readString(page)).replaceAll("");
    }

    private static List<String> matches(Pattern pattern, String text) {
        return pattern.matcher(text).results().map(match -> match.group(1)).toList();
    }

    private static List<Path> pages(Path folder) throws IOException {
        return files(folder).stream()
                .filter(file -> file.toString().endsWith(".md"))
                .toList();
    }

    /** Skips hidden folders and the build's output, which other tests change meanwhile. */
    private static List<Path> files(Path path) throws IOException {
        if (!Files.isDirectory(path)) {
            return List.of(path);
        }
        List<Path> files = new ArrayList<>();
        try (Stream<Path> entries = Files.list(path)) {
            for (Path entry : entries.toList()) {
                String name = entry.getFileName().toString();
                if (!name.startsWith(".") && !name.equals("target") && !Files.isSymbolicLink(entry)) {
                    files.addAll(files(entry));
                }
            }
        }
        return files;
    }
}
