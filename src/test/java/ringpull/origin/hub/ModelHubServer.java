package ringpull.origin.hub;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/** Runs a {@link ModelHub} for {@code packaging/test-cluster}, which controls it with requests below {@code /test/}. */
final class ModelHubServer {
    private ModelHubServer() {}

    /** Takes the address to listen on and the file with the model's weights, and prints the hub's URL. */
    public static void main(String[] args) throws IOException {
        ModelHub hub = new ModelHub(args[0])
                .with("config.json", "{}".getBytes(StandardCharsets.UTF_8))
                .with("model.safetensors", Files.readAllBytes(Path.of(args[1])));
        hub.route("/test/", exchange -> {
            try (exchange) {
                if (exchange.getRequestURI().getPath().equals("/test/gate")) {
                    hub.commit(
                            "f".repeat(40),
                            "gated.safetensors",
                            exchange.getRequestBody().readAllBytes());
                    hub.gateFiles();
                } else if (exchange.getRequestURI().getPath().equals("/test/commit")) {
                    hub.commit(
                            "e".repeat(40),
                            "added.safetensors",
                            exchange.getRequestBody().readAllBytes());
                }
                exchange.sendResponseHeaders(200, 0);
                exchange.getResponseBody()
                        .write(Long.toString(hub.storageBytes()).getBytes(StandardCharsets.UTF_8));
            }
        });
        System.out.println(hub.url());
    }
}
