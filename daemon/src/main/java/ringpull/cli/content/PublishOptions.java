package ringpull.cli.content;

import com.google.protobuf.ByteString;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.util.Optional;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.ExitCode;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reference;
import ringpull.v1.PublishReply;
import ringpull.v1.PublishRequest;
import ringpull.volume.list.FolderFiles;

/** The options of {@code ringpull add} that publish the files under a name. */
final class PublishOptions {
    private static final int SAMPLE_BYTES = 64;
    private static final long SAMPLED_FILE_BYTES_MIN = 1 << 20;

    /** More would not fit into a request. */
    private static final int SAMPLES_MAX = 512;

    @Option(
            names = "--name",
            paramLabel = "NAME",
            description = "Publish the files as the newest version of ring://NAME.")
    private Optional<String> name = Optional.empty();

    @Mixin
    private VersionOptions version = new VersionOptions();

    private PublishRequest request = PublishRequest.getDefaultInstance();

    /** With {@code ring://}; empty if the files get no name. */
    Optional<String> name() {
        return name.map(typed -> Reference.Published.of(typed).text());
    }

    /** Fails before any file is read, if the name or the base is invalid, the files cannot fit, or the ring has too few nodes. */
    void prepare(ControlClient daemon, FolderFiles found, CopiesOption copies, boolean pin) throws IOException {
        if (name.isEmpty() && version.isGiven()) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "--base and --keep need --name");
        }
        version.prepare(daemon);
        if (name.isPresent()) {
            request = copies.addTo(version.request(name().orElseThrow()), pin).build();
            PublishRequest.Builder check = request.toBuilder().setSizeBytes(found.storeBytes());
            for (FolderFiles.File file : found.files()) {
                if (file.sizeBytes() >= SAMPLED_FILE_BYTES_MIN && check.getSamplesCount() < SAMPLES_MAX) {
                    check.addSamples(sample(file));
                }
            }
            daemon.prepare(check.build());
        }
    }

    private static PublishRequest.Sample sample(FolderFiles.File file) throws IOException {
        ByteBuffer middle = ByteBuffer.allocate(SAMPLE_BYTES);
        try (FileChannel channel = FileChannel.open(file.path())) {
            channel.read(middle, file.sizeBytes() / 2);
        }
        return PublishRequest.Sample.newBuilder()
                .setSizeBytes(file.sizeBytes())
                .setMiddle(ByteString.copyFrom(middle.flip()))
                .build();
    }

    PublishReply publish(ControlClient daemon, Digest root) throws CommandFailed {
        return daemon.publish(request.toBuilder().setRoot(root.toString()).build());
    }
}
