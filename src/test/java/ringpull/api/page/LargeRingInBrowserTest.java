package ringpull.api.page;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.BesideOthers;
import ringpull.cluster.health.LargeRing;
import ringpull.cluster.ring.MemberId;
import ringpull.core.metrics.MetricsPage;
import ringpull.e2e.Browser;
import ringpull.e2e.NeedsPrograms;

/** The grid of 1,000 nodes in Chromium. With {@code -Dringpull.screenshots=DIRECTORY}, it saves pictures. */
@BesideOthers
@NeedsPrograms({"chromium", "chromedriver"})
class LargeRingInBrowserTest {
    @TempDir
    Path temp;

    @Test
    void aThousandNodesFitOnOneScreen() throws Exception {
        LargeRing ring = LargeRing.troubled();
        Map<MemberId, Long> present = new HashMap<>();
        for (int number = 1; number <= LargeRing.SIZE; number++) {
            present.put(ring.member(number).id(), number <= 700 ? 100L : number % 5 * 20L);
        }
        NameProgress model = new NameProgress("hf://org/model", 100, present, false);
        NodesSection nodes = new NodesSection(ring, ring, ring.reputation, () -> 0);

        try (MetricsPage page = MetricsPage.bind(new InetSocketAddress(InetAddress.ofLiteral("127.0.0.1"), 0));
                Browser browser = new Browser(temp)) {
            page.statusPage((_, progress, _) ->
                    document(nodes.render(progress.isEmpty() ? Optional.empty() : Optional.of(model))));
            String url = "http://127.0.0.1:" + page.address().getPort();
            browser.resize(1100, 800, false);
            browser.open(url);
            screenshot(browser, "health");
            assertThat(browser.text())
                    .contains("with problems: 51", "not answering: 40", "slow or limited: 9", "unknown: 10");
            assertThat(count(browser, ".rack .cell")).isEqualTo(LargeRing.SIZE);
            assertThat(count(browser, ".rack")).isEqualTo(25);
            assertThat(count(browser, ".slow[title='node-0613: found slow by node-[0002-0004]']"))
                    .isOne();
            assertThat(browser.evaluate("document.body.offsetHeight").asInt()).isLessThan(800);

            browser.open(url + "/?progress=model");
            screenshot(browser, "progress");
            assertThat(browser.text())
                    .contains("complete on 660 of 1000 nodes", "node-[0401-0440,0701-1000]", "half or more: 116");

            browser.resize(360, 740, true);
            assertThat(browser.evaluate("document.documentElement.scrollWidth").asInt())
                    .isEqualTo(360);
        }
    }

    private static String document(Html section) throws IOException {
        try (InputStream style = Objects.requireNonNull(StatusPage.class.getResourceAsStream("page.css"))) {
            return "<!doctype html><meta name=viewport content='width=device-width'><style>"
                    + new String(style.readAllBytes(), StandardCharsets.UTF_8) + "</style><section><h2>Nodes</h2>"
                    + section + "</section>";
        }
    }

    private static int count(Browser browser, String selector) throws IOException, InterruptedException {
        return browser.evaluate("document.querySelectorAll(\"" + selector + "\").length")
                .asInt();
    }

    private static void screenshot(Browser browser, String name) throws IOException, InterruptedException {
        String directory = System.getProperty("ringpull.screenshots");
        if (directory != null) {
            browser.screenshot(Path.of(directory, "large-ring-" + name + ".png"));
        }
    }
}
