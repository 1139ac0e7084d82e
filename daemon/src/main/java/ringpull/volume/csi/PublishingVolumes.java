package ringpull.volume.csi;

import io.grpc.Status;
import io.grpc.StatusException;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.core.blob.Digest;
import ringpull.core.files.MountInfo;
import ringpull.host.os.Descriptor;
import ringpull.host.os.Mounts;
import ringpull.v1.PodSocketsGrpc;
import ringpull.v1.PodSocketsReply;
import ringpull.v1.PodSocketsRequest;
import ringpull.v1.PublishRights;
import ringpull.v1.PublishingVolume;
import ringpull.v1.kubelet.NodePublishVolumeRequest;
import ringpull.volume.mount.Mounter;

/**
 * Mounts the volumes that hold a socket for publishing. Thread-safe.
 *
 * <p>Each is a folder, so that a restarted daemon can put new sockets into it. A container runtime makes it writable unless the Pod says
 * otherwise, so it is on a tmpfs of its own, with space for nothing else. The daemon sees that file system at the same path.
 */
final class PublishingVolumes {
    private static final Logger log = LoggerFactory.getLogger(PublishingVolumes.class);

    /** How soon a restarted daemon opens the sockets again. */
    static final Duration SYNC_PERIOD = Duration.ofSeconds(2);

    private static final Duration DAEMON_TIMEOUT = Duration.ofSeconds(10);
    private static final String LABEL = "ringpull-publish";
    private static final String RECORD = "volume";
    private static final String VISIBLE = "pod";

    /** Each has two threads in the daemon. */
    private static final int PER_NAMESPACE_MAX = 32;

    /** All must fit into one request. */
    private static final int VOLUMES_MAX = 128;

    private final Path folders;
    private final Path socket;
    private final Function<String, Optional<PublishRights>> rights;

    /** By target. Changed only under the monitor. */
    private final Map<Path, PublishingVolume> volumes = new ConcurrentHashMap<>();

    /** Whether the daemon is known to have no socket open. Guarded by the monitor. */
    private boolean isIdle;

    /** @param rights those of a namespace; empty if it may not publish */
    PublishingVolumes(Path folders, Path socket, Function<String, Optional<PublishRights>> rights) {
        this.folders = folders;
        this.socket = socket;
        this.rights = rights;
    }

    /** Takes over the volumes of the driver's last run, and removes what it has left of others. */
    synchronized void load() throws IOException {
        for (Path folder : NamespaceLimits.entries(folders)) {
            Path record = folder.resolve(RECORD);
            PublishingVolume volume = Files.isRegularFile(record, LinkOption.NOFOLLOW_LINKS)
                    ? PublishingVolume.parseFrom(Files.readAllBytes(record))
                    : PublishingVolume.getDefaultInstance();
            Path target = Path.of(volume.getTarget());
            if (folder.equals(folder(target)) && isMounted(target)) {
                volumes.put(target, volume);
            } else {
                remove(folder);
            }
        }
    }

    /** Short, because the path of a socket is limited. */
    private Path folder(Path target) {
        return folders.resolve(Digest.of(target.toString().getBytes(StandardCharsets.UTF_8))
                .hex()
                .substring(0, 20));
    }

    private static boolean isMounted(Path target) throws IOException {
        String point = Mounter.point(target).toString();
        return MountInfo.read(MountInfo.OWN).stream()
                .anyMatch(mount -> mount.point().equals(point) && mount.source().equals(LABEL));
    }

    /** Returns when the daemon answers on the volume's socket. After a failure, nothing is mounted. */
    synchronized void mount(NodePublishVolumeRequest request, Path target) throws StatusException, IOException {
        if (volumes.containsKey(target) && isMounted(target)) {
            return;
        }
        unmount(target);
        Path folder = folder(target);
        PublishingVolume volume = PublishingVolume.newBuilder()
                .setFolder(folder.toString())
                .setNamespace(Volume.ofPod(request, "namespace"))
                .setPod(Volume.ofPod(request, "name"))
                .setTarget(target.toString())
                .build();
        check(volume.getNamespace());
        try {
            create(folder, volume);
            volumes.put(target, volume);
            String failure = send().getFailuresMap().get(volume.getFolder());
            if (failure != null) {
                throw new IOException("the daemon cannot open the socket for publishing: " + failure);
            }
            Files.createDirectories(target);
            try (Descriptor visible = Descriptor.openFolderItself(folder.resolve(VISIBLE));
                    Descriptor point = Descriptor.openFolderItself(target)) {
                Mounts.bindAsItIs(visible, point);
            }
            log.info("mounted a socket for the Pod {}/{} at {}", volume.getNamespace(), volume.getPod(), target);
        } catch (IOException e) {
            unmount(target);
            if (e instanceof CommandFailed || !Files.exists(socket)) {
                throw Status.UNAVAILABLE
                        .withDescription("the Ringpull daemon on this node does not answer")
                        .withCause(e)
                        .asException();
            }
            throw e;
        }
    }

