package ringpull.cli.content;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.google.common.hash.Hashing;
import com.google.common.io.MoreFiles;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import ringpull.cli.common.Json;
import ringpull.cli.common.Text;
import ringpull.cli.pull.PullView;
import ringpull.core.blob.Digest;
import ringpull.host.os.Consistency;
import ringpull.host.os.Descriptor;
import ringpull.jobs.local.AddClient;
import ringpull.v1.ImagePullEvent;
import ringpull.volume.list.FolderFiles;
import ringpull.volume.list.FolderManifest;
import ringpull.volume.list.Pack;

/** Stores the files of {@code ringpull add} and their list. It fails if the folder changes meanwhile. Used once. */
final class FileUpload {
    private final AddClient port;
    private final Optional<PrintWriter> out;
    private final boolean terminal;
    private final Consistency.Finder mounts = new Consistency.Finder();

    /**
     * The stored files.
     *
     * @param root the digest of their list
     * @param summary their number and size, for the user
     */
    record Result(Digest root, ObjectNode json, String summary) {}

    /** @param out receives the progress, and a line for each file unless the tree is packed */
    FileUpload(AddClient port, Optional<PrintWriter> out, boolean terminal) {
        this.port = port;
        this.out = out;
        this.terminal = terminal;
    }

    Result store(FolderFiles found) throws IOException {
        FolderManifest manifest = new FolderManifest(found.isPacked(), found.keepsTimes());
        Map<String, Digest> digests = new HashMap<>();
        for (FolderFiles.File file : found.singleFiles()) {
            Digest digest = store(file);
            if (!found.isPacked()) {
                out.ifPresent(lines -> lines.println(digest + "  " + file.name()));
            }
            manifest.add(file, digest);
            digests.put(file.name(), digest);
        }
        List<Pack> packs = found.packs();
        storePacks(packs, manifest, digests);
        for (FolderFiles.File touched : found.checkUnchanged()) {
            if (!read(touched, mounts, FileUpload::hash).equals(digests.get(touched.name()))) {
                throw new FolderFiles.Changed(touched.path(), "changed");
            }
        }
        if (found.isPacked()
                || !found.emptyFolders().isEmpty()
                || !found.links().isEmpty()) {
            var _ = store(new byte[0]);
        }
        manifest.addLinksAndFolders(found);
        Digest root = manifest.store(this::store);

        ObjectNode json = Json.object();
        ArrayNode files = json.putArray("files");
        long sumBytes = 0;
        for (FolderFiles.File file : found.files()) {
            files.addObject()
                    .put("path", file.name())
                    .put("digest", String.valueOf(digests.get(file.name())))
                    .put("size_bytes", file.sizeBytes());
            sumBytes += file.sizeBytes();
        }
        json.put("root", root.toString()).put("size_bytes", sumBytes);
        String summary = files.size() + (files.size() == 1 ? " file, " : " files, ") + Text.bytes(sumBytes);
        return new Result(
                root, json, summary + (packs.isEmpty() ? "" : ", with the small files in " + packs.size() + " packs"));
    }

    private void storePacks(List<Pack> packs, FolderManifest manifest, Map<String, Digest> digests) throws IOException {
        long totalBytes = packs.stream().mapToLong(Pack::sizeBytes).sum();
        long storedBytes = 0;
        Optional<PullView> view = out.map(lines -> new PullView(lines, terminal, System::nanoTime));
        try (PackedFiles reader = new PackedFiles(packs)) {
            for (Pack pack : packs) {
                PackedFiles.Read read = reader.next();
                try (Descriptor content = read.content()) {
                    manifest.add(pack, port.add(content, _ -> {}), read.digests());
                }
                for (int i = 0; i < read.digests().size(); i++) {
                    digests.put(pack.files().get(i).name(), read.digests().get(i));
                }
                storedBytes += pack.sizeBytes();
                ImagePullEvent.Blob progress = progress("small files", totalBytes, storedBytes);
                view.ifPresent(bar -> bar.show(progress));
            }
        } finally {
            view.ifPresent(PullView::end);
        }
    }

    private Digest store(FolderFiles.File file) throws IOException {
        Optional<PullView> view = out.map(lines -> new PullView(lines, terminal, System::nanoTime));
        try {
            return read(
                    file,
                    mounts,
                    open -> port.add(
                            open,
                            bytes -> view.ifPresent(bar -> bar.show(progress(file.name(), file.sizeBytes(), bytes)))));
        } finally {
            view.ifPresent(PullView::end);
        }
    }

    private static Digest hash(Descriptor file) throws IOException {
        return Digest.ofBytes(
                MoreFiles.asByteSource(file.path()).hash(Hashing.sha256()).asBytes());
    }

    interface Reading {
        Digest run(Descriptor open) throws IOException;
    }

    /** Fails unless the file was as listed while it was read. */
    static Digest read(FolderFiles.File file, Consistency.Finder mounts, Reading reading) throws IOException {
        file.checkUnchanged(file.path()); // opening a pipe would block until it has a writer
        try (Descriptor open = Descriptor.open(file.path())) {
            mounts.of(open).dropStalePages(open);
            Digest digest = reading.run(open);
            file.checkUnchanged(open.path());
            return digest;
        } catch (FolderFiles.Changed e) {
            throw e;
        } catch (IOException e) {
            file.checkUnchanged(file.path());
            throw new IOException(file.path() + " is not added: " + e.getMessage(), e);
        }
    }

    private static ImagePullEvent.Blob progress(String name, long sizeBytes, long bytes) {
        return ImagePullEvent.Blob.newBuilder()
                .setDigest(Text.printable(name))
                .setRole("file")
                .setSizeBytes(sizeBytes)
                .setReceivedBytes(bytes)
                .setState(ImagePullEvent.State.RUNNING)
                .build();
    }

    private Digest store(byte[] bytes) throws IOException {
        try (Descriptor memory = inMemory(ByteBuffer.wrap(bytes))) {
            return port.add(memory, _ -> {});
        }
    }

    /** The caller closes the result. */
    static Descriptor inMemory(ByteBuffer bytes) throws IOException {
        try (Descriptor memory = Descriptor.inMemory("ringpull-add");
                FileChannel channel = memory.channel()) {
            while (bytes.hasRemaining()) {
                channel.write(bytes);
            }
            return memory.duplicate();
        }
    }
}
