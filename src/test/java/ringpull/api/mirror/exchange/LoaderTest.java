package ringpull.api.mirror.exchange;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.base.Splitter;
import io.netty.handler.codec.http.DefaultHttpRequest;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpVersion;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** The decision is the one in the table of {@code loaders.txt}. */
class LoaderTest {
    private static final int PORT = 330;
    private static final long SIZE = 30 << 20;

    static List<String> rows() throws IOException {
        return Files.readAllLines(Path.of(System.getProperty("ringpull.root", "."), "src/test/resources/loaders.txt"))
                .stream()
                .filter(line -> line.startsWith("|"))
                .toList();
    }

    @ParameterizedTest
    @MethodSource("rows")
    void aLoaderReceivesWhatTheTableSays(String row) {
        List<String> cells = Splitter.on('|').trimResults().omitEmptyStrings().splitToList(row);

        Loader loader = Loader.of(request(cells.get(0), cells.get(1)), file(cells.get(2)));

        boolean isSmallRange = loader.early() == Loader.Early.NOTHING && loader.mayReadPart();
        assertThat(isSmallRange ? "small range" : words(loader.early())).isEqualTo(cells.get(3));
        assertThat(words(loader.keepAlive())).isEqualTo(cells.get(4));
    }

    private static String words(Enum<?> value) {
        return value.name().toLowerCase(Locale.ROOT).replace('_', ' ');
    }

    private static Loader.Request request(String client, String request) {
        HttpRequest http = new DefaultHttpRequest(HttpVersion.HTTP_1_1, HttpMethod.GET, "/");
        HttpHeaders headers = http.headers().set("Host", client.contains("forwarded port") ? "hub" : "hub:" + PORT);
        if (client.startsWith("hub ")) {
            headers.set("User-Agent", client.replaceFirst("hub ([0-9.]+).*", "unknown/None; hf_hub/$1.0"))
                    .set("Accept-Encoding", "gzip")
                    .set("Connection", "keep-alive");
        } else {
            Map<String, String> agents =
                    Map.of("hf_transfer", "hf_hub/1.20.0", "Rust", "hf-hub/0.4.3", "curl", "curl/8.0");
            headers.set("User-Agent", agents.getOrDefault(client, client));
        }
        if (client.contains("proxy")) {
            headers.set("Via", "1.1 proxy");
        }
        String range = switch (request.replaceFirst(".*, ", "")) {
            case "resume" -> "bytes=1000-";
            case "range" -> "bytes=1000-1999";
            case "last piece" -> "bytes=1000-" + SIZE;
            default -> "";
        };
        return new Loader.Request(
                HubClient.of(http, PORT),
                RequestedRange.parse(range),
                request.startsWith("download"),
                request.contains("/hf"));
    }

    private static Loader.File file(String file) {
        Map<String, Integer> cuts = Map.of("cut once", 1, "cut twice", 2, "cut eight times", 8);
        return new Loader.File(
                SIZE,
                file.startsWith("dataset"),
                !file.contains("too large"),
                !file.contains("another ETag"),
                file.contains("must be verified"),
                cuts.getOrDefault(file.replaceFirst(".*, ", ""), 0));
    }
}
