package ringpull.cli.s3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpExchange;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Listings with two pages. */
class S3ObjectsTest {
    private static final String TRUNCATED = "<IsTruncated>true</IsTruncated>";
    private static final String TOKEN = "<NextContinuationToken>next</NextContinuationToken>";

    private volatile String secondPage = "";
    private HttpServer server;
    private Map<String, String> properties;

    @BeforeEach
    void start() throws IOException {
        server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0, "/", this::answer);
        server.start();
        properties = Map.of(
                "aws.endpointUrlS3", "http://127.0.0.1:" + server.getAddress().getPort(),
                "aws.region", "us-east-1",
                "aws.accessKeyId", "reader",
                "aws.secretAccessKey", "test",
                "aws.disableEc2Metadata", "true");
        properties.forEach(System::setProperty);
    }

    @AfterEach
    void stop() {
        properties.keySet().forEach(System::clearProperty);
        server.stop(0);
    }

    private void answer(HttpExchange exchange) throws IOException {
        try (exchange) {
            if (exchange.getRequestMethod().equals("HEAD")) {
                exchange.sendResponseHeaders(200, -1);
                return;
            }
            String page = exchange.getRequestURI().toString().contains("continuation-token=next")
                    ? secondPage + "<Contents><Key>m/b</Key></Contents>"
                    : TRUNCATED + TOKEN + "<Contents><Key>m/a</Key></Contents>";
            byte[] body = ("<ListBucketResult>" + page + "</ListBucketResult>").getBytes(StandardCharsets.UTF_8);
            exchange.sendResponseHeaders(200, body.length);
            exchange.getResponseBody().write(body);
        }
    }

    @Test
    void aListingIsCompleteOrFails() throws IOException {
        S3Objects objects = S3Objects.open("s3://bucket/m/");
        assertThat(objects.keys()).containsExactly("m/a", "m/b");

        secondPage = TRUNCATED;
        assertThatThrownBy(objects::keys).hasMessageContaining("is incomplete");

        secondPage = TRUNCATED + TOKEN;
        assertThatThrownBy(objects::keys).hasMessageContaining("is incomplete");
    }
}
