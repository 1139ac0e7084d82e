package ringpull.inprocess;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import ringpull.cli.Ran;
import ringpull.core.blob.Digest;
import ringpull.host.os.Mounts;
import ringpull.inprocess.Acknowledged.Kept;
import ringpull.inprocess.Acknowledged.Reason;
import ringpull.inprocess.DurabilityContent.Version;
import ringpull.inprocess.DurabilityPlan.Action;
import ringpull.inprocess.DurabilityPlan.Command;
import ringpull.inprocess.DurabilityPlan.Subject;
import ringpull.store.PinOwner;
import ringpull.store.Pins;

/** The command lines of a {@link DurabilityPlan}, and what the manual promises for each. */
final class DurabilityCommands {
    static final int QUOTA_MIB = 3;

    /** The parent of the targets of {@code pull --atomic}. */
    private static final String ATOMIC = "atomic";

    private final LocalRing ring;
    private final Path directory;
    private final DurabilityContent content;
    private final List<LocalNode> nodes;
    private final List<Acknowledged> acknowledged;
    private final Map<Path, Folder> folders = new HashMap<>();
    private final Map<Path, Version> mounts = new HashMap<>();

    /** The last acknowledged version of the published name, and all that were attempted since. */
    private final List<Version> newest = new ArrayList<>();

    /** Whether the newest version was acknowledged, and not unpinned or removed on any node since. */
    private boolean isPublished;

    /**
     * A command that is about to run. The promises that it may end are withdrawn already.
     *
     * @param onSuccess checks the result and records the new promises
     */
    record Attempt(String line, Callable<Ran> command, Success onSuccess) {}

    interface Success {
        void accept(Ran ran) throws IOException;
    }

    /**
     * The target of {@code pull --to}.
     *
     * @param versions the acknowledged version, and all that an interrupted update may have begun to write
     */
    private record Folder(Subject subject, Set<Version> versions, boolean wasAcknowledged) {}

    /** @param nodes a view that follows restarts */
    DurabilityCommands(LocalRing ring, Path directory, DurabilityContent content, List<LocalNode> nodes) {
        this.ring = ring;
        this.directory = directory;
        this.content = content;
        this.nodes = nodes;
        acknowledged = List.of(new Acknowledged(content), new Acknowledged(content));
    }

    Acknowledged acknowledged(int node) {
        return acknowledged.get(node);
    }

    Attempt prepare(Command command) throws Exception {
        acknowledged.forEach(one -> one.releaseAll(Reason.STORED));
        int node = command.node();
        Subject subject = command.subject();
        if (!content.exists(subject) && command.action() != Action.DRAIN && command.action() != Action.EVICT) {
            return add(command);
        }
        return switch (command.action()) {
            case ADD -> add(command);
            case PIN -> pin(node, subject);
            case UNPIN -> unpin(node, subject);
            case REMOVE -> remove(node, subject, command.option());
            case PULL -> pull(node, subject);
            case PULL_TO -> pullTo(node, subject, folder(command));
            case MOUNT -> mounts.containsKey(point(node, subject)) ? unmount(node, subject) : mount(node, subject);
            case DRAIN -> drain(node);
            case EVICT -> evict(node);
        };
    }

    private Attempt attempt(int node, List<String> argv, Success onSuccess) {
        LocalNode target = nodes.get(node);
        Map<String, String> environment = Map.of("HOME", directory.toString());
        String[] arguments =
                Stream.concat(argv.stream().skip(1), Stream.of("--json")).toArray(String[]::new);
        Callable<Ran> command = () -> switch (argv.getFirst()) {
            case "pull" -> Ran.pull(target.socket(), environment, arguments);
            case "pin" -> Ran.pin(target.socket(), environment, argv.getLast());
            case "mount" -> Ran.mount(target.socket(), environment, arguments);
            default ->
                target.run(Stream.concat(Stream.of(argv.getFirst()), Stream.of(arguments))
                        .toArray(String[]::new));
        };
        return new Attempt(String.join(" ", argv), command, onSuccess);
    }

