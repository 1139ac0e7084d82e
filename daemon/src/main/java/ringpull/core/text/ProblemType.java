package ringpull.core.text;

import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The types of problems. A constant's name is the {@link Problem#id} without its subject. Members announce these ids to each other, so
 * do not rename a released constant. Each type has a summary that anybody may read.
 */
public enum ProblemType {
    CONTAINERD_NOT_SET_UP(Text.PUBLIC, "containerd bypasses Ringpull: it is not set up"),
    CONTAINERD_NOT_RESTARTED(Text.PUBLIC, "containerd bypasses Ringpull until it is restarted"),
    CONTAINERD_CONFIG_INVALID(Text.PRIVATE, "containerd's configuration is invalid"),
    CONFIG_PATH(Text.PUBLIC, "containerd bypasses Ringpull: its config_path is wrong"),
    CRI_DISABLED(Text.PUBLIC, "containerd bypasses Ringpull: CRI is disabled"),
    LEGACY_REGISTRY_SETTINGS(Text.PUBLIC, "containerd has old registry settings that conflict with the mirror"),
    DEFAULT_HOSTS_FILE(Text.PUBLIC, "containerd bypasses Ringpull: _default/hosts.toml does not name the mirror"),
    DEFAULT_HIDDEN(Text.PUBLIC, "pulls from a registry bypass Ringpull: its folder hides _default"),
    FOREIGN_HOSTS_FILE(Text.PUBLIC, "pulls from a registry bypass Ringpull: its hosts.toml does not name the mirror"),
    STALE_HOSTS_FILE(Text.PUBLIC, "a hosts.toml does not list the current certificates"),
    HOSTS_DIRECTORY_UNWRITABLE(Text.PUBLIC, "containerd bypasses Ringpull: its hosts directory cannot be written"),
    PULLS_BYPASS_MIRROR(Text.PUBLIC, "containerd bypasses Ringpull: it has pulled images without the mirror"),
    SNAPSHOTTER_BYPASS(Text.PUBLIC, "containerd's snapshotter bypasses Ringpull"),
    CONFIG_PATH_LIST(Text.PUBLIC, "containerd may bypass Ringpull: its config_path is a list"),
    CONCURRENT_UNPACKS(Text.PUBLIC, "containerd can unpack images wrongly"),
    DOCKER_NOT_SET_UP(Text.PUBLIC, "Docker bypasses Ringpull: it is not set up"),
    INSECURE_REGISTRY_IGNORED(Text.PUBLIC, "Docker ignores an insecure registry"),
    IMPORTER_BYPASSED(Text.PUBLIC, "a Slurm job bypassed Ringpull"),
    UNPACKER(Text.PRIVATE, "the unpacker does not work"),
    PULL_NOT_UNPACKED(Text.PRIVATE, "the unpacker has left a pull to containerd"),
    VERIFIER_MISSING(Text.PUBLIC, "the image verifier is missing"),
    VERIFIER_OUTDATED(Text.PUBLIC, "the image verifier is outdated"),
    VERIFIER_OTHER_RUNTIME(Text.PUBLIC, "the container runtime does not use the image verifier"),
    VERIFIER_UNSUPPORTED(Text.PUBLIC, "containerd is too old for the image verifier"),
    VERIFIER_SKIPPED(Text.PUBLIC, "containerd skips the image verifier"),
    PLUGIN_DISABLED(Text.PUBLIC, "a plugin of containerd that the image verifier needs is disabled"),
    MAX_VERIFIERS(Text.PUBLIC, "containerd's max_verifiers excludes the image verifier"),
    VERIFIER_NEEDS_BASH(Text.PUBLIC, "the image verifier needs bash"),
    VERIFIER_KUBELET_DIRECTORY(Text.PUBLIC, "the image verifier has the wrong kubelet directory"),
    VERIFIER_NOT_INSTALLED(Text.PUBLIC, "the image verifier cannot be installed"),
    VERIFIER_SERVICE(Text.PUBLIC, "the image verifier cannot tell a missing Pod from an uninstallation"),
    UNCHECKED_PULLS(Text.PRIVATE, "images were pulled without a signature check"),
    UNCHECKED_PULLS_UNREADABLE(Text.PUBLIC, "the list of unchecked pulls cannot be read"),
    UNCHECKED_PULL_UNRECORDED(Text.PRIVATE, "an unchecked pull could not be recorded"),

