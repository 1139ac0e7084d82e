package ringpull;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestPlan;
import ringpull.cli.demo.NodeProcess;

/**
 * In CI, where tests start well over a hundred daemons, has them start in half the time: from an AOT cache, as installed ones
 * do. It is recorded beside the first tests, whose daemons do without. Needs the jar that the build names.
 */
public final class DaemonCache implements TestExecutionListener {
    private volatile @Nullable Process recording;

    @Override
    public void testPlanExecutionStarted(TestPlan plan) {
        @Nullable String jar = System.getProperty("ringpull.daemon.jar");
        if (jar != null && "true".equals(System.getenv("CI"))) {
            Thread.ofPlatform().daemon().name("daemon-cache").start(() -> {
                try {
                    System.setProperty(
                            "ringpull.daemon.cache", cache(Path.of(jar)).toString());
                } catch (IOException | UncheckedIOException e) {
                    System.err.println("daemons start without an AOT cache: " + e);
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                }
            });
        }
    }

    private Path cache(Path jar) throws IOException, InterruptedException {
        Path cache = jar.resolveSibling("tests.aot");
        if (!Files.exists(cache) || Files.getLastModifiedTime(cache).compareTo(newest(jar)) < 0) {
            Path fresh = Files.createTempDirectory("ringpull-cache").resolve("fresh.aot");
            Process demo = new ProcessBuilder(
                            NodeProcess.command(List.of("demo", "--size", "16", "--record", fresh.toString())))
                    .redirectErrorStream(true)
                    .redirectOutput(ProcessBuilder.Redirect.DISCARD)
                    .start();
            recording = demo;
            demo.waitFor();
            recording = null;
            Files.move(fresh, cache, StandardCopyOption.REPLACE_EXISTING);
            Files.delete(fresh.getParent());
        }
        return cache;
    }

    /** The JVM does not notice that a jar has changed since. */
    private static FileTime newest(Path jar) throws IOException {
        FileTime newest = Files.getLastModifiedTime(jar);
        try (Stream<Path> libraries = Files.list(jar.resolveSibling("lib"))) {
            for (Path library : libraries.toList()) {
                FileTime time = Files.getLastModifiedTime(library);
                newest = time.compareTo(newest) > 0 ? time : newest;
            }
        }
        return newest;
    }

    @Override
    public void testPlanExecutionFinished(TestPlan plan) {
        Process demo = recording;
        if (demo != null) {
            demo.destroy();
        }
    }
}
