package ringpull.node;

import java.io.IOException;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.LoggerFactory;
import ringpull.core.config.ConfigFile;
import ringpull.core.config.Settings;
import ringpull.host.os.NativeLibraries;
import ringpull.host.setup.Registrations;
import ringpull.origin.http.NameCache;

/** The life of the process under {@code ringpull daemon}: its configuration, its log and its signals. */
public final class DaemonProcess {
    /** Completes when the daemon has started. A SIGHUP during the start waits for it. */
    private static final CompletableFuture<LiveConfig> running = new CompletableFuture<>();

    private DaemonProcess() {}

    /** Makes SIGHUP reload the configuration. Call it first, because the signal would otherwise end the process. */
    public static void handleHangup() {
        Hangup.handle(DaemonProcess::reload);
    }

    private static void reload() {
        try {
            running.join().reload();
        } catch (IOException e) {
            // It is in the log, and the previous configuration stays in force.
        }
    }

    /** Runs until SIGTERM or SIGINT. The shutdown hook then halts the JVM. */
    public static int run(Optional<Path> named, Registrations containerd) throws IOException, InterruptedException {
        NameCache.forgetFailuresSoon();
        NativeLibraries.keepFiles();
        Path file = named.orElse(ConfigFile.STANDARD);
        Settings settings = ConfigFile.settings(file, named.isEmpty());
        DaemonLog.install(settings.config().log());
        ConfigFile.warnings(file, settings.config()).forEach(LoggerFactory.getLogger(DaemonProcess.class)::warn);
        LiveConfig live = new LiveConfig(file, named.isEmpty(), settings);
        live.follow(
                LiveConfig.Part.LOG,
                new Closer(),
                next -> () -> DaemonLog.setLevel(next.log().level()));
        RunningDaemon daemon = new RunningDaemon(live, containerd);
        running.complete(live);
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

    /** Handles SIGHUP, on which the JVM would otherwise exit. */
    private static final class Hangup {
        private Hangup() {}

        /**
         * Runs the action in a new thread for each signal. Uses reflection, because javac warns of every reference to {@code
         * sun.misc.Signal}, although it has no replacement. A signal that was ignored at the start, as under nohup, stays ignored.
         */
        static void handle(Runnable action) {
            try {
                Class<?> signal = Class.forName("sun.misc.Signal");
                Class<?> handler = Class.forName("sun.misc.SignalHandler");
                Object proxy = Proxy.newProxyInstance(
                        Hangup.class.getClassLoader(), new Class<?>[] {handler}, (_, method, arguments) -> {
                            if (method.getDeclaringClass() == Object.class) {
                                return method.invoke(action, arguments);
                            }
                            action.run();
                            return null;
                        });
                signal.getMethod("handle", signal, handler)
                        .invoke(null, signal.getConstructor(String.class).newInstance("HUP"), proxy);
            } catch (ReflectiveOperationException e) {
                System.err.println("ringpull: SIGHUP will end the daemon, because this Java runtime cannot handle it ("
                        + e + "): use ringpull reload");
            }
        }
    }
}