    private Attempt add(Command command) throws IOException {
        boolean publishes = command.subject() == Subject.PUBLISHED;
        Version version = publishes
                ? content.published(command.version())
                : content.of(command.subject()).getFirst();
        List<String> argv =
                new ArrayList<>(List.of("add", content.source(version).toString()));
        List<Acknowledged> holders = command.isStrict() ? acknowledged : List.of(acknowledged.get(command.node()));
        Reason reason =
                publishes ? Reason.PUBLISHER : command.option() || command.isStrict() ? Reason.OPERATOR : Reason.STORED;
        holders.forEach(holder -> holder.mayStore(command.subject(), reason != Reason.STORED));
        if (command.isStrict()) {
            argv.add("--copies=2");
        } else if (reason == Reason.OPERATOR) {
            argv.add("--pin");
        } else if (reason == Reason.STORED) {
            argv.add("--no-pin");
        }
        if (publishes) {
            argv.add("--name=" + DurabilityContent.PUBLISHED_NAME);
            holders.forEach(holder -> holder.mayPublish(version));
            acknowledged.stream().filter(other -> !holders.contains(other)).forEach(Acknowledged::mayBeSuperseded);
            newest.add(version);
        }
        return attempt(command.node(), argv, ran -> {
            content.identify(version, ran.json().path("root").asText());
            if (publishes) {
                holders.forEach(holder -> holder.release(Subject.PUBLISHED, Reason.PUBLISHER));
                newest.retainAll(List.of(version));
                isPublished = true;
            }
            holders.forEach(holder -> holder.keep(reason, List.of(version)));
        });
    }

    /** The versions that the subject's name may resolve to now. */
    private List<Version> current(Subject subject) {
        return subject == Subject.PUBLISHED && isPublished ? List.copyOf(newest) : content.of(subject);
    }

    private Attempt pin(int node, Subject subject) {
        acknowledged.get(node).mayStore(subject, true);
        return attempt(
                node,
                List.of("pin", content.name(subject)),
                _ -> acknowledged.get(node).keep(Reason.OPERATOR, current(subject)));
    }

    private void release(int node, Subject subject) {
        acknowledged.get(node).release(subject, Reason.OPERATOR, Reason.PUBLISHER);
        isPublished &= subject != Subject.PUBLISHED;
    }

    private Attempt unpin(int node, Subject subject) {
        release(node, subject);
        return attempt(
                node,
                List.of("unpin", content.name(subject)),
                _ -> acknowledged.get(node).unpinned(subject));
    }

    private Attempt remove(int node, Subject subject, boolean force) throws Exception {
        String name = content.name(subject);
        List<Version> listed = acknowledged.get(node).complete(NamesTest.ls(nodes.get(node)), subject).stream()
                .filter(oneOf -> oneOf.size() == 1)
                .map(List::getFirst)
                .toList();
        if (force) {
            release(node, subject);
        } else if (subject == Subject.PUBLISHED) {
            acknowledged.get(node).release(subject, Reason.PUBLISHER); // only an operator's pin needs --force
            isPublished = false;
        }
        return attempt(
                node,
                force ? List.of("rm", "--force", name) : List.of("rm", name),
                _ -> acknowledged.get(node).removed(subject, listed));
    }

    /** A plain pull fills a cache, so it promises only that the store has no wrong bytes. */
    private Attempt pull(int node, Subject subject) {
        acknowledged.get(node).mayStore(subject, false);
        return attempt(node, List.of("pull", content.name(subject)), _ -> {});
    }

    private Path folder(Command command) {
        LocalNode owner = nodes.get(command.option() ? 1 - command.node() : command.node());
        Path parent = owner.config().directory().resolve(command.isStrict() ? ATOMIC : "folders");
        return parent.resolve(command.subject().name());
    }

    private static boolean isAtomic(Path folder) {
        return folder.resolveSibling("").endsWith(ATOMIC);
    }

    private Attempt pullTo(int node, Subject subject, Path folder) {
        acknowledged.get(node).mayStore(subject, false);
        folders.computeIfAbsent(folder, _ -> new Folder(subject, new HashSet<>(), false))
                .versions()
                .addAll(current(subject));
        List<String> argv = new ArrayList<>(List.of("pull", content.name(subject), "--to=" + folder));
        if (isAtomic(folder)) {
            argv.add("--atomic");
        }
        // The files are read after the faults, so the version comes from the command's output.
        return attempt(node, argv, ran -> {
            Set<Version> written = new HashSet<>(current(subject));
            if (subject == Subject.PUBLISHED) {
                written.retainAll(
                        content.identified(subject, ran.json().path("root").asText()));
            }
            assertThat(written).as("the name has resolved to an old version").isNotEmpty();
            folders.put(folder, new Folder(subject, written, true));
        });
    }

    private Path point(int node, Subject subject) {
        return directory.resolve("mounts").resolve(nodes.get(node).name()).resolve(subject.name());
    }

    private Attempt mount(int node, Subject subject) {
        acknowledged.get(node).mayStore(subject, false);
        Path point = point(node, subject);
        return attempt(node, List.of("mount", content.name(subject), point.toString()), _ -> {
            Map<String, Digest> found = DurabilityContent.read(point);
            Version version = current(subject).stream()
                    .filter(one -> one.digests().equals(found))
                    .findAny()
                    .orElseThrow(() -> new AssertionError("the mount has wrong files: " + found));
            if (!isSynced(node, point)) {
                Mounts.detach(point);
                return;
            }
            mounts.put(point, version);
            acknowledged.get(node).keep(Reason.MOUNT, List.of(version));
        });
    }

