package ringpull.host.containerd;

import containerd.runtime.v1.ImageServiceGrpc;
import containerd.runtime.v1.ImageSpec;
import containerd.runtime.v1.PullImageRequest;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/** Makes containerd pull an image through CRI, as kubelet does, to test whether it contacts the mirror. */
public final class TrialPull {
    private static final long SECONDS_MAX = 60;

    /**
     * Stands for all registries. containerd turns to it when the mirror has failed, and uses no proxy for a loopback address. Nothing
     * can listen on port 0. The daemon refuses a port with six digits as malformed, so it asks neither its own proxy nor another node.
     */
    private static final String NOWHERE = "127.0.0.1:000000";

    private static final String IMAGE = "/ringpull-setup/no-such-image:trial";

    private TrialPull() {}

    /**
     * Starts the pull, and returns when it has failed.
     *
     * @param socket containerd's socket
     * @param registry empty to test a registry that has no subdirectory in the hosts directory
     * @throws IOException if containerd has no CRI, or is unreachable
     */
    public static void run(Path socket, Optional<String> registry) throws IOException {
        String image = registry.orElse(NOWHERE) + IMAGE;
        try (ContainerdChannel containerd = new ContainerdChannel(socket)) {
            var _ = ImageServiceGrpc.newBlockingStub(containerd.channel())
                    .withDeadlineAfter(SECONDS_MAX, TimeUnit.SECONDS)
                    .pullImage(PullImageRequest.newBuilder()
                            .setImage(ImageSpec.newBuilder().setImage(image))
                            .build());
        } catch (StatusRuntimeException e) {
            Status.Code code = e.getStatus().getCode();
            if (code == Status.Code.UNIMPLEMENTED || code == Status.Code.UNAVAILABLE) {
                throw new IOException(
                        "containerd at " + socket + " does not accept pulls through CRI: "
                                + e.getStatus().getDescription(),
                        e);
            }
            // Expected: the image does not exist.
        }
    }
}
