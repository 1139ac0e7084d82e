package ringpull.cli.content;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Files;
import java.util.Optional;
import ringpull.api.client.CommandFailed;
import ringpull.cli.common.Json;
import ringpull.cli.common.Text;
import ringpull.cli.pull.PullView;
import ringpull.core.blob.Digest;
import ringpull.host.os.Consistency;
import ringpull.host.os.Descriptor;
import ringpull.jobs.local.AddClient;
import ringpull.v1.ImagePullEvent;
import ringpull.volume.folder.FolderFiles;
import ringpull.volume.folder.FolderManifest;

/** Stores the files of {@code ringpull add} and their list. It fails if the folder changes meanwhile. Used once. */
final class FileUpload {
    private final AddClient port;
    private final Optional<PrintWriter> out;
    private final boolean terminal;
    private final Consistency.Finder mounts = new Consistency.Finder();

    /** Called before each file. */
    interface Space {
        void reserve(long sizeBytes) throws CommandFailed;
    }

    /**
     * The stored files.
     *
     * @param root the digest of their list
     * @param summary their number and size, for the user
     */
    record Result(Digest root, ObjectNode json, String summary) {}

    /** @param out receives the progress, and a line for each file */
    FileUpload(AddClient port, Optional<PrintWriter> out, boolean terminal) {
        this.port = port;
        this.out = out;
        this.terminal = terminal;
    }

    Result store(FolderFiles found, Space space) throws IOException {
        FolderManifest manifest = new FolderManifest();
        ObjectNode json = Json.object();
        ArrayNode files = json.putArray("files");
        long sumBytes = 0;
        for (FolderFiles.File file : found.files()) {
            space.reserve(file.sizeBytes());
            Digest digest = store(file);
            out.ifPresent(lines -> lines.println(digest + "  " + file.name()));
            manifest.add(file.name(), digest, file.sizeBytes(), file.isExecutable());
            files.addObject()
                    .put("path", file.name())
                    .put("digest", digest.toString())
                    .put("size_bytes", file.sizeBytes());
            sumBytes += file.sizeBytes();
        }
        found.checkUnchanged();
        if (!found.emptyFolders().isEmpty()) {
            var _ = store(new byte[0]);
            found.emptyFolders().forEach(manifest::addFolder);
        }
        Digest root = manifest.store(this::store);
        json.put("root", root.toString()).put("size_bytes", sumBytes);
        return new Result(
                root, json, files.size() + (files.size() == 1 ? " file, " : " files, ") + Text.bytes(sumBytes));
    }

    private Digest store(FolderFiles.File file) throws IOException {
        file.checkUnchanged(file.path()); // opening a pipe would block until it has a writer
        Optional<PullView> view = out.map(lines -> new PullView(lines, terminal, System::nanoTime));
        try (Descriptor open = Descriptor.open(file.path())) {
            mounts.of(open).dropStalePages(open);
            Digest digest = port.add(open, bytes -> view.ifPresent(bar -> bar.show(progress(file, bytes))));
            file.checkUnchanged(open.path());
            return digest;
        } catch (FolderFiles.Changed e) {
            throw e;
        } catch (IOException e) {
            file.checkUnchanged(file.path());
            throw new IOException(file.path() + " is not added: " + e.getMessage(), e);
        } finally {
            view.ifPresent(PullView::end);
        }
    }

    private static ImagePullEvent.Blob progress(FolderFiles.File file, long bytes) {
        return ImagePullEvent.Blob.newBuilder()
                .setDigest(Text.printable(file.name()))
                .setRole("file")
                .setSizeBytes(file.sizeBytes())
                .setReceivedBytes(bytes)
                .setState(ImagePullEvent.State.RUNNING)
                .build();
    }

    private Digest store(byte[] bytes) throws IOException {
        try (Descriptor memory = Descriptor.inMemory("ringpull-add")) {
            Files.write(memory.path(), bytes);
            return port.add(memory, _ -> {});
        }
    }
}