    /** A mount promises nothing until its files are on disk. */
    private boolean isSynced(int node, Path point) {
        Pins pins = nodes.get(node).store().pins();
        Pins.Pin pin = pins.find(PinOwner.Kind.MOUNT, point.toString()).orElseThrow();
        try {
            return pins.syncedBlobs(pin).containsAll(pin.sizes().keySet());
        } catch (IOException e) {
            return false;
        }
    }

    private Attempt unmount(int node, Subject subject) {
        mounts.remove(point(node, subject));
        acknowledged.get(node).release(subject, Reason.MOUNT);
        return attempt(node, List.of("unmount", point(node, subject).toString()), _ -> {});
    }

    private Attempt drain(int node) {
        Acknowledged leaving = acknowledged.get(node);
        Acknowledged staying = acknowledged.get(1 - node);
        List<JsonNode> listing = NamesTest.ls(nodes.get(node));
        Stream.of(Subject.values()).forEach(subject -> staying.mayStore(subject, true));
        return attempt(node, List.of("drain", "--timeout=10s"), _ -> {
            for (Kept one : leaving.kept()) {
                if (one.reason() != Reason.MOUNT) {
                    staying.keep(one.reason(), one.oneOf());
                }
            }
            for (Subject subject : Subject.values()) {
                leaving.complete(listing, subject).forEach(oneOf -> staying.keep(Reason.STORED, oneOf));
            }
        });
    }

    private Attempt evict(int node) {
        LocalNode target = nodes.get(node);
        Callable<Ran> client = () -> {
            int served = 0;
            for (int i = 0; i < QUOTA_MIB; i++) {
                served += target.get(ring.blob(LocalRing.MIB)).statusCode() == 200 ? 1 : 0;
            }
            return new Ran(served == QUOTA_MIB ? 0 : 1, "", "");
        };
        return new Attempt("evict", client, _ -> {});
    }

    /** A reboot ends the node's mounts. */
    void reboot(int node) throws IOException {
        for (Subject subject : Subject.values()) {
            mounts.remove(point(node, subject));
            Mounts.detach(point(node, subject));
        }
        acknowledged.get(node).releaseAll(Reason.MOUNT);
    }

    /** Checks the mounts, and the folders of {@code pull --to}. Without {@code --atomic}, an interrupted update may mix whole files. */
    void checkFolders() throws IOException {
        for (Map.Entry<Path, Version> mount : mounts.entrySet()) {
            assertThat(DurabilityContent.read(mount.getKey()))
                    .as("the mount %s", mount.getKey())
                    .isEqualTo(mount.getValue().digests());
        }
        for (Map.Entry<Path, Folder> entry : folders.entrySet()) {
            Set<Version> versions = entry.getValue().versions();
            Map<String, Digest> found = DurabilityContent.read(entry.getKey());
            found.forEach((path, digest) -> assertThat(versions)
                    .as("the folder %s has a wrong file %s", entry.getKey(), path)
                    .anyMatch(version -> digest.equals(version.digests().get(path))));
            if (isAtomic(entry.getKey()) && Files.isSymbolicLink(entry.getKey())) {
                assertThat(versions)
                        .as("the link %s leads to a part of a version: %s", entry.getKey(), found.keySet())
                        .anyMatch(version -> version.digests().equals(found));
            }
            if (entry.getValue().wasAcknowledged()) {
                Set<String> paths =
                        new HashSet<>(versions.iterator().next().files().keySet());
                versions.forEach(version -> paths.retainAll(version.files().keySet()));
                assertThat(found.keySet())
                        .as("the folder %s has lost files", entry.getKey())
                        .containsAll(paths);
            }
        }
    }

    /** Commands that must succeed on healthy nodes: each folder is brought up to date, and the published name is mounted. */
    List<Callable<Attempt>> finalCommands() {
        List<Callable<Attempt>> commands = new ArrayList<>();
        folders.forEach((path, folder) -> {
            if (folder.subject().hasOrigin() || (folder.subject() == Subject.PUBLISHED && isPublished)) {
                commands.add(() -> pullTo(0, folder.subject(), path));
            }
        });
        if (isPublished) {
            commands.add(() -> mount(1, Subject.PUBLISHED));
        }
        if (acknowledged.get(0).kept().stream()
                .anyMatch(one -> one.subject() == Subject.FOLDER && one.reason() == Reason.OPERATOR)) {
            commands.add(() -> mount(0, Subject.FOLDER));
        }
        return commands;
    }
}
