package ringpull.cli.setup;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import ringpull.api.client.ControlClient;
import ringpull.host.containerd.TrialPull;
import ringpull.host.setup.SetupFinding;
import ringpull.v1.StatusReply;

/**
 * The result of a test pull, which checks that containerd uses the mirror.
 *
 * @param text the value for {@code --json}, or the reason why the test was skipped
 */
public record MirrorTrial(String text) {
    public static final MirrorTrial ASKED = new MirrorTrial("asked");
    public static final MirrorTrial NOT_ASKED = new MirrorTrial("not_asked");
    static final MirrorTrial NONE = new MirrorTrial("there was no reason to try");
    public static final SetupFinding FINDING = new SetupFinding(
            "test pull: containerd did not use this node's mirror, although its configuration files name it",
            "containerd has not loaded the new configuration:\nsystemctl restart containerd    (containers keep"
                    + " running)");

    /**
     * @param containerd containerd's socket
     * @param daemon the daemon's control socket
     */
    public static MirrorTrial run(Optional<Path> containerd, Path daemon, Optional<String> registry) {
        if (containerd.isEmpty()) {
            return new MirrorTrial("the mirror is configured per registry here; name a registry to test it");
        }
        if (!Files.exists(containerd.get())) {
            return new MirrorTrial("containerd does not run at " + containerd.get());
        }
        if (!Files.isWritable(containerd.get())) {
            return new MirrorTrial("the test needs root");
        }
        try (ControlClient client = ControlClient.open(daemon)) {
            var _ = client.status();
            long start = System.nanoTime();
            TrialPull.run(containerd.get(), registry);
            StatusReply after = client.status();
            Duration since = Duration.ofNanos(System.nanoTime() - start);
            boolean asked = after.hasLastClientRequestAgeMs() && after.getLastClientRequestAgeMs() <= since.toMillis();
            return asked ? ASKED : NOT_ASKED;
        } catch (IOException e) {
            return new MirrorTrial(String.valueOf(e.getMessage()));
        }
    }
}
