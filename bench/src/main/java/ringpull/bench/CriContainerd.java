package ringpull.bench;

import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import ringpull.core.blob.ImageName;
import ringpull.demo.Containerd;
import ringpull.demo.Programs;
import ringpull.e2e.CriClient;

/** A containerd with its CRI service, and a client in place of kubelet. */
final class CriContainerd {
    private static final Duration WAIT = Duration.ofMinutes(2);
    private static final Duration PULL_MAX = Duration.ofMinutes(30);

    final Path directory;
    final Containerd containerd;
    final CriClient kubelet;

    private final Run run;

    enum Setting {
        DEFAULTS,
        /** It decompresses with igzip instead of its own decoder. */
        IGZIP,
        /** It syncs each layer's files. */
        SYNC
    }

    /** @param enter the command prefix that enters its host; may be empty */
    CriContainerd(Run run, Path directory, List<String> enter, Setting setting, Started started)
            throws IOException, InterruptedException {
        this.run = run;
        this.directory = directory;
        List<String> prefix = new ArrayList<>(enter);
        prefix.addAll(List.of(
                "env",
                "CONTAINERD_SUPPRESS_DEPRECATION_WARNINGS=true",
                "CONTAINERD_DISABLE_PIGZ=true",
                "CONTAINERD_DISABLE_IGZIP=" + (setting != Setting.IGZIP)));
        String table = setting == Setting.SYNC
                ? "[plugins.'io.containerd.cri.v1.images']\nimage_pull_with_sync_fs = true\n"
                : "";
        Path program = Programs.find("containerd").orElseThrow();
        containerd = started.add(Containerd.start(directory, true, prefix, program, table));
        kubelet = started.add(new CriClient(containerd.socket()));
        run.await("containerd's CRI service", this::isReady);
    }

    private boolean isReady() {
        try {
            return kubelet.idOf(BenchNode.REGISTRY + "/absent").isEmpty();
        } catch (StatusRuntimeException e) {
            return false;
        }
    }

    /** Pulls as kubelet does, and returns the seconds until the image can run. */
    double pull(ImageName image) throws IOException {
        long start = System.nanoTime();
        try {
            kubelet.pull(image, PULL_MAX);
        } catch (StatusRuntimeException e) {
            throw new IOException("the pull of the containerd in " + directory + " failed: " + e.getMessage(), e);
        }
        return Measure.secondsSince(start);
    }

    /** Removes all images, and waits until their content and snapshots are gone. */
    void empty() throws IOException, InterruptedException {
        run.await("containerd to delete the image", () -> {
            for (String kind : List.of("leases", "images")) {
                List<String> names = ctr(kind, "ls", "-q").lines().toList();
                if (!names.isEmpty()) {
                    List<String> command = new ArrayList<>(List.of("-n", "k8s.io", kind, "rm", "--sync"));
                    command.addAll(names);
                    containerd.ctr(WAIT, command.toArray(String[]::new)); // a lease may have ended meanwhile
                }
            }
            return ctr("snapshots", "ls").lines().count() == 1
                    && ctr("content", "ls", "-q").isBlank();
        });
    }

    /** Runs ctr in kubelet's namespace, and returns its output. */
    String ctr(String... arguments) throws IOException, InterruptedException {
        Programs.Outcome outcome = containerd.ctr(
                WAIT,
                Stream.concat(Stream.of("-n", "k8s.io"), Stream.of(arguments)).toArray(String[]::new));
        if (outcome.exit() != 0) {
            throw new IOException("ctr failed: " + outcome.output());
        }
        return outcome.output();
    }
}
