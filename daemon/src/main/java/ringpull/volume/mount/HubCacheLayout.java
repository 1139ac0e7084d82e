package ringpull.volume.mount;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import ringpull.catalog.hub.ModelName;
import ringpull.core.blob.Reference;

/**
 * A cache of huggingface_hub with one commit of one repository. An offline loader needs only {@code refs} and {@code snapshots}, so
 * the files are in the snapshot itself, and there is no folder {@code blobs}.
 */
record HubCacheLayout(ModelName model) implements MountLayout {
    private static final String DEFAULT_REVISION = "main";

    static HubCacheLayout of(String source) {
        if (!(Reference.parse(source) instanceof Reference.Model reference)) {
            throw new IllegalArgumentException("the layout " + HUB_CACHE
                    + " needs a repository of a model hub: write hf://org/model, also for a name in [hub]"
                    + " published, or leave out the layout");
        }
        ModelName model = ModelName.of(reference);
        // The revision becomes a path that root writes to. Git allows none of these names either.
        if (!Stream.of(model.revision().split("/", -1)).allMatch(name -> name.matches("(?!\\.)\\P{Cntrl}+"))) {
            throw new IllegalArgumentException("the revision is not a valid name of a branch, a tag or a commit");
        }
        return new HubCacheLayout(model);
    }

    @Override
    public Path create(Path top, String commit) throws IOException {
        if (!commit.matches("[0-9a-f]+")) {
            throw new IOException("the daemon names a version that is not a commit");
        }
        Path refs = home(top).resolve("refs");
        if (!model.revision().equals(commit)) {
            writeRef(refs.resolve(model.revision()), commit);
        }
        // The mount chooses the version for a loader that names none. A branch such as main/x has taken this path.
        if (!Files.exists(refs.resolve(DEFAULT_REVISION))) {
            writeRef(refs.resolve(DEFAULT_REVISION), commit);
        }
        Path snapshot = content(top, commit);
        Folders.createOpen(snapshot);
        return snapshot;
    }

    @Override
    public Path content(Path top, String commit) {
        return home(top).resolve("snapshots").resolve(commit);
    }

    @Override
    public Path home(Path top) {
        return top.resolve(model.kind() + "--" + model.repository().replace("/", "--"));
    }

    /** A loader that is online fails if it cannot create these folders, even if it then finds its file. */
    void createEmptyFolders(Path top) throws IOException {
        Folders.createOpen(home(top).resolve("blobs"));
        Folders.createOpen(top.resolve(".locks").resolve(home(top).getFileName()));
    }

    private static void writeRef(Path file, String commit) throws IOException {
        Folders.createOpen(file.resolveSibling(""));
        Files.writeString(file, commit); // loaders would take a newline for a part of the commit
        Files.setAttribute(file, "unix:mode", 0644);
    }
}
