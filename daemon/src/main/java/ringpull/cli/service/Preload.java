package ringpull.cli.service;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.netty.buffer.ByteBufAllocator;
import java.nio.ByteBuffer;
import ringpull.core.blob.Digest;
import ringpull.core.manifest.MalformedManifest;
import ringpull.core.manifest.ManifestJson;

/**
 * Initializes a library on another core, because a short command, such as a Slurm step that reuses its file, spends
 * most of its time on that. Two threads that enter a library's static initializers at different classes can deadlock.
 */
public final class Preload {
    private Preload() {}

    /** Join the thread before any other use of Netty. */
    public static Thread netty() {
        return start(() -> ByteBufAllocator.DEFAULT.directBuffer(1).release());
    }

    /** Until the first manifest is parsed, the caller may use Jackson only through {@link ManifestJson}. */
    static void manifestParser() {
        var _ = start(() -> {
            byte[] json = "{}".getBytes(UTF_8);
            try {
                var _ = ManifestJson.parse(Digest.of(json), ByteBuffer.wrap(json), "");
            } catch (MalformedManifest e) {
                // The parser is ready by then.
            }
        });
    }

    private static Thread start(Runnable load) {
        return Thread.ofPlatform().daemon().name("preload").start(load);
    }
}
