package ringpull.host.setup;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import ringpull.core.files.FileProblem;
import ringpull.core.files.FileStamp;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/** Points CRI-O at the mirror only while the daemon runs, as {@link HostsRegistration} does for containerd. */
public record CrioRegistration(Crio crio, List<String> registries) {
    public CrioRegistration {
        registries = List.copyOf(registries);
    }

    /** Fails for a registry that CRI-O cannot pull through a mirror. */
    public static CrioRegistration of(List<String> registries) throws SetupFailed {
        PodmanSetup.check(registries);
        return new CrioRegistration(Crio.STANDARD, registries);
    }

    private PodmanSetup setup(URI mirror) {
        return new PodmanSetup(crio.registries(), registries, mirror, false);
    }

    /** Writes the files, and returns the reasons why some pulls may still bypass the mirror. Idempotent. */
    List<Problem> begin(URI mirror, Consumer<Path> input) {
        PodmanSetup setup = setup(mirror);
        try {
            setup.inputs(input);
            crio.inputs(input);
            List<Problem> problems = new ArrayList<>();
            setup.applyForDaemon().findings().forEach(finding -> problems.add(finding.asProblem()));
            if (!setup.listed().isEmpty() && !crio.reloadsItself()) {
                problems.add(new Problem(
                        ProblemType.CRIO_NOT_RELOADED,
                        "CRI-O has not used the mirror since " + setup.file() + " was written, and ignores that file"
                                + " until it is reloaded: run systemctl reload crio on the node, or set"
                                + " auto_reload_registries. Its next pull through the mirror clears this problem"));
            }
            return problems;
        } catch (IOException e) {
            return List.of(new Problem(
                    ProblemType.CRIO_NOT_SET_UP,
                    "the mirror cannot be added to CRI-O's configuration (" + FileProblem.describe(e)
                            + "): correct that on the node"));
        }
    }

    /** Drops the doubt about a reload if CRI-O has asked the mirror since the file was written. */
    List<Problem> remaining(List<Problem> problems, URI mirror, Optional<Instant> lastRequest) {
        FileTime written = FileStamp.of(setup(mirror).file()).modified();
        boolean hasAsked = written != null
                && lastRequest.filter(written.toInstant()::isBefore).isPresent();
        return problems.stream()
                .filter(problem -> !(hasAsked && problem.type() == ProblemType.CRIO_NOT_RELOADED))
                .toList();
    }

    /** Deletes the files. */
    void end(URI mirror) throws IOException {
        var _ = new PodmanSetup(crio.registries(), List.of(), mirror, false).remove();
    }
}
