package ringpull.cli.content;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ExitCode;
import ringpull.cli.pull.FilterOptions;
import ringpull.volume.list.FolderFiles;
import ringpull.volume.list.ShardCheck;
import ringpull.volume.list.TreeRules;

/** The options of {@code ringpull add} that decide what it takes from a folder. */
final class TreeOptions {
    @Mixin
    private FilterOptions selection = new FilterOptions();

    @Option(
            names = "--links",
            paramLabel = "keep|follow",
            description = "Keep the links that lead out of the folder as links, or add their targets in their place.")
    private Optional<String> links = Optional.empty();

    @Option(
            names = "--all-files",
            description = "Also add .git, .cache/huggingface, and files that are more private than the others. Copies"
                    + " and mounts do not keep them private.")
    private boolean allFiles;

    @Option(
            names = "--allow-incomplete",
            description = "With --name, only warn of truncated and missing shards, as for a node that has only the"
                    + " shards of its own ranks.")
    private boolean allowsIncomplete;

    FolderFiles list(Path path) throws IOException {
        TreeRules.OuterLinks outer = switch (links.orElse(null)) {
            case null -> TreeRules.OuterLinks.REFUSE;
            case "keep" -> TreeRules.OuterLinks.KEEP;
            case "follow" -> TreeRules.OuterLinks.FOLLOW;
            default -> throw new CommandFailed(ExitCode.WRONG_USAGE, "--links takes keep or follow");
        };
        return FolderFiles.of(path, new TreeRules(selection.filter(), outer, allFiles));
    }

    /** Returns the warnings about an incomplete checkpoint, or fails if it would become the version of this name. */
    List<String> checkShards(FolderFiles found, Optional<String> name) throws IOException {
        List<ShardCheck.Finding> findings = ShardCheck.of(found);
        Optional<ShardCheck.Finding> fault =
                findings.stream().filter(ShardCheck.Finding::isFault).findFirst();
        if (name.isPresent() && fault.isPresent() && !allowsIncomplete) {
            throw new CommandFailed(
                    ExitCode.FAILED,
                    name.get() + " was not changed: " + fault.get().text()
                            + ". To publish it as it is, pass --allow-incomplete");
        }
        return findings.stream().map(ShardCheck.Finding::text).toList();
    }
}
