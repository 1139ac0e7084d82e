package ringpull.bench;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;

/** Runs {@code bench/share/server.c}, which shows a folder at a mount point, with a limited rate. */
final class FileServer {
    private FileServer() {}

    /**
     * Creates both folders. The server goes into the background when it has mounted, and ends with the benchmark's namespaces.
     *
     * @param mode {@code ro} or {@code rw}
     */
    static void start(Run run, Path folder, Path point, long mbitPerSecond, String mode)
            throws IOException, InterruptedException {
        String program = run.file("server").toString();
        run.seconds(
                "sh", "-c", "exec ${CC:-cc} -O2 -I/usr/include/fuse3 -o \"$0\" bench/share/server.c -lfuse3", program);
        run.seconds(
                program,
                Files.createDirectory(folder).toString(),
                Files.createDirectory(point).toString(),
                Long.toString(mbitPerSecond),
                Files.write(run.file("counter"), new byte[Long.BYTES]).toString(),
                mode);
    }

    /** Returns the bytes that the run's server has transferred so far. */
    static long bytes(Run run) throws IOException {
        return ByteBuffer.wrap(Files.readAllBytes(run.file("counter")))
                .order(ByteOrder.nativeOrder())
                .getLong();
    }
}
