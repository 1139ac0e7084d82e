package ringpull.core.text;

import java.util.Locale;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The types of problems. A constant's name is the {@link Problem#id} without its subject. Members announce these ids to each other, so
 * do not rename a released constant. Each type has a summary that anybody may read.
 *
 * <p>The comments of the constants are the source of docs/reference/problems.md, so write them for operators: one paragraph with the
 * cause, and one that starts with "Fix:". Their text is Markdown.
 */
public enum ProblemType {
    // Section: Runtimes that bypass the mirror

    /**
     * containerd is running, but no `hosts.toml` names the mirror, so it pulls from the registries.
     *
     * <p>Fix: Run `ringpull setup containerd` as root, and follow what it prints. The daemon checks only the usual
     * places of containerd's files. If yours are elsewhere and the test pull has passed, set `[mirror] check_runtime =
     * false`.
     */
    CONTAINERD_NOT_SET_UP(Text.PUBLIC, "containerd bypasses Ringpull: it is not set up"),

    /**
     * containerd's configuration file is correct now, but containerd was started before the change.
     *
     * <p>Fix: Run `systemctl restart containerd`. Containers keep running.
     */
    CONTAINERD_NOT_RESTARTED(Text.PUBLIC, "containerd bypasses Ringpull until it is restarted"),

    /**
     * containerd's configuration, or a file that it imports, cannot be parsed, or containerd refuses it. containerd
     * would not start again.
     *
     * <p>Fix: Correct the file that the message names, before you restart containerd or the node.
     */
    CONTAINERD_CONFIG_INVALID(Text.PRIVATE, "containerd's configuration is invalid"),

    /**
     * containerd does not read the directory with Ringpull's `hosts.toml` files. Its `config_path` is missing, names
     * another directory, or is overridden by an imported file.
     *
     * <p>Fix: Set `config_path` to that one directory, usually `/etc/containerd/certs.d`, and restart containerd.
     * `ringpull setup containerd` prints the lines for your version.
     */
    CONFIG_PATH(Text.PUBLIC, "containerd bypasses Ringpull: its config_path is wrong"),

    /**
     * containerd's `disabled_plugins` lists `cri`, so containerd does not read `config_path`.
     *
     * <p>Fix: For Kubernetes, remove `cri` from that list, and restart containerd. nerdctl reads
     * `/etc/containerd/certs.d` by itself, and `ctr` needs `--hosts-dir`.
     */
    CRI_DISABLED(Text.PUBLIC, "containerd bypasses Ringpull: CRI is disabled"),

    /**
     * containerd's configuration has the old registry settings `mirrors` or `configs.*.tls`. Its CRI service does
     * not start if `config_path` is set as well.
     *
     * <p>Fix: Write each of these settings into a `hosts.toml` for its registry. Then remove them from the
     * configuration, and restart containerd.
     */
    LEGACY_REGISTRY_SETTINGS(Text.PUBLIC, "containerd has old registry settings that conflict with the mirror"),

    /**
     * `_default/hosts.toml` was deleted, or no longer names the mirror. Only registries with a directory of their
     * own still use Ringpull.
     *
     * <p>Fix: Run `ringpull setup containerd` as root. If a configuration tool manages that file, add the mirror there.
     */
    DEFAULT_HOSTS_FILE(Text.PUBLIC, "containerd bypasses Ringpull: _default/hosts.toml does not name the mirror"),

    /**
     * A registry has its own directory in `certs.d`, for example for a CA, and no `hosts.toml` in it names the
     * mirror. The runtime then ignores `_default` for that registry.
     *
     * <p>Fix: Run the `ringpull setup` command that the message shows. If the registry should bypass Ringpull, list it
     * in `[mirror] exclude`.
     */
    DEFAULT_HIDDEN(Text.PUBLIC, "pulls from a registry bypass Ringpull: its folder hides _default"),

    /**
     * Another program or a person wrote a `hosts.toml`, and it does not name the mirror. Ringpull has left the file
     * unchanged.
     *
     * <p>Fix: Add the mirror before the file's other `[host]` tables. On a host, `ringpull setup containerd --force`
     * does that and keeps a copy.
     */
    FOREIGN_HOSTS_FILE(Text.PUBLIC, "pulls from a registry bypass Ringpull: its hosts.toml does not name the mirror"),

    /**
     * The runtime has a rule for a registry that would not hold with the mirror in front of it, such as a block, a cache
     * with a login, or a lookaside server for signatures. Ringpull has left that registry alone.
     *
     * <p>Fix: Follow the message, which names the rule. If the registry should bypass Ringpull, list it in
     * `[mirror] exclude`, or for CRI-O remove it from the chart's `crio.registries`.
     */
    SITE_RULE(Text.PRIVATE, "pulls from a registry bypass Ringpull, to keep a rule of the site"),

    /**
     * A `hosts.toml` names Spegel or Dragonfly. containerd asks that mirror instead of Ringpull, or after it. The daemon
     * itself never does.
     *
     * <p>Fix: Uninstall that mirror, and delete the files that it leaves, as in [the guide](../guide/switch.md). If the
     * host is a cache of your own, move it to another port than 4001, 65001, 30020 and 30021.
     */
    OLD_MIRROR(Text.PUBLIC, "containerd is still configured for Spegel or Dragonfly"),

    /**
     * The `*.crt` files in a registry's directory have changed since Ringpull wrote its `hosts.toml`. Pulls from
     * that registry may fail with a certificate error.
     *
     * <p>Fix: Run the `ringpull setup` command that the message shows. It lists the current files.
     */
    STALE_HOSTS_FILE(Text.PUBLIC, "a hosts.toml does not list the current certificates"),

