package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.Random;
import java.util.concurrent.Future;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.e2e.Browser;
import ringpull.e2e.NeedsPrograms;
import ringpull.transport.Await;

/** The status page in Chromium. With {@code -Dringpull.screenshots=DIRECTORY}, it saves the picture for the manual. */
@BesideOthers
@NeedsPrograms({"chromium", "chromedriver"})
class StatusPageInBrowserTest extends HubRingFixture {
    private static final int MIB = LocalRing.MIB;
    private static final String MARKUP = "\"><img src=x onerror=alert(1)><b>&amp;";
    private static final String MARKUP_FILE = MARKUP + "x".repeat(150);
    private static final String SCREENSHOTS = System.getProperty("ringpull.screenshots", "");

    /** The words and sizes in tables that are drawn on more than one line, unless they are too long for any column. */
    private static final String BROKEN_WORDS = """
        [...document.querySelectorAll('td *')].flatMap(cell => [...cell.childNodes]).filter(node => node.data)
          .flatMap(node => [...node.data.matchAll(/[0-9.]+ .iB|[A-Za-z0-9-]+/g)].filter(word => {
            const range = new Range();
            range.setStart(node, word.index);
            range.setEnd(node, word.index + word[0].length);
            return word[0].length < 20 && range.getClientRects().length > 1;
          })).join(' ')
        """;

    private static final String ENTER = "\uE007";

    @Override
    LocalRing make(Path directory) throws IOException {
        return LocalRing.secure(directory);
    }

    /** A week of traffic, in the file that the daemon reads when it starts. */
    private void writeHistory(String node) throws IOException {
        long now = Instant.now().getEpochSecond() / 3_600;
        Random random = new Random(node.hashCode());
        Files.writeString(
                Files.createDirectories(temp.resolve(node + "/state")).resolve("traffic"),
                IntStream.range(1, 168)
                        .mapToObj(age -> {
                            long served =
                                    (long) ((1.3 + Math.sin(age * Math.PI / 12)) * random.nextLong(1L << 30, 3L << 30));
                            return (now - age) + " " + served + " " + served / random.nextInt(4, 30) + "\n";
                        })
                        .collect(Collectors.joining()));
    }

    @Test
    void thePageIsLiveSearchableAndFitsAPhone() throws Exception {
        hub.with(MARKUP_FILE, new byte[1]);
        int count = SCREENSHOTS.isEmpty() ? 3 : 8;
        for (int i = 0; i < count; i++) {
            String name = "node-" + (i + 1);
            writeHistory(name);
            var _ = ring.start(ring.seeded(ring.config(name)
                    .rack((i < 4 ? "eu-1a" : "eu-1b") + "/rack-" + (SCREENSHOTS.isEmpty() ? 1 : i / 2 + 1))
                    .more("[hub]\nendpoints = ['" + hub.url() + "']")));
        }
        ring.awaitSettled();
        List<LocalNode> nodes = ring.nodes();
        LocalNode node = nodes.getFirst();
        ring.image("v2", List.of(ring.blob(20), ring.blob(3 * MIB)));
        ring.atOnce(nodes, each -> each.ringpull("pull", NamesTest.APP + ":v2"));
        node.ringpull("pin", NAME);
        KnownBlob slow = ring.blob(24 * MIB);

        try (Browser browser = new Browser(temp.resolve("browser"))) {
            browser.resize(1000, 900, false);
            browser.open("http://" + node.address("metrics"));
            assertThat(browser.text())
                    .contains(
                            "No download is running",
                            NAME,
                            "node-1 (this node)",
                            "healthy: " + count,
                            "Zone eu-1a",
                            "rack-1",
                            "pinned here");
            assertThat(browser.evaluate("[...document.querySelectorAll('rect.saved')].filter(bar =>"
                                    + " bar.getBoundingClientRect().height > 1).length")
                            .asInt())
                    .isEqualTo(42);

            browser.type("input", "app:");
            ring.registry().valve().holdAfter(14 * MIB);
            List<Future<KnownBlob>> pulls = ring.begin(nodes, each -> each.pull(slow));
            Await.until(
                    "the download to appear",
                    () -> browser.text().matches("(?s).*MiB of 24.0 MiB\\s+[\\d.]+ [KM]iB/s.*"));
            assertThat(browser.evaluate("document.querySelector('input').value").asText())
                    .isEqualTo("app:");
            screenshots(browser);
            ring.registry().valve().open();
            LocalRing.outcomesOf(pulls);

            browser.type("input", "v2" + ENTER);
            Await.until("the search", () -> !browser.text().contains(NAME));
            assertThat(browser.text()).contains(NamesTest.APP + ":v2");

            browser.evaluate("document.querySelector('#names a').click()");
            Await.until(
                    "the progress",
                    () -> browser.text().contains(":v2 is complete on " + count + " of " + count + " nodes"));

            namesStayText(node, browser);
            wordsStayWhole(node, browser);
            assertThat(browser.messages()).isEmpty();
            assertThat(browser.evaluate(
                                    "performance.getEntriesByType('resource').filter(entry => entry.initiatorType !="
                                            + " 'fetch').length")
                            .asInt())
                    .isZero();

            assertThat(browser.text()).doesNotContain("does not answer");
            node.kill();
            Await.until("the warning", () -> browser.text().contains("does not answer"));
        }
    }

    private void namesStayText(LocalNode node, Browser browser) throws Exception {
        node.ringpull("pull", NAME + "/" + MARKUP_FILE);
        browser.resize(360, 740, true);
        browser.evaluate("document.querySelector('input').value = ''");
        browser.type("input", MARKUP + ENTER);
        Await.until("the file", () -> browser.text().contains("/" + MARKUP));
        assertThat(browser.evaluate("document.querySelector('input').value").asText())
                .isEqualTo(MARKUP);
        assertThat(browser.evaluate("document.querySelectorAll('img, b').length")
                        .asInt())
                .isZero();
        assertThat(browser.evaluate("document.documentElement.scrollWidth").asInt())
                .isEqualTo(360);
    }

    private static void wordsStayWhole(LocalNode node, Browser browser) throws IOException, InterruptedException {
        browser.open("http://" + node.address("metrics"));
        for (int width : List.of(320, 760, 900, 1200)) {
            browser.resize(width, 900, false);
            screenshot(browser, width, "status-page-" + width + ".png");
            assertThat(browser.evaluate(BROKEN_WORDS).asText())
                    .as("at %s pixels", width)
                    .isEmpty();
            assertThat(browser.evaluate(
                                    "[...document.querySelectorAll('[data-live]')].filter(part => part.scrollWidth >"
                                            + " part.clientWidth).map(part => part.id).join()")
                            .asText())
                    .as("at %s pixels", width)
                    .isEmpty();
        }
    }

    private static void screenshot(Browser browser, int width, String file) throws IOException, InterruptedException {
        if (!SCREENSHOTS.isEmpty()) {
            browser.resize(width, browser.evaluate("document.body.offsetHeight").asInt(), false);
            browser.screenshot(Path.of(SCREENSHOTS, file));
        }
    }

    private static void screenshots(Browser browser) throws IOException, InterruptedException {
        if (!SCREENSHOTS.isEmpty()) {
            browser.evaluate("document.querySelector('input').value = '', document.activeElement.blur()");
            screenshot(browser, 1000, "status-page.png");
            browser.type("input", "app:");
        }
    }
}
