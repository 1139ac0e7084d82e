package ringpull.inprocess;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.net.httpserver.HttpExchange;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import ringpull.Slow;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.cli.Ran;
import ringpull.core.limits.Wait;
import ringpull.demo.LocalServer;
import ringpull.inprocess.ChangingRegistry.Image;
import ringpull.origin.NextStepTest;
import ringpull.origin.hub.ModelHub;
import ringpull.v1.SignatureReply;
import ringpull.v1.SignatureRequest;

/** Runs the second table of {@code names.txt} through every caller. */
@Slow
class NameDecisionsTest extends ChangingRegistryFixture {
    private static final Image OLD = Image.of(1, true);
    private static final Image NEW = Image.of(2, true);
    private static final String NEW_COMMIT = "2".repeat(40);

    private final AtomicBoolean mayFailOnce = new AtomicBoolean();

    /** Returns any text that has the version, if the pull has got one. */
    private interface Caller {
        String pull(String repository, boolean hasLogin) throws Exception;
    }

    static List<List<String>> rows() throws IOException {
        return NextStepTest.rows(">");
    }

    @ParameterizedTest
    @MethodSource("rows")
    void allCallersOfARegistryAgree(List<String> row) throws Exception {
        String policy = "[[policy]]\nimages = ['%s/verify/*']\nmode = 'warn'\nkeys = ['%s/none']\n"
                .formatted(ChangingRegistry.NAME, temp);
        LocalNode node = ring.join(ring.config("n1").more(SquashfsFixture.USERS + registry.table() + policy));
        Map<String, Caller> callers = new LinkedHashMap<>();
        callers.put(
                "containerd",
                (repository, hasLogin) -> through(node, ModelledClient.Kind.CONTAINERD, hasLogin)
                        .pull(repository, "v1")
                        .orElse(""));
        callers.put("command", (repository, hasLogin) -> output(command(node, hasLogin, repository + ":v1")));
        callers.put("user", (repository, hasLogin) -> output(userCommand(node, hasLogin, repository + ":v1")));
        callers.put("volume", (repository, hasLogin) -> {
            try {
                return forPod(node, hasLogin, repository + ":v1");
            } catch (CommandFailed e) {
                return "";
            }
        });
        callers.put("verify", (repository, hasLogin) -> verify(node, repository, hasLogin));

        for (Map.Entry<String, Caller> caller : callers.entrySet()) {
            String repository = caller.getKey() + "/app";
            registry.rule((_, _) -> false);
            registry.push(repository, "v1", OLD);
            assertThat(userCommand(node, false, repository + ":v1").exitCode()).isZero();
            assertThat(command(node, false, repository + ":v1").exitCode()).isZero();
            registry.push(repository, "v1", NEW);
            mayFailOnce.set(true);
            registry.rule((exchange, token) -> !token.login().isEmpty()
                    && exchange.getRequestURI().getPath().contains("/manifests/")
                    && answer(exchange, row.get(token.login().equals(ChangingRegistry.USER) ? 1 : 0)));

            String got = caller.getValue().pull(repository, hasLogin(row));

            assertThat(version(got, OLD.root(), NEW.root()))
                    .as("%s: %s", caller.getKey(), got)
                    .isEqualTo(row.get(2));
        }
    }

    @ParameterizedTest
    @MethodSource("rows")
    void loadersAgree(List<String> row) throws Exception {
        checkHub(row, node -> {
            var response = node.send(
                    "GET",
                    HubRingFixture.FILES + "main/config.json",
                    hasLogin(row) ? HubRingFixture.TOKEN : new String[0]);
            return response.headers()
                    .firstValue("x-repo-commit")
                    .filter(_ -> response.statusCode() == 200)
                    .orElse("");
        });
    }

    @ParameterizedTest
    @MethodSource("rows")
    void commandsForModelsAgree(List<String> row) throws Exception {
        Map<String, String> environment =
                hasLogin(row) ? Map.of("HF_TOKEN", ModelHub.TOKEN.replace("Bearer ", "")) : Map.of();
        checkHub(row, node -> output(Ran.pull(node.socket(), environment, "--json", HubRingFixture.NAME)));
    }

    private interface Load {
        String from(LocalNode node) throws Exception;
    }

    private void checkHub(List<String> row, Load load) throws Exception {
        ring.useTimeouts(shortRetries(ring).with(Wait.ORIGIN_FAULT_HUB, Duration.ofMillis(300)));
        try (ModelHub hub = new ModelHub().with("config.json", HubRingFixture.CONFIG)) {
            LocalNode node = ring.join(ring.config("n1").more("[hub]\nendpoints = ['" + hub.url() + "']"));
            node.ringpull("pull", HubRingFixture.NAME);
            assertThat(load.from(node)).contains(ModelHub.COMMIT);
            hub.push(NEW_COMMIT, "config.json", "{}".getBytes(UTF_8));
            mayFailOnce.set(true);
            hub.rule(exchange -> exchange.getRequestURI().getPath().contains("/main")
                    && answer(exchange, row.get(exchange.getRequestHeaders().containsKey("Authorization") ? 1 : 0)));

            String got = load.from(node);

            assertThat(version(got, ModelHub.COMMIT, NEW_COMMIT)).as(got).isEqualTo(row.get(2));
        }
    }

    private static boolean hasLogin(List<String> row) {
        return !row.get(1).equals("no login");
    }

    private static String version(String got, String old, String current) {
        return got.contains(current) ? "new" : got.contains(old) ? "old" : "error";
    }

    private static String output(Ran ran) {
        return ran.exitCode() == 0 ? ran.out() : ran.err().replaceAll("[0-9a-f]{40,}", "");
    }

    /** Returns false if the origin answers as usual. */
    private boolean answer(HttpExchange exchange, String reply) throws IOException {
        switch (reply) {
            case "200" -> {
                return false;
            }
            case "503 once" -> {
                if (!mayFailOnce.getAndSet(false)) {
                    return false;
                }
                exchange.getResponseHeaders().set("Retry-After", "3600");
                registry.refuse(exchange, 503, "UNAVAILABLE", "busy");
            }
            case "proxy's page" -> {
                exchange.getResponseHeaders().set("Content-Type", "text/html");
                LocalServer.send(exchange, 403, "<html>blocked</html>");
            }
            default -> registry.refuse(exchange, Integer.parseInt(reply), "DENIED", "no");
        }
        return true;
    }

    private static String verify(LocalNode node, String repository, boolean hasLogin) {
        try (ControlClient daemon = ControlClient.open(node.socket())) {
            SignatureReply reply = daemon.signature(SignatureRequest.newBuilder()
                    .setName(ChangingRegistry.NAME + "/" + repository + ":v1")
                    .setDockerConfig(hasLogin ? dockerConfig(node) : "")
                    .build());
            assertThat(reply.getDetail().contains("may have moved"))
                    .isEqualTo(reply.getVersion().equals(OLD.root()));
            return reply.getVersion();
        } catch (CommandFailed e) {
            return "";
        }
    }
}