    /**
     * The daemon maintains containerd's `hosts.toml` files itself, as it does in Kubernetes, and cannot write to
     * their directory.
     *
     * <p>Fix: Make the directory that the message names writable for the daemon. In Kubernetes, check that the chart's
     * value `distribution` matches your nodes.
     */
    HOSTS_DIRECTORY_UNWRITABLE(Text.PUBLIC, "containerd bypasses Ringpull: its hosts directory cannot be written"),

    /**
     * Within the last day, the image verifier saw several pulls from a registry that never reached the mirror.
     *
     * <p>Fix: Check that containerd's `config_path` names the directory with Ringpull's `hosts.toml`, and that the
     * registry has no other mirror before it. If the bypass is intended, list the registry in `[mirror] exclude`.
     */
    PULLS_BYPASS_MIRROR(Text.PUBLIC, "containerd bypasses Ringpull: it has pulled images without the mirror"),

    /**
     * The chart's value `containerd.bypass` is set. containerd pulls from the registries, and the unpacker does not run.
     *
     * <p>Fix: When the incident is over, run `helm upgrade` with `--set containerd.bypass=false`.
     */
    MIRROR_SWITCHED_OFF(Text.PUBLIC, "containerd bypasses Ringpull: the chart has switched the mirror off"),

    /**
     * containerd uses a snapshotter that downloads layers itself, such as SOCI, stargz, or the image streaming of
     * GKE or AKS.
     *
     * <p>Fix: For SOCI or stargz, run `ringpull setup soci REGISTRY` or `ringpull setup stargz REGISTRY` on the node.
     * SOCI's parallel mode and the clouds' streaming ignore mirrors, so switch them off.
     */
    SNAPSHOTTER_BYPASS(Text.PUBLIC, "containerd's snapshotter bypasses Ringpull"),

    /**
     * containerd's `config_path` lists several directories. containerd 2.1 and newer treats such a list as one name,
     * and finds no `hosts.toml`. The daemon cannot tell which version runs here.
     *
     * <p>Fix: Set `config_path` to one directory, and restart containerd. With an older containerd, the next pull ends
     * this problem.
     */
    CONFIG_PATH_LIST(Text.PUBLIC, "containerd may bypass Ringpull: its config_path is a list"),

    /**
     * containerd's `max_concurrent_unpacks` is above 1. Folders such as `/tmp` can then lose their owner and mode,
     * and containerd 2.2.0 to 2.2.2 keeps files that a layer has deleted.
     *
     * <p>Fix: Remove the setting, and restart containerd. Then remove its containers and images, and pull the images
     * again.
     */
    CONCURRENT_UNPACKS(Text.PUBLIC, "containerd can unpack images wrongly"),

    /**
     * Docker is running, but its `daemon.json` does not name the mirror.
     *
     * <p>Fix: Run `ringpull setup docker` as root. If Docker should not use Ringpull, run
     * `ringpull setup docker --skip`.
     */
    DOCKER_NOT_SET_UP(Text.PUBLIC, "Docker bypasses Ringpull: it is not set up"),

    /**
     * Docker lists a registry in `insecure-registries`, but Ringpull's `_default/hosts.toml` overrides that setting.
     * Pulls from the registry may fail.
     *
     * <p>Fix: Run `ringpull setup docker` as root again, which writes a `hosts.toml` for that registry.
     */
    INSECURE_REGISTRY_IGNORED(Text.PUBLIC, "Docker ignores an insecure registry"),

    /**
     * CRI-O is running, but no table in `registries.conf` or its drop-in files names the mirror. In Kubernetes, the Pod
     * cannot read or write those files.
     *
     * <p>Fix: On a host, run `ringpull setup podman` as root, with the registries to mirror. In Kubernetes, correct the
     * file that the message names.
     */
    CRIO_NOT_SET_UP(Text.PUBLIC, "CRI-O bypasses Ringpull: it is not set up"),

    /**
     * CRI-O reads its registries only when it starts or is reloaded, and Ringpull has not seen either since it wrote
     * its file.
     *
     * <p>Fix: On a host, run `ringpull setup podman` as root. In Kubernetes, [let CRI-O reload itself](helm-chart.md#cri-o),
     * or run `systemctl reload crio` on the node. A Pod reports the problem until CRI-O's next pull through the mirror.
     */
    CRIO_NOT_RELOADED(Text.PUBLIC, "CRI-O may bypass Ringpull until it is reloaded"),

    /**
     * podman and CRI-O have a table or a setting for signatures that Ringpull's `ringpull.conf` overrides. A blocked
     * registry may be open, a cache bypassed, or signed images refused. The rule was added after the setup, or the file
     * is from before an update.
     *
     * <p>Fix: Run `ringpull setup podman` as root. It keeps the rule, or takes that registry out of its file.
     */
    RULE_OVERRIDDEN(Text.PUBLIC, "Ringpull's file overrides a rule for podman and CRI-O"),

    /**
     * Within the last hour, a Slurm job imported its image with enroot, because Ringpull's importer could not do it.
     *
     * <p>Fix: Read the reason with `journalctl -t ringpull-importer`. The problem ends an hour after the last such job.
     */
    IMPORTER_BYPASSED(Text.PUBLIC, "a Slurm job bypassed Ringpull"),

    /**
     * Unpacking is switched on, but the unpacker is not running, or does not suit this node's runtime. containerd
     * unpacks the images itself, which is slower.
     *
     * <p>Fix: Check `systemctl status ringpull-unpacker`, or start the unpacker with
     * `ringpull setup containerd --unpack`. If it does not suit the node, add `--undo` to switch it off. In
     * Kubernetes, use the chart's value `containerd.unpack`.
     */
    UNPACKER(Text.PRIVATE, "the unpacker does not work"),

