package ringpull.host.helper;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import ringpull.host.containerd.ContainerdBlob;
import ringpull.host.containerd.ContainerdContent;
import ringpull.host.os.Descriptor;

/** Gives the daemon access to containerd's content store. The file modes there let the daemon read, but not write. */
final class ContentAnswers {
    private final ContainerdContent content;

    ContentAnswers(ContainerdContent content) {
        this.content = content;
    }

    /** Returns an in-memory file with one line per blob in a containerd namespace. The caller must close it. */
    Descriptor list(String namespace) throws IOException {
        List<ContainerdBlob> blobs = content.list(namespace);
        Descriptor list = Descriptor.inMemory("ringpull-contents");
        try (FileChannel channel = list.channel()) {
            String text = blobs.stream().map(blob -> blob.line() + "\n").collect(Collectors.joining());
            ByteBuffer bytes = ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8));
            while (bytes.hasRemaining()) {
                channel.write(bytes);
            }
            return list;
        } catch (IOException | RuntimeException e) {
            list.close();
            throw e;
        }
    }

    /** Opens containerd's directory of complete blobs; empty if it does not exist yet. The caller must close it. */
    Optional<Descriptor> folder() throws IOException {
        Path blobs = content.blobs();
        return Files.isDirectory(blobs, LinkOption.NOFOLLOW_LINKS)
                ? Optional.of(Descriptor.openFolderItself(blobs))
                : Optional.empty();
    }
}