    CONFIG_NOT_RELOADED(Text.PUBLIC, "the configuration was edited and not reloaded"),
    CONFIG_NEEDS_RESTART(Text.PRIVATE, "the configuration was edited and needs a restart"),
    CONFIG_INVALID(Text.PRIVATE, "the configuration file is invalid"),
    FILE_NOT_PRIVATE(Text.PUBLIC, "other users can read or change a secret file"),
    POLICY_UNUSABLE(Text.PRIVATE, "a signature policy cannot be loaded"),
    POLICY_PATTERN(Text.PRIVATE, "a signature policy has a doubtful pattern"),
    UNSUPPORTED_KEY(Text.PRIVATE, "a signature policy has an unsupported key"),
    SLOW_HASHER(Text.PUBLIC, "the node uses the slow Java hasher"),
    CPU_STARVED(Text.PUBLIC, "the daemon is starved of CPU"),
    USER_SOCKET(Text.PUBLIC, "the socket for ordinary users cannot be opened"),
    SHARE_SOCKET(Text.PUBLIC, "the socket for shared file systems cannot be opened"),
    SHARE_PATH(Text.PUBLIC, "the path of a shared file system has a symbolic link"),
    SHARE_STALLED(Text.PUBLIC, "a shared file system does not answer"),
    UNKNOWN_GROUP(Text.PUBLIC, "a group in [users] is unknown"),

    CERTIFICATE_EXPIRING(Text.PUBLIC, "a certificate expires soon"),
    CERTIFICATE_EXPIRED(Text.PUBLIC, "a certificate has expired"),
    CERTIFICATE_NOT_YET_VALID(Text.PUBLIC, "a certificate is not valid yet"),
    CERTIFICATE_REVOKED(Text.PUBLIC, "the node's certificate is revoked"),
    RELOAD_FAILED(Text.PUBLIC, "a changed certificate or secret cannot be loaded"),
    REVOCATIONS_IGNORED(Text.PUBLIC, "part of the revocation list is ignored"),

    ADDRESS_LOST(Text.PUBLIC, "the node has lost its address"),
    IDENTITY_CONFLICT(Text.PUBLIC, "two daemons have the same member id"),
    SEED_UNREACHABLE(Text.PUBLIC, "a seed does not answer"),
    PORT_UNREACHABLE(Text.PUBLIC, "a port between two nodes is unreachable"),
    DATA_PORT_UNREACHABLE(Text.PUBLIC, "a data port between two nodes is unreachable"),
    INVENTORY_LIMIT(Text.PUBLIC, "the node announces only some of its blobs"),
    HOLDER_INDEX_FULL(Text.PUBLIC, "the index of holders is full"),
    PAUSED(Text.PUBLIC, "the node is paused"),
    DRAINED(Text.PUBLIC, "the node is drained"),
    CORDON_WATCH(Text.PUBLIC, "the node cannot watch its Kubernetes Node"),
    LABEL_WATCH(Text.PUBLIC, "the node cannot read the labels of its Kubernetes Node"),
    KUBERNETES_EVENTS(Text.PUBLIC, "the node cannot create Kubernetes Events"),
    HANDOVER_INCOMPLETE(Text.PRIVATE, "the node is cordoned, and has not handed over all content"),
    VERSION_IGNORED(Text.PRIVATE, "a published version is ignored"),

    ORIGIN_FAILING(Text.PRIVATE, "pulls from a registry or hub fail, or bypass Ringpull"),
    ORIGIN_STALLED(Text.PRIVATE, "an origin has not answered a request, and pulls wait for it"),
    PINNED_VERSION_USED(Text.PRIVATE, "a name resolves to its pinned version, because its origin is down"),
    ORIGIN_LOGIN(Text.PRIVATE, "private images of a registry bypass Ringpull"),

