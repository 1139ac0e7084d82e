package ringpull.core.text;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Says where a name is mounted, and how to end that.
 *
 * @param folders the mount points of {@code ringpull mount}
 * @param pods the UIDs of the Pods that have it as a volume
 */
public record MountPoints(List<String> folders, List<String> pods) {
    private static final int NAMED_MAX = 8;
    private static final Pattern VOLUME = Pattern.compile(".*/pods/([^/]+)/volumes/kubernetes\\.io~csi/([^/]+).*");

    public static MountPoints of(List<String> points) {
        List<String> folders = new ArrayList<>();
        List<String> pods = new ArrayList<>();
        for (String point : points) {
            Matcher volume = VOLUME.matcher(point);
            if (volume.matches()) {
                pods.add(volume.group(1));
            } else {
                folders.add(point);
            }
        }
        return new MountPoints(
                folders.stream().sorted().toList(),
                pods.stream().distinct().sorted().toList());
    }

    /** A Pod's volume. */
    public record Volume(String podUid, String name) {}

    /** Empty for a folder. */
    public static Optional<Volume> volume(String point) {
        return Optional.of(VOLUME.matcher(point))
                .filter(Matcher::matches)
                .map(parts -> new Volume(parts.group(1), parts.group(2)));
    }

    /** The folder, or the volume's name and its Pod's UID. */
    public static String label(String point) {
        return volume(point)
                .map(volume -> "volume " + volume.name + " of Pod " + volume.podUid)
                .orElse(point);
    }

    /** Such as "mounted at /a, /b and in 2 Pods". */
    public String brief() {
        return "mounted"
                + (folders.isEmpty() ? "" : " at " + some(folders))
                + (folders.isEmpty() || pods.isEmpty() ? "" : " and")
                + (pods.isEmpty() ? "" : " in " + pods.size() + (pods.size() == 1 ? " Pod" : " Pods"));
    }

    /** The same with the Pods' UIDs and the fix. */
    public String withAdvice() {
        List<String> steps = new ArrayList<>();
        if (!folders.isEmpty()) {
            steps.add("run ringpull unmount, which keeps the pin while a container still has the folder");
        }
        if (!pods.isEmpty()) {
            steps.add(pods.size() == 1 ? "delete the Pod" : "delete the Pods");
        }
        return brief() + (pods.isEmpty() ? "" : " (UID " + some(pods) + ")") + ": " + String.join(", and ", steps);
    }

    private static String some(List<String> all) {
        return all.stream().limit(NAMED_MAX).collect(Collectors.joining(", "))
                + (all.size() > NAMED_MAX ? " and " + (all.size() - NAMED_MAX) + " more" : "");
    }
}
