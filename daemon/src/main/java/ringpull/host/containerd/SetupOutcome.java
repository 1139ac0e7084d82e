package ringpull.host.containerd;

import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * What a set-up has done, and what is left for a person to do.
 *
 * @param written files that were written, or were already as they should be
 * @param backups copies of what the written files replaced
 * @param removed files that are gone
 * @param findings what still needs a person's hand; empty: containerd asks the mirror from the next pull on
 * @param advice what would make pulls faster
 * @param hostsDirectory containerd's directory of registries
 * @param socket where containerd listens; empty: nothing can be tried there
 */
public record SetupOutcome(
        List<Path> written,
        List<Path> backups,
        List<Path> removed,
        List<SetupFinding> findings,
        List<SetupFinding> advice,
        Path hostsDirectory,
        Optional<Path> socket) {
    public SetupOutcome {
        written = List.copyOf(written);
        backups = List.copyOf(backups);
        removed = List.copyOf(removed);
        findings = List.copyOf(findings);
        advice = List.copyOf(advice);
    }

    /** The same with more files. */
    SetupOutcome withWritten(List<Path> more) {
        List<Path> all = Stream.concat(written.stream(), more.stream()).toList();
        return new SetupOutcome(all, backups, removed, findings, advice, hostsDirectory, socket);
    }

    /** The same with nothing left to do. */
    SetupOutcome withoutFindings() {
        return new SetupOutcome(written, backups, removed, List.of(), advice, hostsDirectory, socket);
    }
}
