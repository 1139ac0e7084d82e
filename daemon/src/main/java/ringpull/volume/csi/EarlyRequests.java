package ringpull.volume.csi;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.blob.Digest;
import ringpull.core.files.FileProblem;
import ringpull.core.files.WholeFile;
import ringpull.v1.kubelet.NodePublishVolumeRequest;

/**
 * kubelet's requests for the early volumes that are incomplete, with their secrets. kubelet does not repeat a request that has succeeded,
 * so the next run of the driver reads them here. The folder belongs in memory, and only root can enter it.
 */
record EarlyRequests(Path folder) {
    private static final Logger log = LoggerFactory.getLogger(EarlyRequests.class);

    private Path file(Path target) {
        return folder.resolve(
                Digest.of(target.toString().getBytes(StandardCharsets.UTF_8)).hex());
    }

    void save(Path target, NodePublishVolumeRequest request) throws IOException {
        Files.createDirectories(folder);
        Files.setPosixFilePermissions(folder, PosixFilePermissions.fromString("rwx------"));
        Path file = file(target);
        WholeFile.writeUnsynced(file, file.resolveSibling(file.getFileName() + ".new"), request.toByteArray());
    }

    /** Returns the requests whose targets are below this folder. */
    List<NodePublishVolumeRequest> load(Path pods) throws IOException {
        List<NodePublishVolumeRequest> requests = new ArrayList<>();
        if (Files.isDirectory(folder)) {
            try (DirectoryStream<Path> files = Files.newDirectoryStream(folder, Files::isRegularFile)) {
                for (Path file : files) {
                    try {
                        if (file.toString().endsWith(".new")) {
                            Files.delete(file);
                        } else {
                            requests.add(NodePublishVolumeRequest.parseFrom(Files.readAllBytes(file)));
                        }
                    } catch (IOException e) {
                        log.warn("an early volume may stay incomplete: {}: {}", file, FileProblem.describe(e));
                    }
                }
            }
        }
        requests.removeIf(request -> !Path.of(request.getTargetPath()).startsWith(pods));
        return requests;
    }

    void delete(Path target) {
        try {
            Files.deleteIfExists(file(target));
        } catch (IOException e) {
            log.warn("cannot delete the request for {}: {}", target, FileProblem.describe(e));
        }
    }
}