    private void check(String namespace) throws StatusException {
        if (rights.apply(namespace).isEmpty()) {
            throw Status.PERMISSION_DENIED
                    .withDescription("Pods in the namespace " + namespace + " may not publish: an operator must add its"
                            + " names to csi.publish in Ringpull's Helm values")
                    .asException();
        }
        long own = volumes.values().stream()
                .filter(other -> other.getNamespace().equals(namespace))
                .count();
        if (own >= PER_NAMESPACE_MAX || volumes.size() >= VOLUMES_MAX) {
            throw Status.FAILED_PRECONDITION
                    .withDescription("too many Pods on this node can publish (at most " + PER_NAMESPACE_MAX
                            + " of each namespace, and " + VOLUMES_MAX
                            + " in all): this one starts when another has ended")
                    .asException();
        }
    }

    /** The file system becomes the daemon's only when it is complete, so that root follows no link of another user. */
    private void create(Path folder, PublishingVolume volume) throws IOException {
        Object daemonUser = Files.getAttribute(socket, "unix:uid", LinkOption.NOFOLLOW_LINKS);
        Files.createDirectories(folder);
        try (Descriptor point = Descriptor.openFolderItself(folder)) {
            Mounts.memory(LABEL, point, "size=16k,nr_inodes=16,mode=700");
        }
        Files.write(folder.resolve(RECORD), volume.toByteArray(), StandardOpenOption.CREATE_NEW);
        Path visible = Files.createDirectory(folder.resolve(VISIBLE));
        Files.setPosixFilePermissions(visible, PosixFilePermissions.fromString("rwxr-xr-x"));
        Files.setAttribute(visible, "unix:uid", daemonUser);
        Files.setAttribute(folder, "unix:uid", daemonUser);
    }

    /** Does nothing for another kind of volume, and needs no daemon. The next {@link #sync} closes the sockets. */
    void unmount(Path target) throws IOException {
        if (Files.exists(folder(target)) || isMounted(target)) {
            synchronized (this) {
                volumes.remove(target);
                if (isMounted(target)) {
                    Mounts.detach(target);
                }
                remove(folder(target));
            }
        }
    }

    private static void remove(Path folder) throws IOException {
        Mounts.detach(folder);
        Files.deleteIfExists(folder);
    }

    /** Tells the daemon which sockets to keep open, and with which rights. */
    synchronized void sync() {
        try {
            for (Path target : List.copyOf(volumes.keySet())) {
                if (Files.notExists(target)) { // the Pod has ended without a call
                    unmount(target);
                }
            }
            if (!isIdle) {
                send().getFailuresMap()
                        .forEach((folder, why) -> log.debug("the sockets in {} are closed: {}", folder, why));
            }
        } catch (IOException e) {
            log.debug("cannot tell the daemon which Pods publish: {}", e.getMessage());
        }
    }

    private PodSocketsReply send() throws CommandFailed {
        PodSocketsRequest.Builder request = PodSocketsRequest.newBuilder();
        for (PublishingVolume volume : volumes.values()) {
            request.addVolumes(volume.toBuilder().clearTarget());
            rights.apply(volume.getNamespace()).ifPresent(found -> request.putRights(volume.getNamespace(), found));
        }
        isIdle = false;
        try (ControlClient daemon = ControlClient.open(socket)) {
            PodSocketsReply reply = daemon.call(channel -> PodSocketsGrpc.newBlockingStub(channel)
                    .withDeadlineAfter(DAEMON_TIMEOUT)
                    .serve(request.build()));
            isIdle = volumes.isEmpty();
            return reply;
        }
    }
}
