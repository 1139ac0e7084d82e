package ringpull.cli;

import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import ringpull.v1.ImagePullEvent;

/** The paths of a model's files by digest, which the daemon announces before it downloads them. Not thread-safe. */
final class ModelPaths {
    private final Map<String, List<String>> paths = new HashMap<>();

    private final List<ImagePullEvent.Blob> files = new ArrayList<>();

    /** Records the path if the event announces a file, and returns whether it does. */
    boolean add(ImagePullEvent.Blob blob) {
        if (blob.getState() != ImagePullEvent.State.WAITING || !blob.getRole().equals("file")) {
            return false;
        }
        if (blob.getDigest().isEmpty()) {
            paths.remove(""); // The failure of a file without a digest directly follows its announcement.
        }
        paths.computeIfAbsent(blob.getDigest(), _ -> new ArrayList<>()).add(blob.getNote());
        files.add(blob);
        return true;
    }

    /** Empty if the blob is not a file of a model. Files with the same content share one blob. */
    List<String> of(ImagePullEvent.Blob blob) {
        return paths.getOrDefault(blob.getDigest(), List.of());
    }

    /** The number of files; 0 if the pull is not of a model. */
    int count() {
        return files.size();
    }

    /** The announcements, in their order. */
    List<ImagePullEvent.Blob> files() {
        return Collections.unmodifiableList(files);
    }
}
