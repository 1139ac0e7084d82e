package ringpull.cli;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import ringpull.host.containerd.SetupFinding;
import ringpull.host.containerd.TrialPull;
import ringpull.v1.StatusReply;

/**
 * Whether containerd, asked for an image, turns to the mirror.
 *
 * @param text as {@code --json} has it; a sentence if it was not tried
 */
record MirrorTrial(String text) {
    static final MirrorTrial ASKED = new MirrorTrial("asked");
    static final MirrorTrial NOT_ASKED = new MirrorTrial("not_asked");
    static final MirrorTrial NONE = new MirrorTrial("there was no reason to try");
    static final SetupFinding FINDING = new SetupFinding(
            "containerd was asked for an image, and did not turn to this node, although its files tell it to",
            "it goes by the configuration that it started with:\nsystemctl restart containerd    (running containers"
                    + " stay)");

    /**
     * @param containerd its socket
     * @param daemon the control socket of the one that has the mirror
     */
    static MirrorTrial run(Optional<Path> containerd, Path daemon, Optional<String> registry) {
        if (containerd.isEmpty()) {
            return new MirrorTrial("here the mirror is set for each registry alone; name one to try it");
        }
        if (!Files.exists(containerd.get())) {
            return new MirrorTrial("containerd does not run at " + containerd.get());
        }
        if (!Files.isWritable(containerd.get())) {
            return new MirrorTrial("that needs root");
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
