package ringpull.host.setup;

import static ringpull.host.setup.HostsDirectory.FILE;
import static ringpull.host.setup.HostsDirectory.names;
import static ringpull.host.setup.HostsDirectory.read;
import static ringpull.host.setup.HostsDirectory.registryName;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;

/** Reverts what {@link HostsSetup} has written. */
record HostsUndo(Path root, HostsToml hosts, HostsChanges changes) {
    /**
     * Restores the files. A file that the other client was set up with stays.
     *
     * @param registry empty for all registries
     * @return the files that Ringpull did not write and that still point to the mirror
     */
    List<SetupFinding> run(Optional<String> registry) throws IOException {
        List<SetupFinding> findings = new ArrayList<>();
        for (String name : names(root)) {
            Path directory = root.resolve(name);
            if (registry.isEmpty() || registry.get().equals(registryName(name))) {
                Path file = directory.resolve(FILE);
                String text = read(file).orElse("");
                Optional<String> shared = hosts.leftToOtherClient(text);
                if (shared.isPresent()) {
                    if (!shared.get().equals(text)) {
                        changes.write(file, shared.get());
                    }
                } else if (HostsToml.isOurs(text)) {
                    remove(directory, text);
                } else if (!HostsToml.without(text).equals(text)) {
                    retract(directory, text);
                } else if (hosts.hasMirror(text)) {
                    findings.add(new SetupFinding(
                            file + " still sends containerd to this node; ringpull did not write it",
                            "remove the mirror from that file, or from the setting that generates it"));
                }
            }
        }
        return findings;
    }

    /** Takes the mirror out of a file of the site. */
    void retract(Path directory, String text) throws IOException {
        String restored = HostsToml.without(text);
        if (!restored.equals(text)) {
            changes.write(directory.resolve(FILE), restored);
            removeBackup(directory, restored);
        }
    }

    /** A backup that equals the restored file has no further use. */
    private void removeBackup(Path directory, String restored) throws IOException {
        for (String name : names(directory)) {
            if (name.startsWith(FILE + HostsChanges.KEPT)
                    && read(directory.resolve(name)).equals(Optional.of(restored))) {
                changes.remove(directory.resolve(name));
            }
        }
    }

    private void remove(Path directory, String text) throws IOException {
        Optional<String> kept = names(directory).stream()
                .filter(name -> name.startsWith(FILE + HostsChanges.KEPT))
                .max(Comparator.comparingInt(String::length).thenComparing(Comparator.naturalOrder()));
        if (kept.isPresent()) {
            Path copy = directory.resolve(kept.get());
            changes.write(directory.resolve(FILE), read(copy).orElse(""), copy);
            changes.remove(copy);
            return;
        }
        changes.remove(directory.resolve(FILE));
        Optional<Path> from = CopiedHosts.source(text);
        boolean empty = true;
        for (String name : names(directory)) {
            Path file = directory.resolve(name);
            boolean isOurs = from.isPresent()
                    && Files.isSymbolicLink(file)
                    && Files.readSymbolicLink(file).equals(from.get().resolve(name));
            if (isOurs) {
                changes.remove(file);
            } else if (!name.equals(FILE)) {
                empty = false;
            }
        }
        if (empty) {
            changes.remove(directory);
        }
    }
}
