package ringpull.volume.csi;

import io.grpc.Status;
import io.grpc.StatusException;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import ringpull.core.blob.Reference;
import ringpull.core.files.PathFilter;
import ringpull.core.text.SafeText;
import ringpull.origin.bucket.PodCredentials;
import ringpull.v1.kubelet.NodePublishVolumeRequest;
import ringpull.volume.mount.MountLayout;
import ringpull.volume.mount.Mounter;

/**
 * A volume as one Pod uses it. It is inline, or a PersistentVolume, which has a target for each of its Pods.
 *
 * @param id kubelet's name for it
 * @param target the mount point, which kubelet chooses
 * @param point the same without symbolic links
 * @param recordFile see {@link VolumeRecord}
 * @param namespace the Pod's
 * @param readOnly whether kubelet tells the container runtime to keep the mount read-only
 * @param isEarly whether it is mounted before its download
 * @param sha256 may be empty
 * @param version that a bucket's folder must have, or its first digits
 * @param path a folder of an image; may be empty
 * @param warm whether the node may bring the files into the page cache
 */
public record Volume(
        String id,
        Path target,
        Path point,
        Path recordFile,
        String namespace,
        String pod,
        boolean readOnly,
        boolean isEarly,
        String source,
        PathFilter filter,
        String sha256,
        String path,
        MountLayout layout,
        Optional<URI> endpoint,
        Optional<String> region,
        Optional<String> version,
        boolean warm,
        PodCredentials credentials) {
    private static final String PUBLISH = "publish";
    private static final List<String> ATTRIBUTES = List.of(
            "source",
            "include",
            "exclude",
            "sha256",
            "path",
            "layout",
            "early",
            "warm",
            "endpoint",
            "region",
            "identity",
            "version",
            PUBLISH);
    private static final String OF_KUBELET = "csi.storage.k8s.io/";
    private static final Pattern TARGET =
            Pattern.compile("([^\\x00]{0,255})/pods/[\\w-]+/volumes/kubernetes\\.io~csi/[\\w.~-]+/mount");
    private static final int NAME_CHARS_MAX = 253;
    private static final int SOURCE_CHARS_MAX = 4_096;
    private static final int SECRET_CHARS_MAX = 24 << 10;

    /** @param pods kubelet's folder of Pods */
    static Volume of(NodePublishVolumeRequest request, Path pods) throws StatusException, IOException {
        Path target = target(request, pods);
        Map<String, String> attributes = request.getVolumeContextMap();
        checkPod(request, target, pods);
        for (String key : attributes.keySet()) {
            if (!key.startsWith(OF_KUBELET) && !ATTRIBUTES.contains(key)) {
                throw invalid("volumeAttributes has the unknown key " + key + "; the keys are "
                        + String.join(", ", ATTRIBUTES));
            }
        }
        String source = attributes.getOrDefault("source", "").strip();
        if (source.isEmpty()
                || source.length() > SOURCE_CHARS_MAX
                || source.chars().anyMatch(Character::isISOControl)) {
            throw invalid("volumeAttributes needs a source of one line, such as hf://Qwen/Qwen3-8B");
        }
        if (request.getSecretsMap().values().stream().anyMatch(value -> value.length() > SECRET_CHARS_MAX)) {
            throw invalid("a value of the Secret is longer than " + SECRET_CHARS_MAX + " characters");
        }
        try {
            return new Volume(
                    request.getVolumeId(),
                    target,
                    Mounter.point(target),
                    recordFile(pods, target),
                    ofPod(request, "namespace"),
                    ofPod(request, "name"),
                    request.getReadonly(),
                    isEarly(request),
                    source,
                    new PathFilter(patterns(attributes.get("include")), patterns(attributes.get("exclude"))),
                    attributes.getOrDefault("sha256", ""),
                    attributes.getOrDefault("path", ""),
                    MountLayout.of(attributes.getOrDefault("layout", ""), source),
                    matching(attributes, "endpoint", "https?://[\\w.:\\[\\]-]{1,260}/?", "https://host:port")
                            .map(URI::create),
                    matching(attributes, "region", "[a-z0-9-]{1,32}", "eu-west-1"),
                    matching(
                            attributes,
                            "version",
                            "[0-9a-f]{" + Reference.Versioned.DIGITS_MIN + ",64}",
                            "that ringpull ls shows"),
                    matching(attributes, "warm", "true|false", "\"true\" or \"false\"")
                            .map(Boolean::parseBoolean)
                            .orElse(true),
                    credentials(request));
        } catch (IllegalArgumentException e) {
            throw invalid(String.valueOf(e.getMessage()));
        }
    }

    private static void checkPod(NodePublishVolumeRequest request, Path target, Path pods) throws StatusException {
        // Without podInfoOnMount a tenant could write kubelet's attributes, but would not know its Pod's UID in
        // advance.
        if (!pods.relativize(target)
                .getName(0)
                .toString()
                .equals(request.getVolumeContextMap().get(OF_KUBELET + "pod.uid"))) {
            throw invalid("kubelet did not identify the Pod: set podInfoOnMount in the CSIDriver object");
        }
    }

    /** Whether the Pod asks for a socket to publish, in place of files. */
    static boolean isForPublishing(NodePublishVolumeRequest request, Path pods) throws StatusException {
        Map<String, String> attributes = request.getVolumeContextMap();
        if (!attributes.containsKey(PUBLISH)) {
            return false;
        }
        checkPod(request, target(request, pods), pods);
        if (!"true".equals(attributes.get(PUBLISH))
                || attributes.keySet().stream().anyMatch(key -> !key.startsWith(OF_KUBELET) && !key.equals(PUBLISH))) {
            throw invalid("a volume for publishing has only the attribute publish: \"true\". Its names are in"
                    + " csi.publish in Ringpull's Helm values, and a source needs a volume of its own");
        }
        return true;
    }

    private static boolean isEarly(NodePublishVolumeRequest request) {
        boolean isEarly = matching(request.getVolumeContextMap(), "early", "true|false", "\"true\" or \"false\"")
                .map(Boolean::parseBoolean)
                .orElse(false);
        if (isEarly && !request.getReadonly()) {
            throw new IllegalArgumentException("an early volume needs readOnly: true");
        }
        return isEarly;
    }

    private static PodCredentials credentials(NodePublishVolumeRequest request) {
        String identity = matching(
                        request.getVolumeContextMap(),
                        "identity",
                        "\\p{Graph}{0,640}",
                        "of a role's ARN, an address or a client ID, or be pod")
                .orElse("");
        // From Kubernetes 1.35 on, the tokens can be among the secrets.
        String key = OF_KUBELET + "serviceAccount.tokens";
        return new PodCredentials(
                ofPod(request, "namespace") + "/" + ofKubelet(request, "serviceAccount.name"),
                identity,
                identity.isEmpty() ? "" : request.getSecretsOrDefault(key, request.getVolumeContextOrDefault(key, "")),
                Map.copyOf(request.getSecretsMap()));
    }

    /** The Pod's {@code name} or {@code namespace}. */
    static String ofPod(NodePublishVolumeRequest request, String key) {
        return ofKubelet(request, "pod." + key);
    }

    private static String ofKubelet(NodePublishVolumeRequest request, String key) {
        String value = SafeText.line(request.getVolumeContextOrDefault(OF_KUBELET + key, ""));
        return value.substring(0, Math.min(value.length(), NAME_CHARS_MAX));
    }

    /** The target of a block device is in no Pod's folder, so that is checked first. */
    static Path target(NodePublishVolumeRequest request, Path pods) throws StatusException {
        if (request.getVolumeCapability().hasBlock()) {
            throw invalid("a volume is a folder, and cannot be a block device");
        }
        return target(request.getVolumeId(), request.getTargetPath(), pods);
    }

    /** Checks the fields that both of kubelet's calls have. */
    static Path target(String volumeId, String text, Path pods) throws StatusException {
        Path target = text.contains("\0") ? pods : Path.of(text).normalize();
        if (volumeId.isEmpty() || !target.startsWith(pods) || target.getNameCount() < pods.getNameCount() + 2) {
            Optional<String> other = target.startsWith(pods) ? Optional.empty() : kubeletOf(text);
            throw invalid(other.map(real -> wrongKubelet(pods.resolveSibling(""), real))
                    .orElse("the call needs a volume ID, and a target in a Pod's folder below " + pods));
        }
        return target;
    }

    /** kubelet's root directory, if the target has the usual form. */
    static Optional<String> kubeletOf(String target) {
        return Optional.of(TARGET.matcher(target)).filter(Matcher::matches).map(parts -> parts.group(1));
    }

    static String wrongKubelet(Path given, String real) {
        return "the CSI driver has the wrong directory for kubelet (" + given
                + "): set csi.kubeletDir in Ringpull's Helm values to " + real;
    }

    static Path podFolder(Path pods, Path target) {
        return pods.resolve(target.getName(pods.getNameCount()));
    }

    /** The target's parent has the volume's name. */
    static Path name(Path target) {
        return target.getName(target.getNameCount() - 2);
    }

    static Path recordFile(Path pods, Path target) {
        return podFolder(pods, target).resolve(VolumeRecord.FOLDER).resolve(name(target));
    }

    /** The version that the Pod has had, if the volume was mounted before. */
    Optional<String> recordedVersion() throws IOException {
        return VolumeRecord.read(recordFile).map(VolumeRecord::version);
    }

    String podName() {
        return namespace + "/" + pod;
    }

    private static Optional<String> matching(Map<String, String> attributes, String key, String form, String example) {
        Optional<String> value = Optional.ofNullable(attributes.get(key));
        if (value.filter(text -> !text.matches(form)).isPresent()) {
            throw new IllegalArgumentException(key + " must have the form " + example);
        }
        return value;
    }

    private static List<String> patterns(@Nullable String text) {
        return Stream.ofNullable(text)
                .flatMap(all -> Stream.of(all.split("[,\n]", -1)))
                .map(String::strip)
                .filter(pattern -> !pattern.isEmpty())
                .toList();
    }

    static StatusException invalid(String why) {
        return Status.INVALID_ARGUMENT.withDescription(why).asException();
    }

    /** A value of the Secret, without the newline that {@code echo} adds. */
    public Optional<String> secret(String key) {
        return Optional.of(credentials.secret(key)).filter(value -> !value.isEmpty());
    }

    /** Is equal for the volumes of one namespace that need the same files. */
    Object download() {
        return List.of(namespace, source, filter, path, endpoint);
    }

    @Override
    public String toString() {
        return SafeText.line(source); // without the secrets
    }
}