    /**
     * Within the last hour, the unpacker has left a pull to containerd, which is slower. The store or containerd's disk
     * lacked space, or busy jobs left the unpacker almost no CPU time.
     *
     * <p>Fix: Free some space, change the limit that the message names, or move the store to a larger disk. For more CPU time,
     * raise the chart's value `containerd.resources.requests.cpu`, or the `CPUWeight` of `ringpull-unpacker`.
     */
    PULL_NOT_UNPACKED(Text.PRIVATE, "the unpacker has left a pull to containerd"),

    // Section: The image verifier

    /**
     * A `[[policy]]` requires signatures of images, but containerd has no verifier that asks this daemon. Unsigned
     * images can start.
     *
     * <p>Fix: Run `ringpull setup containerd` as root. In Kubernetes, set the chart's value `verifier.enabled=true`.
     */
    VERIFIER_MISSING(Text.PUBLIC, "the image verifier is missing"),

    /**
     * The verifier is from before an update. It does not record the pulls that it allows while the daemon is
     * down.
     *
     * <p>Fix: Run `ringpull setup containerd` as root.
     */
    VERIFIER_OUTDATED(Text.PUBLIC, "the image verifier is outdated"),

    /**
     * A `[[policy]]` requires signatures of images, but this node runs Docker or CRI-O, which call no verifier.
     * Unsigned images can start.
     *
     * <p>Fix: Use that runtime's own signature checks, and set `[mirror] check_runtime = false`.
     */
    VERIFIER_OTHER_RUNTIME(Text.PUBLIC, "the container runtime does not use the image verifier"),

    /**
     * containerd is older than 2.1, and calls no verifier when kubelet pulls an image. Unsigned images can start.
     *
     * <p>Fix: Update containerd to 2.1 or newer.
     */
    VERIFIER_UNSUPPORTED(Text.PUBLIC, "containerd is too old for the image verifier"),

    /**
     * A setting of containerd's CRI service, such as `discard_unpacked_layers`, makes it pull images in a way that
     * skips verifiers. Unsigned images can start.
     *
     * <p>Fix: Remove the setting that the message names from containerd's configuration and from the files that it
     * imports. Then restart containerd.
     */
    VERIFIER_SKIPPED(Text.PUBLIC, "containerd skips the image verifier"),

    /**
     * containerd's `disabled_plugins` lists the plugin for verifiers, or the one for transfers. Unsigned images can
     * start.
     *
     * <p>Fix: Remove the plugin that the message names from that list, and restart containerd.
     */
    PLUGIN_DISABLED(Text.PUBLIC, "a plugin of containerd that the image verifier needs is disabled"),

    /**
     * containerd calls only the first `max_verifiers` programs in its directory of verifiers, and Ringpull's comes
     * later. Unsigned images can start.
     *
     * <p>Fix: Raise `max_verifiers` in containerd's configuration, and restart containerd.
     */
    MAX_VERIFIERS(Text.PUBLIC, "containerd's max_verifiers excludes the image verifier"),

    /**
     * The verifier is a Bash script, and the node has no `/bin/bash`. Unsigned images can start.
     *
     * <p>Fix: Install Bash on the node.
     */
    VERIFIER_NEEDS_BASH(Text.PUBLIC, "the image verifier needs bash"),

    /**
     * The verifier looks for Ringpull's Pod in kubelet's directory, and finds no Pod there. So it cannot tell a
     * restart of that Pod from its removal.
     *
     * <p>Fix: Set the chart's value `csi.kubeletDir` to kubelet's `--root-dir`.
     */
    VERIFIER_KUBELET_DIRECTORY(Text.PUBLIC, "the image verifier has the wrong kubelet directory"),

    /**
     * The Pod cannot install the verifier in containerd's directory of verifiers. Unsigned images can start.
     *
     * <p>Fix: Set the chart's value `verifier.directory` to containerd's `bin_dir`. That directory must be writable,
     * and not mounted with `noexec`.
     */
    VERIFIER_NOT_INSTALLED(Text.PUBLIC, "the image verifier cannot be installed"),

    /**
     * Ringpull's Pod started before the chart's Service for the verifier existed. The verifier needs that Service to
     * tell a missing Pod from an uninstalled chart.
     *
     * <p>Fix: Delete the Pod. Its replacement finds the Service.
     */
    VERIFIER_SERVICE(Text.PUBLIC, "the image verifier cannot tell a missing Pod from an uninstallation"),

    /**
     * containerd has pulled images without a signature check, for example while the daemon was down. They stay on
     * the node, and can start.
     *
     * <p>Fix: Run `ringpull setup containerd --clear-unchecked`, which lists the images and clears the record. Check
     * each with `ringpull verify --signature`, and remove the unsigned ones from the node.
     */
    UNCHECKED_PULLS(Text.PRIVATE, "images were pulled without a signature check"),

    /**
     * The daemon cannot read the file in which unchecked pulls are recorded, so it cannot report them.
     *
     * <p>Fix: Make the file that the message names readable for the daemon's user.
     */
    UNCHECKED_PULLS_UNREADABLE(Text.PUBLIC, "the list of unchecked pulls cannot be read"),

    /**
     * containerd has pulled an image without a signature check, and the daemon could not write that to its record.
     *
     * <p>Fix: Check the image that the message names with `ringpull verify --signature`. Correct the cause of the write
     * error, and restart the daemon.
     */
    UNCHECKED_PULL_UNRECORDED(Text.PRIVATE, "an unchecked pull could not be recorded"),

