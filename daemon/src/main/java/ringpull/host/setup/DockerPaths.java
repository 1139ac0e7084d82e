package ringpull.host.setup;

import java.nio.file.Path;

/**
 * The locations of Docker Engine's files.
 *
 * @param directory contains {@code daemon.json} and {@code certs.d}
 * @param run contains {@code docker.pid} and {@code docker.sock}
 */
public record DockerPaths(Path directory, Path run) {
    public static final DockerPaths STANDARD = new DockerPaths(Path.of("/etc/docker"), Path.of("/run"));

    Path config() {
        return directory.resolve("daemon.json");
    }

    Path pid() {
        return run.resolve("docker.pid");
    }

    Path certs() {
        return directory.resolve("certs.d");
    }

    /** Records what the setup added to {@code daemon.json}, because JSON has no comments. */
    Path record() {
        return directory.resolve("daemon.json.ringpull");
    }

    /** Whether dockerd is running. Needs no root, and does not start a socket-activated dockerd. */
    public boolean isRunning() {
        return DockerEngine.find(this).isPresent();
    }
}
