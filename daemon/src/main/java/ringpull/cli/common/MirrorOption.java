package ringpull.cli.common;

import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import picocli.CommandLine.Option;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ExitCode;
import ringpull.core.config.Config;
import ringpull.core.config.ConfigException;
import ringpull.core.config.ConfigFile;
import ringpull.core.config.HostAndPort;

/** The mirror's URL, from the command line or else from the daemon's configuration. */
public final class MirrorOption {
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
     * Returns the URL as {@code http://host:port}.
     *
     * @param undo if true, the configuration is not read, so that a damaged or missing file cannot block {@code --undo}
     */
    public URI url(boolean undo) throws ConfigException, CommandFailed {
        if (mirror.isPresent()) {
            return mirror.get();
        }
        return undo ? ANY : urlForRuntimes(configuration(config).mirror());
    }

    /** Returns the URL for a command that changes no runtime's settings. */
    public URI url() throws ConfigException, CommandFailed {
        return mirror.isPresent() ? mirror.get() : urlOf(configuration(config).mirror());
    }

    /** Refuses the default port, because any user can listen on it while the daemon is stopped. */
    public static URI urlForRuntimes(Config.Mirror mirror) throws CommandFailed {
        if (!mirror.isPortStated()) {
            throw new CommandFailed(
                    ExitCode.WRONG_USAGE,
                    "[mirror] port is not set. While the daemon is stopped, any user of this host could listen on the"
                            + " default port "
                            + mirror.port()
                            + " and supply images. Set port = 330 and restart the daemon, or accept that risk with"
                            + " port = "
                            + mirror.port());
        }
        return urlOf(mirror);
    }

    public Config configuration() throws ConfigException {
        return configuration(config);
    }

    /** @param file if empty, the standard file, which may be missing */
    public static Config configuration(Optional<Path> file) throws ConfigException {
        return file.isEmpty() && Files.notExists(ConfigFile.STANDARD)
                ? ConfigFile.defaults()
                : ConfigFile.load(file.orElse(ConfigFile.STANDARD));
    }

    public static URI urlOf(Config.Mirror mirror) throws CommandFailed {
        if (mirror.port() == 0) {
            throw new CommandFailed(
                    ExitCode.WRONG_USAGE,
                    "[mirror] port is 0, so the port changes at each start: set a fixed port, or name the mirror"
                            + " with --mirror");
        }
        return HostAndPort.urlHere(mirror.address(), mirror.port());
    }
}