    // Section: Configuration and host

    /**
     * The configuration file was edited, and the daemon still uses the previous values.
     *
     * <p>Fix: Run `ringpull reload`.
     */
    CONFIG_NOT_RELOADED(Text.PUBLIC, "the configuration was edited and not reloaded"),

    /**
     * The configuration file was edited in keys that the daemon reads only when it starts. The message lists them.
     *
     * <p>Fix: Check the file with `ringpull daemon --check`, and run `systemctl restart ringpull`.
     */
    CONFIG_NEEDS_RESTART(Text.PRIVATE, "the configuration was edited and needs a restart"),

    /**
     * The configuration file has an error. The daemon keeps its previous configuration, but would not start again.
     *
     * <p>Fix: Correct the error that the message names, and run `ringpull reload`.
     */
    CONFIG_INVALID(Text.PRIVATE, "the configuration file is invalid"),

    /**
     * A file with the ring's secret, a private key, a password or a token is open to other users of this host.
     *
     * <p>Fix: Give the file to the daemon's user with `chown`, and run `chmod 0600` on it. Replace the secret if
     * someone may have read it.
     */
    FILE_NOT_PRIVATE(Text.PUBLIC, "other users can read or change a secret file"),

    /**
     * A file that a `[[policy]]` entry names, such as a public key, cannot be loaded. That policy accepts no
     * signature until it can.
     *
     * <p>Fix: Correct the file that the message names. The daemon reads it again without a restart.
     */
    POLICY_UNUSABLE(Text.PRIVATE, "a signature policy cannot be loaded"),

    /**
     * A pattern in a `[[policy]]` entry cannot match any name, so it has no effect. A common cause is that it was
     * written as a regular expression.
     *
     * <p>Fix: Correct the pattern as the message suggests, and restart the daemon.
     */
    POLICY_PATTERN(Text.PRIVATE, "a signature policy has a doubtful pattern"),

    /**
     * A key file of a `[[policy]]` entry has a key of a kind that Ringpull cannot verify with. The other keys remain
     * in use.
     *
     * <p>Fix: Replace it with a key for P-256, P-384, P-521 or Ed25519, or with an RSA key of at least 2,048 bits.
     */
    UNSUPPORTED_KEY(Text.PRIVATE, "a signature policy has an unsupported key"),

    /**
     * Ringpull's native library cannot be loaded, so blobs are verified in Java, which is several times slower.
     *
     * <p>Fix: Install the package again, or build the clone with a C compiler. Then restart the daemon.
     */
    SLOW_HASHER(Text.PUBLIC, "the node uses the slow Java hasher"),

    /**
     * During recent transfers, the daemon waited for a processor and got only a small part of a core. This slows
     * pulls here, and on nodes that download from here.
     *
     * <p>Fix: Run `systemctl edit ringpull`, raise `CPUWeight`, and remove any `CPUQuota`. In Kubernetes, raise the
     * chart's value `resources.requests.cpu`, and set no CPU limit.
     */
    CPU_STARVED(Text.PUBLIC, "the daemon is starved of CPU"),

    /**
     * `[users]` admits ordinary users, but the daemon could not create their socket. Their commands do not reach it.
     *
     * <p>Fix: Correct the cause that the message names, such as the permissions of the socket's directory, and restart
     * the daemon.
     */
    USER_SOCKET(Text.PUBLIC, "the socket for ordinary users cannot be opened"),

    /**
     * The daemon could not create the socket through which commands pull files from a `[[share]]`.
     *
     * <p>Fix: Correct the cause that the message names, and restart the daemon.
     */
    SHARE_SOCKET(Text.PUBLIC, "the socket for shared file systems cannot be opened"),

    /**
     * The `path` of a `[[share]]` entry contains a symbolic link, so its files cannot be pulled.
     *
     * <p>Fix: Set `path` to the real path, which the message shows, and restart the daemon. Users can still name the
     * link.
     */
    SHARE_PATH(Text.PUBLIC, "the path of a shared file system has a symbolic link"),

    /**
     * A call to a shared file system has not returned. Pulls from that file system wait.
     *
     * <p>Fix: Check the file server, and the mount on this node.
     */
    SHARE_STALLED(Text.PUBLIC, "a shared file system does not answer"),

    /**
     * `[users] groups` names a group that this host does not know, so its members are not admitted.
     *
     * <p>Fix: Create the group, correct its name, or write its number instead.
     */
    UNKNOWN_GROUP(Text.PUBLIC, "a group in [users] is unknown"),

    // Section: Certificates

    /**
     * The node's certificate expires within 14 days, and is in the last quarter of its lifetime.
     *
     * <p>Fix: Replace the file with a new certificate, for example from `ringpull pki issue`. The daemon loads it
     * without a restart.
     */
    CERTIFICATE_EXPIRING(Text.PUBLIC, "a certificate expires soon"),

    /**
     * The node's certificate has expired. Other nodes refuse new connections with this node, so it downloads only
     * from origins.
     *
     * <p>Fix: Check the node's clock. Then replace the file with a new certificate, which the daemon loads without a
     * restart.
     */
    CERTIFICATE_EXPIRED(Text.PUBLIC, "a certificate has expired"),

    /**
     * By this node's clock, the validity of its certificate has not begun. Other nodes refuse the certificate until
     * it begins.
     *
     * <p>Fix: Check the clock of this node, and of the host that issued the certificate.
     */
    CERTIFICATE_NOT_YET_VALID(Text.PUBLIC, "a certificate is not valid yet"),

