package ringpull.cli;

import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import picocli.CommandLine.Option;
import ringpull.core.config.Config;
import ringpull.core.config.ConfigException;
import ringpull.core.config.ConfigFile;
import ringpull.core.config.HostAndPort;

/** Where clients on this node find the mirror: as the daemon's configuration says, unless the command line does. */
final class MirrorOption {
    private static final URI ANY = URI.create("http://127.0.0.1:0");

    @Option(
            names = "--mirror",
            paramLabel = "URL",
            description = {
                "Where the daemon's mirror listens.",
                "Default: [mirror] address and port of the configuration file."
            })
    private Optional<URI> mirror = Optional.empty();

    @Option(
            names = "--config",
            paramLabel = "FILE",
            description = {
                "The daemon's configuration file. Every key has a default.",
                "Default: /etc/ringpull/ringpull.toml if it exists."
            })
    private Optional<Path> config = Optional.empty();

    /**
     * {@code http://host:port}.
     *
     * @param undo then any will do, and a configuration that is damaged or gone is in nobody's way
     */
    URI url(boolean undo) throws ConfigException, CommandFailed {
        if (mirror.isPresent()) {
            return mirror.get();
        }
        return undo ? ANY : urlOf(configuration(config).mirror());
    }

    /** @param file empty: the standard one, which may be missing */
    static Config configuration(Optional<Path> file) throws ConfigException {
        return file.isEmpty() && Files.notExists(ConfigFile.STANDARD)
                ? ConfigFile.defaults()
                : ConfigFile.load(file.orElse(ConfigFile.STANDARD));
    }

    static URI urlOf(Config.Mirror mirror) throws CommandFailed {
        if (mirror.port() == 0) {
            throw new CommandFailed(
                    ExitCode.WRONG_USAGE,
                    "[mirror] port is 0, which means another port after each start: set a fixed one, or name the mirror"
                            + " with --mirror");
        }
        return HostAndPort.urlHere(mirror.address(), mirror.port());
    }
}
