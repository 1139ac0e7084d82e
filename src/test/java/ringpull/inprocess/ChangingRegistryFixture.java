package ringpull.inprocess;

import java.io.IOException;
import java.net.http.HttpClient;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.cli.Ran;
import ringpull.core.config.Config;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.v1.ResolveRequest;

/** A ring with a secret in front of a {@link ChangingRegistry}. Its daemons soon stop repeating a failed request. */
abstract class ChangingRegistryFixture extends LocalRingFixture {
    static final String APP = "team/app";

    final ChangingRegistry registry = new ChangingRegistry();
    final HttpClient http =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

    @Override
    LocalRing make(Path directory) throws IOException {
        LocalRing made = LocalRing.withSecret(directory);
        made.useTimeouts(shortRetries(made));
        return made;
    }

    static Timeouts shortRetries(LocalRing ring) {
        return ring.clock()
                .timeouts()
                .with(Wait.ORIGIN_PAUSE, Duration.ofMillis(10))
                .with(Wait.ORIGIN_FAULT_BRIEF, Duration.ofMillis(50))
                .with(Wait.ORIGIN_FAULT_RUNTIME, Duration.ofMillis(300))
                .with(Wait.ORIGIN_FAULT, Duration.ofMillis(600));
    }

    @AfterEach
    void closeRegistry() {
        http.shutdownNow();
        registry.close();
    }

    List<LocalNode> grow(int count, String... lines) throws IOException, InterruptedException {
        return ring.grow(count, config -> config.more(registry.table(lines)));
    }

    ModelledClient through(LocalNode node, ModelledClient.Kind kind, boolean hasLogin) {
        return new ModelledClient(http, kind, Optional.of(node.mirror()), registry.url(), node.name(), hasLogin);
    }

    ModelledClient directly(String host, ModelledClient.Kind kind, boolean hasLogin) {
        return new ModelledClient(http, kind, Optional.empty(), registry.url(), host, hasLogin);
    }

    /** Runs {@code ringpull pull --json} for a name without the registry, whatever its exit code. */
    Ran command(LocalNode node, boolean hasLogin, String name) throws IOException {
        return command(node.socket(), node, hasLogin, name);
    }

    /** The same as an ordinary user. The node needs {@link SquashfsFixture#USERS}. */
    Ran userCommand(LocalNode node, boolean hasLogin, String name) throws IOException {
        return command(Config.Users.socket(node.socket()), node, hasLogin, name);
    }

    private Ran command(Path socket, LocalNode node, boolean hasLogin, String name) throws IOException {
        return Ran.pull(socket, environment(node, hasLogin), "--json", ChangingRegistry.NAME + "/" + name);
    }

    /** Resolves a name as the CSI driver does for a Pod's volume, and returns its root. */
    static String forPod(LocalNode node, boolean hasSecret, String name) throws CommandFailed {
        try (ControlClient daemon = ControlClient.open(node.socket())) {
            ResolveRequest request = ResolveRequest.newBuilder()
                    .setName(ChangingRegistry.NAME + "/" + name)
                    .setTenantDockerConfig(hasSecret ? dockerConfig(node) : "")
                    .build();
            return daemon.resolve(request, _ -> {}).getVersion();
        }
    }

    Map<String, String> environment(LocalNode node, boolean hasLogin) throws IOException {
        Path home = Files.createDirectories(temp.resolve(node + "-" + hasLogin));
        if (hasLogin) {
            Files.writeString(home.resolve("config.json"), dockerConfig(node));
        }
        return Map.of("HOME", home.toString(), "DOCKER_CONFIG", home.toString());
    }

    static String dockerConfig(LocalNode node) {
        return "{\"auths\":{\"%s\":{\"auth\":\"%s\"}}}"
                .formatted(ChangingRegistry.NAME, ModelledClient.login(node.name()));
    }

    /** A pull of containerd, without a login. */
    Optional<String> pull(LocalNode node, String repository, String reference)
            throws IOException, InterruptedException {
        Optional<String> root =
                through(node, ModelledClient.Kind.CONTAINERD, false).pull(repository, reference);
        node.awaitIdle();
        return root;
    }
}