    /**
     * The file of `[peer] revoked` lists this node's own certificate, or one in its chain. Other nodes with that
     * list refuse this node.
     *
     * <p>Fix: Issue another certificate, with a new key.
     */
    CERTIFICATE_REVOKED(Text.PUBLIC, "the node's certificate is revoked"),

    /**
     * A certificate, a key, the ring's secret or the revocation list has changed on disk, and cannot be loaded. The
     * previous version stays in use.
     *
     * <p>Fix: Correct the file that the message names, before the daemon restarts. The daemon loads it by itself.
     */
    RELOAD_FAILED(Text.PUBLIC, "a changed certificate or secret cannot be loaded"),

    /**
     * The file of `[peer] revoked` has an invalid line, or is too long. Its valid entries and all earlier
     * revocations still apply.
     *
     * <p>Fix: Write one SHA-256 fingerprint on each line, as `ringpull pki inspect` prints it. If the file is too long,
     * remove the certificates that have expired.
     */
    REVOCATIONS_IGNORED(Text.PUBLIC, "part of the revocation list is ignored"),

    // Section: The ring and its nodes

    /**
     * The IP address that this node announces is no longer on any of its interfaces, so other nodes cannot download
     * from it.
     *
     * <p>Fix: Restore the address. If the host has another suitable one, the daemon changes to it by itself.
     */
    ADDRESS_LOST(Text.PUBLIC, "the node has lost its address"),

    /**
     * Another daemon uses this node's member id. Usually a state directory was copied with a machine image, or two
     * nodes have the same certificate.
     *
     * <p>Fix: Give each node its own certificate. If the state directory was copied, delete `member-id` and
     * `member.pem` in the copy. Then restart that daemon.
     */
    IDENTITY_CONFLICT(Text.PUBLIC, "two daemons have the same member id"),

    /**
     * The node is alone in its ring, because its seeds do not answer or refuse it. The message has the reason.
     *
     * <p>Fix: Check the names in `[ring] seeds`, and that the firewall allows the control port, 7746 by default. If a
     * seed refuses the node, check that both have the same secret and the same `[ring] cluster`.
     */
    SEED_UNREACHABLE(Text.PUBLIC, "a seed does not answer"),

    /**
     * A node reaches the ring, but other nodes cannot connect back to the address that it announces.
     *
     * <p>Fix: Open that node's control and data ports, 7746 and 7747 by default. If it announces the wrong address, set
     * `[peer] address` there.
     */
    PORT_UNREACHABLE(Text.PUBLIC, "a port between two nodes is unreachable"),

    /**
     * Other nodes reach a node's control port, but not its data port. They download its blobs elsewhere.
     *
     * <p>Fix: Open the data port, 7747 by default, in the firewall of the node that the message names.
     */
    DATA_PORT_UNREACHABLE(Text.PUBLIC, "a data port between two nodes is unreachable"),

    /**
     * A node of a release before 0.9.0 is trying to take part in the ring. This node shares nothing with it.
     *
     * <p>Fix: Update all nodes to 0.9.0 first, and then to this release. Or update all nodes together.
     */
    OLD_MEMBER(Text.PUBLIC, "the node refuses a node of a release before 0.9.0"),

    /**
     * The ring has more blobs than this node can index in its memory. It asks other nodes before a download, and
     * `ringpull ls` counts too few holders.
     *
     * <p>Fix: Raise the daemon's heap, for example with `RINGPULL_JAVA_OPTS=-Xmx2g`. In a ring with several zones, you
     * can set `[ring] announce = "zone"` instead.
     */
    HOLDER_INDEX_FULL(Text.PUBLIC, "the index of holders is full"),

    /**
     * Someone has run `ringpull pause`. Other nodes avoid this node, and its background work waits.
     *
     * <p>Fix: Run `ringpull resume`, or wait until the time that the message shows.
     */
    PAUSED(Text.PUBLIC, "the node is paused"),

    /**
     * The node was drained, and takes no work for other nodes.
     *
     * <p>Fix: Remove the node, or run `ringpull resume` to use it again.
     */
    DRAINED(Text.PUBLIC, "the node is drained"),

    /**
     * The daemon cannot watch its Node in the Kubernetes API. It would not notice a cordon, and so would not hand
     * over its content.
     *
     * <p>Fix: Check that the Pod reaches the API server, and that its service account may list and watch nodes.
     */
    CORDON_WATCH(Text.PUBLIC, "the node cannot watch its Kubernetes Node"),

    /**
     * The daemon cannot read the labels of its Node from the Kubernetes API. Rollouts and `[prefetch]` lists that
     * select nodes by label may miss this node.
     *
     * <p>Fix: Check that the Pod reaches the API server, and that its service account may list and watch nodes.
     */
    LABEL_WATCH(Text.PUBLIC, "the node cannot read the labels of its Kubernetes Node"),

    /**
     * The daemon could not report another problem as a Kubernetes Event. This problem has no Event of its own.
     *
     * <p>Fix: Check that the Pod reaches the API server, and that its service account may create events in the
     * namespace `default`.
     */
    KUBERNETES_EVENTS(Text.PUBLIC, "the node cannot create Kubernetes Events"),

    /**
     * The node is cordoned, and has not yet copied all of its content to other nodes. The message names one item and
     * the reason. The daemon keeps trying.
     *
     * <p>Fix: Keep the node until `ringpull drain --wait` succeeds. If other nodes lack space, free some there.
     */
    HANDOVER_INCOMPLETE(Text.PRIVATE, "the node is cordoned, and has not handed over all content"),

    /**
     * A version of a `ring://` name is dated more than a day after this node's clock, so this node ignores it.
     *
     * <p>Fix: Correct the clock of this node, or of the node that published the version.
     */
    VERSION_IGNORED(Text.PRIVATE, "a published version is ignored"),

