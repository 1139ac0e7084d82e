package ringpull.node;

import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import ringpull.core.config.Config;
import ringpull.core.files.PrivateFile;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.node.LiveConfig.Part;

/** Checks the permissions of the secrets, keys and passwords that the configuration names. */
final class PrivateFiles {
    private PrivateFiles() {}

    static List<Problem> problems(LiveConfig live) {
        Map<Path, String> contents = new LinkedHashMap<>();
        Config.Peer peer = live.started().peer();
        peer.secret().ifPresent(secret -> contents.put(secret.file(), "the ring's secret"));
        peer.tls().ifPresent(tls -> contents.put(tls.key(), "this node's private key"));
        live.of(Part.PREFETCH).prefetch().tokenFile().ifPresent(token -> contents.put(token, "a token"));
        live.of(Part.PREFETCH).prefetch().dockerConfig().ifPresent(logins -> contents.put(logins, "passwords"));
        for (Config.Registry registry : live.of(Part.REGISTRIES).registries()) {
            registry.credential().ifPresent(_ -> contents.put(live.file(), "a password"));
            registry.dockerConfig().ifPresent(logins -> contents.put(logins, "passwords"));
            registry.certificate().ifPresent(client -> contents.put(client.key(), "a private key"));
        }
        return contents.entrySet().stream()
                .flatMap(entry -> PrivateFile.problem(entry.getKey(), entry.getValue()).stream()
                        .map(text -> new Problem(
                                ProblemType.FILE_NOT_PRIVATE, entry.getKey().toString(), text)))
                .toList();
    }
}
