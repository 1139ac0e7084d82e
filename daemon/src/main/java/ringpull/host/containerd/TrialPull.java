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

/** Has containerd ask for an image as kubelet does, to see where it turns to. */
public final class TrialPull {
    private static final long SECONDS_MAX = 60;

    /** Nobody has it; for all registries the name is one that nobody can have. */
    private static final String IMAGE = "/ringpull-setup/no-such-image:trial";

    private TrialPull() {}

    /**
     * Asks; returns when containerd has given up.
     *
     * @param socket containerd's
     * @param registry empty: one that has no directory of its own
     * @throws IOException if containerd has no CRI, or does not answer
     */
    public static void run(Path socket, Optional<String> registry) throws IOException {
        String image = registry.orElse("ringpull-setup.invalid") + IMAGE;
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
            // It asked, and nobody had the image.
        }
    }
}
