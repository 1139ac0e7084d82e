package ringpull.cli.pull;

import java.nio.file.Path;
import java.util.Optional;
import picocli.CommandLine.Option;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.ControlCommand;
import ringpull.core.files.PathFilter;
import ringpull.volume.folder.AtomicFolder;
import ringpull.volume.pull.AtomicWriter;
import ringpull.volume.pull.FolderWriter;
import ringpull.volume.pull.InPlaceWriter;
import ringpull.volume.pull.Listing;
import ringpull.volume.record.FolderRecord;

/** The option {@code --to} of {@code ringpull pull}, which writes the files of all its names into a folder. */
final class ToOption {
    private static final int KEEP = 2;

    @Option(names = "--to", paramLabel = "DIR", description = "Also write the files into this folder.")
    private Optional<Path> folder = Optional.empty();

    @Option(names = "--atomic", description = "With --to: link DIR to a complete new folder.")
    private boolean isAtomic;

    @Option(
            names = "--keep",
            paramLabel = "N",
            description = "With --atomic: the versions to keep. Default: " + KEEP + ".")
    private Optional<Integer> keep = Optional.empty();

    boolean isWanted() {
        return folder.isPresent();
    }

    /** The folder, if its present entries stay. */
    Optional<Path> inPlace() {
        return folder.filter(path -> !isAtomic || AtomicFolder.isReadOnly(path));
    }

    boolean isAtomic() {
        return isAtomic;
    }

    void check() throws CommandFailed {
        if (isAtomic && folder.isEmpty()) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "--atomic needs --to");
        }
        if (keep.isPresent() && (!isAtomic || keep.get() < KEEP)) {
            throw new CommandFailed(
                    ExitCode.WRONG_USAGE,
                    isAtomic
                            ? "--keep must be at least 2: a reader may still be loading the previous version"
                            : "--keep needs --atomic");
        }
    }

    /** Checks the folder, before any wait or download. */
    FolderDestination open(ControlCommand command, boolean terminal, Listing all, PathFilter filter)
            throws CommandFailed {
        Path path = folder.orElseThrow();
        PlacedView view = new PlacedView(path, command.err(), command.json());
        FolderWriter writer = isAtomic
                ? new AtomicWriter(path, all, view, keep.orElse(KEEP))
                : new InPlaceWriter(path, all, view, filter);
        writer.check();
        return new FolderDestination(command, terminal, writer, view, all.check());
    }

    /** See {@link FolderRecord#version}. */
    Optional<String> version(String name) {
        return folder.flatMap(path -> isAtomic ? AtomicFolder.version(path) : FolderRecord.version(path, name));
    }
}
