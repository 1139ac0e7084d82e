package ringpull.volume.csi;

import io.grpc.Status;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;
import ringpull.core.limits.FailingJobs;
import ringpull.core.text.ProblemType;
import ringpull.core.text.SafeText;
import ringpull.v1.VolumeReport;
import ringpull.v1.kubelet.NodePublishVolumeRequest;

/** The failing volumes and the driver's own problems, for its report to the daemon. Thread-safe. */
final class DriverHealth {
    static final Duration REGISTRATION_MAX = Duration.ofMinutes(1);

    /** On a busy node kubelet's first attempts time out, and it pauses for up to two minutes between them. */
    static final Duration SLOW_REGISTRATION_MAX = Duration.ofMinutes(5);

    private static final int FAILURES_MAX = 1_024;

    /** A report must fit into a request of 64 KiB. */
    private static final int LISTED_MAX = 16;

    private static final int SOURCE_CHARS_MAX = 200;

    private final Path kubelet;
    private final InstantSource clock;
    private final FailingJobs failingJobs = FailingJobs.current();
    private final Instant started;

    /** By target, the oldest first. This and the following are guarded by the monitor. */
    private final Map<String, Failing> failures = new LinkedHashMap<>();

    private boolean isRegistered;
    private Optional<String> realKubelet = Optional.empty();

    /** @param pod its folder, if the driver can see that */
    private record Failing(VolumeReport.Failure failure, Status.Code code, Optional<Path> pod, Instant last) {}

    /** @param kubelet its root directory, as the driver was told it */
    DriverHealth(Path kubelet, InstantSource clock) {
        this.kubelet = kubelet;
        this.clock = clock;
        this.started = clock.instant();
    }

    synchronized void registered() {
        isRegistered = true;
    }

    /** @param status its description is one short line */
    synchronized void failed(NodePublishVolumeRequest request, Status status) {
        String target = request.getTargetPath();
        Optional<String> root = Volume.kubeletOf(target);
        Optional<String> other = root.filter(path -> !path.equals(kubelet.toString()));
        realKubelet = other.isPresent() ? other : realKubelet;
        Failing earlier = failures.get(target);
        if (earlier == null && failures.size() >= FAILURES_MAX) {
            return;
        }
        String source = SafeText.line(request.getVolumeContextOrDefault("source", ""));
        VolumeReport.Failure failure = VolumeReport.Failure.newBuilder()
                .setNamespace(Volume.ofPod(request, "namespace"))
                .setPod(Volume.ofPod(request, "name"))
                .setSource(source.substring(0, Math.min(source.length(), SOURCE_CHARS_MAX)))
                .setMessage(String.valueOf(status.getDescription()))
                .setCode(status.getCode().name().toLowerCase(Locale.ROOT))
                .setSinceMs(earlier == null ? clock.millis() : earlier.failure.getSinceMs())
                .build();
        Optional<Path> pod = root.isPresent() && other.isEmpty()
                ? Optional.of(Volume.podFolder(kubelet.resolve("pods"), Path.of(target)))
                : Optional.empty();
        failures.put(target, new Failing(failure, status.getCode(), pod, clock.instant()));
    }

    /** The volume is mounted, is being downloaded, or has ended. */
    synchronized void clear(String target) {
        failures.remove(target);
    }

    /** Has no figures of mounted or waiting volumes. */
    synchronized VolumeReport.Builder report() {
        Instant now = clock.instant();
        failures.values()
                .removeIf(failing -> failing.last.plus(NodeService.IDLE_MAX).isBefore(now)
                        || failing.pod.filter(Files::notExists).isPresent());
        VolumeReport.Builder report = VolumeReport.newBuilder().setFailing(failures.size());
        failures.values().stream().limit(LISTED_MAX).forEach(failing -> report.addFailures(failing.failure));
        realKubelet.ifPresent(real -> report.addProblemIds(ProblemType.CSI_KUBELET_DIRECTORY.id())
                .addProblems(Volume.wrongKubelet(kubelet, real)));
        if (!isRegistered && realKubelet.isEmpty()) {
            registrationAdvice(Duration.between(started, now))
                    .ifPresent(advice -> report.addProblemIds(ProblemType.CSI_UNREGISTERED.id())
                            .addProblems("kubelet has not registered the CSI driver (its socket is in " + kubelet
                                    + "/plugins_registry): " + advice));
        }
        // Other failures are for the Pod's author to fix.
        failures.values().stream()
                .filter(failing -> failing.code == Status.Code.RESOURCE_EXHAUSTED)
                .map(Failing::failure)
                .findFirst()
                .ifPresent(first -> report.addProblemIds(ProblemType.VOLUME_TOO_LARGE.id())
                        .addProblems("a volume does not fit on this node (Pod " + first.getNamespace() + "/"
                                + first.getPod() + "): " + first.getMessage()));
        failingJobs
                .problems()
                .forEach(problem -> report.addProblemIds(problem.id()).addProblems(problem.text()));
        return report;
    }

    /** Empty while kubelet may still register the driver. */
    private Optional<String> registrationAdvice(Duration waited) {
        if (waited.compareTo(REGISTRATION_MAX) <= 0) {
            return Optional.empty();
        }
        if (!hasPods()) {
            return Optional.of("set csi.kubeletDir in Ringpull's Helm values to kubelet's --root-dir");
        }
        return waited.compareTo(SLOW_REGISTRATION_MAX) <= 0
                ? Optional.empty()
                : Optional.of("read kubelet's log, and check that its --root-dir is " + kubelet);
    }

    /** kubelet's real directory has at least the driver's own Pod. */
    private boolean hasPods() {
        try (Stream<Path> pods = Files.list(kubelet.resolve("pods"))) {
            return pods.findAny().isPresent();
        } catch (IOException e) {
            return false;
        }
    }
}
