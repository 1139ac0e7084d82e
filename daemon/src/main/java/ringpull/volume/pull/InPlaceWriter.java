package ringpull.volume.pull;

import com.google.common.collect.Lists;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.core.blob.Digest;
import ringpull.core.files.PathFilter;
import ringpull.core.manifest.ContentPart;
import ringpull.v1.WrittenFiles;
import ringpull.v1.WrittenRequest;
import ringpull.volume.folder.ArtifactCopy;
import ringpull.volume.folder.AtomicFolder;
import ringpull.volume.folder.FolderUpdate;
import ringpull.volume.folder.PlacedLayer;
import ringpull.volume.list.ArtifactLayers;
import ringpull.volume.record.FolderRecord;

/** Writes into the folder itself. Only a published name replaces files. */
public final class InPlaceWriter extends FolderWriter {
    private final OldWeights oldWeights;
    private @Nullable ArtifactCopy copy;
    private volatile boolean isMixed;

    public InPlaceWriter(Path folder, Listing all, ArtifactCopy.Progress progress, PathFilter filter) {
        super(folder, all, progress);
        oldWeights = new OldWeights(folder, filter, progress::note);
    }

    @Override
    public void check() throws CommandFailed {
        if (AtomicFolder.isOne(folder)) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, folder + " was written with --atomic: add that option");
        }
        try {
            all.others().check(folder);
            oldWeights.check(Stream.concat(
                            names().stream(), all.others().links().stream().map(Map.Entry::getKey))
                    .toList());
        } catch (IOException e) {
            throw failed(e);
        }
    }

    @Override
    Optional<String> version(String name) {
        return FolderRecord.version(folder, name);
    }

    @Override
    public boolean has(PullTarget file) {
        return file.isSingleFile() && ArtifactCopy.exists(folder, file.file());
    }

    @Override
    public String warning() {
        return isMixed
                ? ". " + folder + " may now be a mix of two versions: do not load it until this command has succeeded"
                : "";
    }

    private List<String> names() {
        return Lists.transform(all.targets(), PullTarget::file);
    }

    private ArtifactCopy open(Path store) throws IOException {
        if (copy == null) {
            copy = new ArtifactCopy(folder, store, progress);
        }
        return copy;
    }

    @Override
    void place(ListedFiles files, Path store) throws IOException, InterruptedException {
        var _ = open(store).run(files.entries(), files);
    }

    @Override
    Optional<List<PlacedLayer>> place(ControlClient daemon, FolderPull pull) throws IOException, InterruptedException {
        isMixed = false;
        ArtifactCopy into = open(pull.layers().store());
        Optional<String> name = pull.publishedName();
        if (name.isPresent()) {
            Optional<List<PlacedLayer>> updated = new FolderUpdate(into, name.get())
                    .run(
                            PullReport.artifact(pull.report().contents()),
                            pull.layers(),
                            caller(daemon, name.get(), pull));
            if (updated.filter(FolderWriter::isComplete).isPresent()) {
                isMixed = false;
            }
            return updated;
        }
        List<ArtifactLayers.Entry> entries = pull.entries();
        oldWeights.check(Lists.transform(entries, ArtifactLayers.Entry::name));
        List<PlacedLayer> placed = pull.writeTo(into, entries);
        into.sync();
        return Optional.of(placed);
    }

    private FolderUpdate.Caller caller(ControlClient daemon, String name, FolderPull pull) {
        return new FolderUpdate.Caller() {
            @Override
            public boolean isOutdated() {
                return InPlaceWriter.this.isOutdated(pull);
            }

            @Override
            public Map<String, Set<Digest>> writtenByEarlierRelease(String version) throws CommandFailed {
                WrittenRequest request = WrittenRequest.newBuilder()
                        .setName(name)
                        .setRoot(ContentPart.UNKNOWN_DIGEST.toString()) // adds nothing to the daemon's record
                        .setReplacedRoot(version)
                        .build();
                Map<String, Set<Digest>> files = new HashMap<>();
                for (WrittenFiles.File file : daemon.written(request).getFilesList()) {
                    files.computeIfAbsent(file.getPath(), _ -> new HashSet<>()).add(Digest.parse(file.getDigest()));
                }
                return files;
            }

            @Override
            public void beginsMix() {
                isMixed = true;
            }
        };
    }

    @Override
    public void end() throws CommandFailed {
        try {
            if (copy != null) {
                finish(copy);
            }
        } catch (IOException e) {
            throw failed(e);
        }
    }

    @Override
    public void close() {
        disconnect();
        if (copy != null) {
            copy.close();
        }
    }
}