    STORE_SMALL(Text.PUBLIC, "the disk is small or nearly full"),
    BLOB_LIMIT(Text.PUBLIC, "the store has nearly too many blobs"),
    PINS_FILL_STORE(Text.PUBLIC, "pins fill the store"),
    PIN_INCOMPLETE(Text.PRIVATE, "pinned content is incomplete"),
    PRIVATE_PIN_INCOMPLETE(Text.PRIVATE, "pinned private content is incomplete"),
    WRONG_HANDOFF(Text.PRIVATE, "a client received corrupt data"),
    ACCESS_LOG(Text.PUBLIC, "the access log has lost lines"),

    CONTAINERD_SHARING(Text.PRIVATE, "containerd's images cannot be shared"),
    LIBRARY(Text.PRIVATE, "a library cannot be shared"),
    PREFETCH_MISSING(Text.PRIVATE, "an entry of [prefetch] is missing"),
    PREFETCH_REFUSED(Text.PRIVATE, "an entry of [prefetch] is no longer updated, because its origin refuses it"),
    PIN_NOT_UNPACKED(Text.PRIVATE, "a pinned image is not unpacked"),
    PREFETCH_FILE_INVALID(Text.PRIVATE, "the file with the lists of [prefetch] is invalid"),
    NODE_LABELS(Text.PUBLIC, "the node labels cannot be written"),

    DATA_PORT_CLOSED(Text.PUBLIC, "the node cannot connect to another node's data port"),
    MTU_BLACK_HOLE(Text.PUBLIC, "large packets do not reach another node"),
    RDMA_UNAVAILABLE(Text.PUBLIC, "RDMA is configured, but cannot be used"),
    RDMA_RAIL(Text.PUBLIC, "an RDMA adapter does not work"),
    TRANSPORT_FAILING(Text.PRIVATE, "RDMA or NVMe-oF does not work with some nodes"),
    NVMEOF_HELPER(Text.PUBLIC, "NVMe-oF does not work without the helper"),
    NVMEOF_HOST(Text.PUBLIC, "blobs are not read over NVMe-oF"),
    NVMEOF_TARGET(Text.PUBLIC, "blobs are not exported over NVMe-oF"),

    CSI_SILENT(Text.PUBLIC, "the CSI driver has stopped reporting"),
    CSI_UNREGISTERED(Text.PUBLIC, "kubelet has not registered the CSI driver"),
    CSI_KUBELET_DIRECTORY(Text.PUBLIC, "the CSI driver has the wrong kubelet directory"),
    VOLUME_TOO_LARGE(Text.PRIVATE, "a volume does not fit into the store"),

    JOB_FAILED(Text.PRIVATE, "a background job has failed"),
    CHECK_FAILED(Text.PRIVATE, "a check for problems has failed"),
    FURTHER_PROBLEMS(Text.PUBLIC, "the node has more problems than it lists"),

    /** A problem whose id is not listed here, such as one of a later release. */
    OTHER(Text.PRIVATE, "the node has another problem");

    private static final Map<String, ProblemType> BY_ID =
            Stream.of(values()).collect(Collectors.toUnmodifiableMap(ProblemType::id, Function.identity()));

    private enum Text {
        /** The text never contains a URL, name or digest of content. */
        PUBLIC,
        /** The text may name content, or quotes an error that may. */
        PRIVATE
    }

    private final Text text;
    private final String summary;

    ProblemType(Text text, String summary) {
        this.text = text;
        this.summary = summary;
    }

    /** @param id may have a subject */
    public static ProblemType of(String id) {
        return BY_ID.getOrDefault(id.split(":", 2)[0], OTHER);
    }

    public String id() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }

    public String summary() {
        return summary;
    }

    /** Whether anybody may read the full text of such a problem. */
    public boolean isPublic() {
        return text == Text.PUBLIC;
    }
}