    /**
     * More than half of the nodes that keep the record of a `ring://` name have not answered, so this node may have
     * missed a publication. It refuses the name, unless it has kept running for ten minutes since they vanished.
     *
     * <p>Fix: Start the nodes that the message names, or repair the network. If they will not return, run `ringpull
     * members --forget` for them. Meanwhile, you can pull a version as `NAME@VERSION`.
     */
    NAME_IN_DOUBT(Text.PRIVATE, "this node may have missed the newest version of a published name"),

    /**
     * A version that a `ring://` name keeps has fewer copies than it was published with. The ring replaces a copy ten
     * minutes after its node has gone, or at once if that node was drained or forgotten.
     *
     * <p>Fix: If the problem lasts, follow the message. It says why the other nodes have refused the copy.
     */
    COPIES_MISSING(Text.PRIVATE, "a published version lacks copies"),

    /**
     * No live node has a pinned copy of a version that a `ring://` name keeps. If other nodes still have all its files,
     * the ring restores the copies from those.
     *
     * <p>Fix: Start a node that has it, or add its files again. To give it up, run `ringpull unpin --everywhere
     * NAME@VERSION`. If it is the current version, also move the name to another one with `ringpull tag`.
     */
    VERSION_LOST(Text.PRIVATE, "a published version has no copy"),

    // Section: Registries and hubs

    /**
     * A request to a registry or model hub failed within the last hour, and none has succeeded since. The node repeats it twice a
     * minute, unless it was refused. Container
     * runtimes then ask the registry themselves, and model loaders get only cached files. A registry that only commands
     * have asked is not listed, because they report their own failures.
     *
     * <p>Fix: Follow the message, which has the cause. Check the network and the proxy, the registry's CA, and the
     * login in its `[[registry]]` entry. For a hub, check `[hub] endpoints`. A node without a route to a registry needs a
     * gateway: a node that has a route, and a `[[registry]]` entry for that registry.
     */
    ORIGIN_FAILING(Text.PRIVATE, "pulls from a registry or hub fail, or bypass Ringpull"),

    /**
     * A registry, hub or web server has left a request unanswered for more than a minute. Pulls that need the
     * response wait.
     *
     * <p>Fix: Check that server, and any proxy in front of it. A pull-through cache may still be downloading the file,
     * in which case the problem ends by itself.
     */
    ORIGIN_STALLED(Text.PRIVATE, "an origin has not answered a request, and pulls wait for it"),

    /**
     * A registry, hub or web server has answered 429 or a server error for more than a few seconds. The ring holds back that kind of
     * request, and sends only a few probes each minute. Content that a node has is still served.
     *
     * <p>Fix: The text has the origin's own message. After a 429, wait or use a login with a higher limit. Otherwise check that server. The
     * problem ends with the first success, or a few minutes after the last request.
     */
    ORIGIN_PAUSED(Text.PRIVATE, "requests to an overloaded or failing origin are paused"),

    /**
     * A registry has rejected this node's own login. The node does not send that password for five minutes, because many failed logins
     * can lock the account. Meanwhile it mirrors only public images and those that are cached.
     *
     * <p>Fix: Correct the password in the registry's `[[registry]]` table, or in its `docker_config` file. The node needs no restart.
     */
    LOGIN_REJECTED(Text.PRIVATE, "a registry rejects this node's login"),

    /**
     * A cache or mirror in front of a registry has failed for more than a minute. Images come from the next endpoint meanwhile. Tags
     * that came from the failed endpoint stay pullable, even if the registry lacks them.
     *
     * <p>Fix: Repair the endpoint. If it is no longer in use, remove it from the runtime's `hosts.toml`, or from `endpoints` in the
     * registry's `[[registry]]` table.
     */
    ENDPOINT_DOWN(Text.PRIVATE, "a cache in front of a registry stays down"),

    /**
     * A cache in front of a registry refuses this node, so images come from the next endpoint, usually the public registry. The daemon
     * cannot see a login in containerd's `config.toml`.
     *
     * <p>Fix: Give the registry a `[[registry]]` table with the cache in `endpoints`, and its login. To leave the registry to the
     * runtime, add it to `[mirror] exclude`.
     */
    ENDPOINT_REFUSES(Text.PRIVATE, "a cache in front of a registry refuses this node"),

    /**
     * The origin of a pinned tag or branch is unavailable, so the name resolves to the version that is pinned on
     * this node. That version may be outdated.
     *
     * <p>Fix: Restore access to the origin. If the name has moved meanwhile, pin it again.
     */
    PINNED_VERSION_USED(Text.PRIVATE, "a name resolves to its pinned version, because its origin is down"),

    /**
     * A client asked for a private image, and did not log in at the mirror. Docker and podman never do. The client
     * pulls such images from the registry instead.
     *
     * <p>Fix: Check that the image exists. To share it, set `username` and `password` in the registry's `[[registry]]`
     * entry. Every client of the mirror can then read the images that this login can read.
     */
    ORIGIN_LOGIN(Text.PRIVATE, "private images of a registry bypass Ringpull"),

    // Section: The store

    /**
     * The store cannot be written, for example because its disk is read-only, broken or unmounted. New content is passed on
     * without being stored, as with a full store. Commands that store content fail.
     *
     * <p>Fix: Correct the cause that the message names. The daemon tests the disk every few seconds, and needs no restart.
     */
    STORE_FAILED(Text.PUBLIC, "the store has failed"),

