package ringpull.volume.csi;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import ringpull.core.files.WholeFile;

/**
 * What a Pod's volume was mounted with. It is a file in the folder that kubelet gives a plugin in each Pod, so it lasts as long as
 * the Pod, also if the state directory is lost. Its lines are the namespace, the version, and the size and name of each blob.
 *
 * @param blobs their sizes by name
 */
record VolumeRecord(String namespace, String version, Map<String, Long> blobs) {
    /** Below a Pod's folder. */
    static final String FOLDER = "plugins/ringpull";

    static Optional<VolumeRecord> read(Path file) throws IOException {
        try {
            List<String> lines = Files.readAllLines(file);
            Map<String, Long> blobs = new HashMap<>();
            lines.stream()
                    .skip(2)
                    .map(line -> line.split(" ", 2))
                    .forEach(blob -> blobs.put(blob[1], Long.valueOf(blob[0])));
            return Optional.of(new VolumeRecord(lines.get(0), lines.get(1), blobs));
        } catch (NoSuchFileException e) {
            return Optional.empty();
        } catch (IndexOutOfBoundsException | NumberFormatException e) {
            throw new IOException(file + " is damaged, so the volume's version is unknown: delete the Pod", e);
        }
    }

    void write(Path file) throws IOException {
        StringBuilder text = new StringBuilder(namespace + "\n" + version + "\n");
        blobs.forEach((name, sizeBytes) ->
                text.append(sizeBytes).append(' ').append(name).append('\n'));
        WholeFile.createDirectories(file.resolveSibling(""));
        WholeFile.write(
                file,
                file.resolveSibling("." + file.getFileName()),
                text.toString().getBytes(StandardCharsets.UTF_8));
    }
}
