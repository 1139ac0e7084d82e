package ringpull;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.LoggerFactory;
import ringpull.cli.CommandLineApp;
import ringpull.cli.demo.DemoCommand;
import ringpull.core.config.Config;
import ringpull.core.config.ConfigFile;
import ringpull.core.config.LogSettings;
import ringpull.core.text.LogStream;
import ringpull.host.setup.HostsRegistration;
import ringpull.origin.http.NameCache;

/** The entry point of the command line and, as {@code ringpull daemon}, of the daemon. */
public final class Main {
    private Main() {}

    public static void main(String[] arguments) {
        System.setErr(new LogStream(System.err));
        System.exit(CommandLineApp.run(arguments, Main::daemon, new DemoCommand()));
    }

    /** Runs until SIGTERM or SIGINT. The shutdown hook then halts the JVM. */
    private static int daemon(Optional<Path> named, Optional<HostsRegistration> containerd)
            throws IOException, InterruptedException {
        NameCache.forgetFailuresSoon();
        Path file = named.orElse(ConfigFile.STANDARD);
        boolean absent = named.isEmpty() && Files.notExists(file);
        Config config = absent ? ConfigFile.defaults() : ConfigFile.load(file);
        logTo(config.log());
        if (!absent) {
            ConfigFile.warnings(file, config).forEach(LoggerFactory.getLogger(Main.class)::warn);
        }
        RunningDaemon daemon = new RunningDaemon(config, new ConfigWatch(file, config, named.isEmpty()), containerd);
        AtomicBoolean failed = new AtomicBoolean();
        Runtime.getRuntime().addShutdownHook(Thread.ofPlatform().name("stop").unstarted(() -> {
            try {
                daemon.stop();
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
            // A graceful shutdown exits with 0; the JVM's default would be 143.
            Runtime.getRuntime().halt(failed.get() ? 1 : 0);
        }));
        try {
            daemon.follow();
        } catch (InterruptedException | RuntimeException | Error e) {
            failed.set(true);
            throw e;
        }
        return 0;
    }

    /** Must run before the first logger is created. Lines of text have only the time, because the journal adds the date. */
    private static void logTo(LogSettings log) {
        System.setProperty("org.slf4j.simpleLogger.defaultLogLevel", log.level());
        boolean isJson = log.format() == LogSettings.Format.JSON;
        if (isJson && System.err instanceof LogStream stream) {
            stream.useJson(InstantSource.system());
        }
        System.setProperty("org.slf4j.simpleLogger.showDateTime", String.valueOf(!isJson));
        System.setProperty("org.slf4j.simpleLogger.dateTimeFormat", "HH:mm:ss.SSS");
        System.setProperty("org.slf4j.simpleLogger.showThreadName", "false");
        System.setProperty("org.slf4j.simpleLogger.showShortLogName", "true");
        System.setProperty("org.slf4j.simpleLogger.log.io", "warn");
        StrayLogs.gather();
    }
}
