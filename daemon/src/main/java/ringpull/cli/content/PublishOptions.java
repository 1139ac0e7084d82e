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

    /** Small files are added without asking the daemon for each, up to this many bytes together. */
    private static final long UNASKED_BYTES_MAX = 4 << 20;

    private static final int UNASKED_FILES_MAX = 32;

    private long unaskedBytes;

    @Option(
            names = "--name",
            paramLabel = "NAME",
            description = "Publish the files as the newest version of ring://NAME.")
    private Optional<String> name = Optional.empty();

    @Mixin
    private VersionOptions version = new VersionOptions();

    /** With {@code ring://}; empty if the files get no name. */
    Optional<String> name() {
        return name.map(typed -> Reference.Published.of(typed).text());
    }

    Optional<Integer> keep() {
        return version.keep();
    }

    /** Fails before any file is read, if the name or the base is invalid, or the files cannot fit. */
    void prepare(ControlClient daemon, FolderFiles found) throws IOException {
        if (name.isEmpty() && version.isGiven()) {
            throw new CommandFailed(ExitCode.WRONG_USAGE, "--base and --keep need --name");
        }
        version.prepare(daemon);
        if (name.isPresent()) {
            PublishRequest.Builder request = request().setSizeBytes(found.storeBytes());
            for (FolderFiles.File file : found.files()) {
                if (file.sizeBytes() >= SAMPLED_FILE_BYTES_MIN && request.getSamplesCount() < SAMPLES_MAX) {
                    request.addSamples(sample(file));
                }
            }
            daemon.prepare(request.build());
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

    /** Called before each file, because unchanged files need no more space than they have. */
    void makeRoom(ControlClient daemon, long sizeBytes) throws CommandFailed {
        unaskedBytes -= Math.max(sizeBytes, UNASKED_BYTES_MAX / (UNASKED_FILES_MAX - 1));
        if (name.isPresent() && unaskedBytes < 0) {
            daemon.makeRoom(request().setSizeBytes(sizeBytes).build());
            unaskedBytes = Math.min(UNASKED_BYTES_MAX, daemon.availableBytes(0) - sizeBytes);
        }
    }

    PublishReply publish(ControlClient daemon, Digest root) throws CommandFailed {
        return daemon.publish(request().setRoot(root.toString()).build());
    }

    private PublishRequest.Builder request() {
        return version.request(name().orElseThrow());
    }
}
