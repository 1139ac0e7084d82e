package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import ringpull.transport.Await;

/** Headless Chromium, driven through the WebDriver protocol. It can reach nothing but 127.0.0.1. */
public final class Browser implements AutoCloseable {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final Pattern STARTED = Pattern.compile("started successfully on port (\\d+)");

    private final HttpClient http =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final Process driver;
    private String url = "";

    public Browser(Path directory) throws IOException, InterruptedException {
        Path log = Files.createDirectories(directory).resolve("chromedriver.log");
        ProcessBuilder command = new ProcessBuilder("chromedriver", "--port=0")
                .redirectErrorStream(true)
                .redirectOutput(log.toFile());
        command.environment().putAll(Map.of("HOME", directory.toString(), "TMPDIR", directory.toString()));
        driver = command.start();
        try {
            Await.until(
                    "chromedriver to start",
                    () -> STARTED.matcher(Files.readString(log)).find());
            Matcher port = STARTED.matcher(Files.readString(log));
            assertThat(port.find()).isTrue();
            url = "http://127.0.0.1:" + port.group(1) + "/session";
            // Chromium does not run as root with its sandbox.
            List<String> arguments = List.of(
                    "--headless",
                    "--no-sandbox",
                    "--disable-gpu",
                    "--disable-dev-shm-usage",
                    "--hide-scrollbars",
                    "--no-proxy-server",
                    "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
                    "--user-data-dir=" + directory.resolve("profile"));
            url += "/"
                    + post(
                                    "",
                                    Map.of(
                                            "capabilities",
                                            Map.of(
                                                    "alwaysMatch",
                                                    Map.of(
                                                            "goog:chromeOptions",
                                                            Map.of("args", arguments),
                                                            "goog:loggingPrefs",
                                                            Map.of("browser", "ALL")))))
                            .path("sessionId")
                            .asText();
        } catch (IOException | InterruptedException | AssertionError e) {
            close();
            throw e;
        }
    }

    private JsonNode post(String path, Object body) throws IOException, InterruptedException {
        HttpResponse<String> response = http.send(
                HttpRequest.newBuilder(URI.create(url + path))
                        .timeout(Duration.ofMinutes(2))
                        .POST(HttpRequest.BodyPublishers.ofString(JSON.writeValueAsString(body)))
                        .build(),
                HttpResponse.BodyHandlers.ofString());
        assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
        return JSON.readTree(response.body()).path("value");
    }

    private JsonNode devTools(String command, Map<String, Object> parameters) throws IOException, InterruptedException {
        return post("/goog/cdp/execute", Map.of("cmd", command, "params", parameters));
    }

    public void open(String page) throws IOException, InterruptedException {
        post("/url", Map.of("url", page));
    }

    public void resize(int width, int height, boolean isPhone) throws IOException, InterruptedException {
        devTools(
                "Emulation.setDeviceMetricsOverride",
                Map.of("width", width, "height", height, "deviceScaleFactor", 1, "mobile", isPhone));
    }

    /** Evaluates a JavaScript expression in the page. */
    public JsonNode evaluate(String expression) throws IOException, InterruptedException {
        return post("/execute/sync", Map.of("script", "return " + expression, "args", List.of()));
    }

    /** The visible text of the page. */
    public String text() throws IOException, InterruptedException {
        return evaluate("document.body.innerText").asText();
    }

    public void type(String selector, String keys) throws IOException, InterruptedException {
        String element = post("/element", Map.of("using", "css selector", "value", selector))
                .elements()
                .next()
                .asText();
        post("/element/" + element + "/value", Map.of("text", keys));
    }

    /** The console's messages since the last call, such as violations of the content security policy. */
    public List<String> messages() throws IOException, InterruptedException {
        return post("/se/log", Map.of("type", "browser")).findValuesAsText("message");
    }

    public void screenshot(Path file) throws IOException, InterruptedException {
        Files.write(
                file,
                Base64.getDecoder()
                        .decode(devTools("Page.captureScreenshot", Map.of())
                                .path("data")
                                .asText()));
    }

    @Override
    public void close() {
        List<ProcessHandle> all = Stream.concat(Stream.of(driver.toHandle()), driver.descendants())
                .toList();
        all.forEach(ProcessHandle::destroyForcibly);
        driver.onExit().join();
        http.shutdownNow();
    }
}