    /**
     * The files of stored blobs cannot be read. The node neither serves nor announces them, and passes those blobs on from
     * other nodes or their origins. It keeps the files of pinned and added content.
     *
     * <p>Fix: Correct the cause that the message names, such as files that belong to root. The daemon uses the files again as soon as
     * it can read them. To give up a file, delete it.
     */
    BLOBS_UNREADABLE(Text.PRIVATE, "stored blobs cannot be read"),

    /**
     * The disk of the state directory is small or nearly full. The store may hold less than 1 GiB, so few layers are
     * cached.
     *
     * <p>Fix: Free disk space, or set `[node] state` to a directory on another disk.
     */
    STORE_SMALL(Text.PUBLIC, "the disk is small or nearly full"),

    /**
     * Blobs that cannot be evicted take 99 % of the number that the store may have. These are pinned blobs, and
     * those without an origin.
     *
     * <p>Fix: Remove content with `ringpull rm`. Otherwise raise `[store] max_blobs`, or free inodes on that disk; the
     * message says which limit applies.
     */
    BLOB_LIMIT(Text.PUBLIC, "the store has nearly too many blobs"),

    /**
     * Pinned content takes at least 90 % of the store's space. Most other pulls are passed on from their origins
     * without being cached.
     *
     * <p>Fix: Find the pins with `ringpull ls`, and release some with `ringpull unpin`, or shorten `[prefetch]`.
     * Otherwise raise `[store] quota`, or free disk space.
     */
    PINS_FILL_STORE(Text.PUBLIC, "pins fill the store"),

    /**
     * A blob of pinned content is missing from the store, for example because it was damaged. The daemon tries to
     * download it again.
     *
     * <p>Fix: If the problem lasts, correct the reason that the message shows, or release the content with
     * `ringpull unpin`.
     */
    PIN_INCOMPLETE(Text.PRIVATE, "pinned content is incomplete"),

    /**
     * A blob of pinned private content is missing from the store. The message does not name the content.
     *
     * <p>Fix: Find it with `ringpull ls`. Pull or add it again, free space for it, or unpin it.
     */
    PRIVATE_PIN_INCOMPLETE(Text.PRIVATE, "pinned private content is incomplete"),

    /**
     * A client received the first bytes of a blob that then failed verification. containerd keeps such a partial
     * download, and further pulls of that layer can fail.
     *
     * <p>Fix: If pulls of it fail, run `ringpull repair containerd` as root on the node. If `ringpull-helper` runs, it
     * does that by itself. If the blob is a model's file, delete any partial download of it, and load it again.
     */
    WRONG_HANDOFF(Text.PRIVATE, "a client received corrupt data"),

    /**
     * Within the last ten minutes, a line could not be written to the access log. Pulls continue.
     *
     * <p>Fix: Correct the cause that the message names, such as a full disk or the file's permissions. The lost lines
     * cannot be recovered.
     */
    ACCESS_LOG(Text.PUBLIC, "the access log has lost lines"),

    // Section: Sharing and prefetching

    /**
     * The configuration has a `[containerd]` table, but the daemon cannot read containerd's images. Usually the root
     * helper is not running.
     *
     * <p>Fix: Run `systemctl enable --now ringpull-helper`, or set the chart's value `containerd.shareImages=true`. If
     * the helper runs, the message has the cause.
     */
    CONTAINERD_SHARING(Text.PRIVATE, "containerd's images cannot be shared"),

    /**
     * The daemon cannot scan a `[[library]]` folder, or cannot read one of its files. Other nodes do not get those
     * files from here.
     *
     * <p>Fix: Check that the path in the message exists, and that the daemon's user can read it.
     */
    LIBRARY(Text.PRIVATE, "a library cannot be shared"),

    /**
     * An entry of `[prefetch]` could not be downloaded, or none of its blobs has arrived for 30 minutes.
     *
     * <p>Fix: Correct the reason that the message shows, such as a wrong name, a missing login or a lack of space.
     * `ringpull pull NAME` downloads it now.
     */
    PREFETCH_MISSING(Text.PRIVATE, "an entry of [prefetch] is missing"),

    /**
     * The origin now refuses an entry of `[prefetch]`, for example because a login has expired. The node keeps the
     * stored version, and gets no newer one.
     *
     * <p>Fix: Renew the login or the token that `[prefetch]` uses, or remove the entry.
     */
    PREFETCH_REFUSED(Text.PRIVATE, "an entry of [prefetch] is no longer updated, because its origin refuses it"),

    /**
     * A pinned or prefetched image should stay unpacked in containerd, and is not. Its next start takes longer. The
     * daemon keeps trying.
     *
     * <p>Fix: Correct the reason that the message shows. If space is lacking, free some on containerd's disk. Otherwise
     * check that the unpacker runs.
     */
    PIN_NOT_UNPACKED(Text.PRIVATE, "a pinned image is not unpacked"),

    /**
     * The file that `[prefetch] file` names cannot be read, or has an error. The daemon ignores its changes, and
     * unpins nothing.
     *
     * <p>Fix: Correct the error that the message names. The daemon reads the file again by itself.
     */
    PREFETCH_FILE_INVALID(Text.PRIVATE, "the file with the lists of [prefetch] is invalid"),

    /**
     * The daemon cannot write to the folder of `[prefetch] labels`, so the Kubernetes Node gets no labels for its
     * prefetched content.
     *
     * <p>Fix: Check that Node Feature Discovery runs on this node, and that the daemon may write to that folder.
     */
    NODE_LABELS(Text.PUBLIC, "the node labels cannot be written"),

    // Section: Transports

    /**
     * This node cannot connect to another node's data port, so it downloads that node's blobs elsewhere.
     *
     * <p>Fix: Open the data port, 7747 by default, in the firewalls between the two nodes.
     */
    DATA_PORT_CLOSED(Text.PUBLIC, "the node cannot connect to another node's data port"),

    /**
     * Small packets pass between this node and another, but large ones do not. A switch or a tunnel between them
     * probably has a smaller MTU than the hosts.
     *
     * <p>Fix: Set the MTU of both hosts to a value that every switch and tunnel between them carries.
     */
    MTU_BLACK_HOLE(Text.PUBLIC, "large packets do not reach another node"),

    /**
     * RDMA is configured, but the daemon could not start it. Transfers use TCP.
     *
     * <p>Fix: Run `ringpull doctor`, which shows what the host lacks. Correct that, and restart the daemon.
     */
    RDMA_UNAVAILABLE(Text.PUBLIC, "RDMA is configured, but cannot be used"),

    /**
     * RDMA does not work on one of this node's adapters. The others remain in use.
     *
     * <p>Fix: Run `ringpull doctor`, and check the adapter's cable and its port on the switch.
     */
    RDMA_RAIL(Text.PUBLIC, "an RDMA adapter does not work"),

    /**
     * RDMA or NVMe-oF keeps failing with some nodes that offer it, so downloads from them use TCP.
     *
     * <p>Fix: Run `ringpull doctor` on this node and on the one that the message names, and check the switches between
     * them.
     */
    TRANSPORT_FAILING(Text.PRIVATE, "RDMA or NVMe-oF does not work with some nodes"),

    /**
     * NVMe-oF is enabled, but the root helper did not answer when the daemon started. Transfers use TCP.
     *
     * <p>Fix: Run `systemctl enable --now ringpull-helper`, and restart the daemon. The Helm chart does not support
     * NVMe-oF.
     */
    NVMEOF_HELPER(Text.PUBLIC, "NVMe-oF does not work without the helper"),

    /**
     * This node's kernel cannot connect to other nodes over NVMe-oF, so the node uses another transport. Usually a
     * kernel module is missing, or the kernel lacks NVMe authentication (DH-HMAC-CHAP).
     *
     * <p>Fix: Run `ringpull doctor`, and install what it reports as missing. Then restart the helper and the daemon.
     */
    NVMEOF_HOST(Text.PUBLIC, "blobs are not read over NVMe-oF"),

    /**
     * This node cannot export blobs as NVMe-oF targets, so other nodes download from it without them. The message
     * has the cause.
     *
     * <p>Fix: Run `ringpull doctor`, which checks the kernel's modules. Correct the cause, and restart the helper and
     * the daemon.
     */
    NVMEOF_TARGET(Text.PUBLIC, "blobs are not exported over NVMe-oF"),

    // Section: Kubernetes volumes

    /**
     * The CSI driver has stopped reporting to the daemon. Pods with Ringpull's volumes can neither start nor end on
     * this node.
     *
     * <p>Fix: Read the log of the container `csi` in Ringpull's Pod. If you have removed the driver on purpose, restart
     * the daemon.
     */
    CSI_SILENT(Text.PUBLIC, "the CSI driver has stopped reporting"),

    /**
     * kubelet has not registered the CSI driver within a minute of its start. kubelet probably uses another
     * directory than the chart assumes.
     *
     * <p>Fix: Set the chart's value `csi.kubeletDir` to kubelet's `--root-dir`. If that directory has Pods, the problem
     * appears only after five minutes: read kubelet's log.
     */
    CSI_UNREGISTERED(Text.PUBLIC, "kubelet has not registered the CSI driver"),

    /**
     * kubelet has asked for a mount outside the directory that the CSI driver was given.
     *
     * <p>Fix: Set the chart's value `csi.kubeletDir` to the directory that the message shows.
     */
    CSI_KUBELET_DIRECTORY(Text.PUBLIC, "the CSI driver has the wrong kubelet directory"),

    /**
     * A Pod's volume does not fit into this node's store, so the Pod cannot start here.
     *
     * <p>Fix: Follow the message, which names the Pod and the limit. Free disk space, release pins, raise
     * `[store] quota`, or run the Pod on a node with a larger disk.
     */
    VOLUME_TOO_LARGE(Text.PRIVATE, "a volume does not fit into the store"),

    /**
     * An early mount is incomplete, and the command or the CSI driver that filled it has been killed. Its programs
     * wait in vain.
     *
     * <p>Fix: For a folder, run `ringpull unmount` and mount it again. For a volume, see the log of the container `csi`.
     */
    EARLY_MOUNT_ABANDONED(Text.PRIVATE, "nothing fills an early mount"),

    // Section: Internal

    /**
     * A background job of the daemon ended with an unexpected error. The daemon runs it again.
     *
     * <p>Fix: If the problem lasts, restart the daemon. Please report the error, with the stack trace from the log.
     */
    JOB_FAILED(Text.PRIVATE, "a background job has failed"),

    /**
     * One of the daemon's checks for problems ended with an unexpected error, so a real problem of that kind may be
     * missing from the list.
     *
     * <p>Fix: Restart the daemon, and please report the message. The log has the stack trace if `[log] level` is
     * `debug`.
     */
    CHECK_FAILED(Text.PRIVATE, "a check for problems has failed"),

    /**
     * The node has more than 100 problems of one kind, and lists only the first 100.
     *
     * <p>Fix: Fix the listed ones, which often have one cause. The others then appear.
     */
    FURTHER_PROBLEMS(Text.PUBLIC, "the node has more problems than it lists"),

    /**
     * This release does not know the problem's id. Usually it comes from a node or a process with a newer release.
     *
     * <p>Fix: Run `ringpull status` on the node that has the problem, and read this page of its release.
     */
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
