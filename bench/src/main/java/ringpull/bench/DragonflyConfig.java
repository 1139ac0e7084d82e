package ringpull.bench;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;

/** Writes {@code config.yaml} and {@code dynconfig.yaml} for Dragonfly's programs. bench/methods.md compares them with its Helm chart. */
final class DragonflyConfig {
    /** The defaults of the programs. */
    static final int SCHEDULER_PORT = 8002;

    static final int PROXY_PORT = 4001;

    private DragonflyConfig() {}

    /** The scheduler writes its own {@code dynconfig.yaml}, with the defaults. */
    static void writeScheduler(Path home, Lab.Host host) throws IOException {
        Files.writeString(home.resolve("config.yaml"), """
            server:
              advertiseIP: %2$s
              logDir: %1$s
              pluginDir: %1$s/plugins
            scheduler:
              retryBackToSourceLimit: 3
              retryInterval: 2s
            """.formatted(home, host.address()));
    }

    static void writeDaemon(Path home, Lab.Host host, boolean isSeed, Lab.Host scheduler, URI registry)
            throws IOException {
        String common = """
            host:
              hostname: %2$s
              ip: %3$s
              schedulerClusterID: 1
            server:
              pluginDir: %1$s/plugins
              cacheDir: %1$s/cache
              adaptiveRateLimit: null
            storage:
              dir: %1$s/storage
            gc:
              policy:
                diskHighThresholdPercent: 90
                diskLowThresholdPercent: 70
            proxy:
              prefetch: true
              rules:
                - regex: blobs/sha256.*
              registryMirror:
                addr: %4$s
                enableTaskIDBasedBlobDigest: true
            backend:
              enableHickoryDNS: false
            upload:
              server:
                requestRateLimit: 4000
            download:
              server:
                socketPath: %1$s/d.sock
                requestRateLimit: 4000
            """.formatted(home, host.name(), host.address(), registry);
        // The first lines continue the table "download".
        String ofSeed = """
              pieceTimeout: 40s
              collectedPieceTimeout: 5s
            seedPeer:
              enable: true
              type: super
            scheduler:
              announceInterval: 1m
            """;
        String ofNode = """
            dynconfig:
              refreshInterval: 5m
            """;
        Files.writeString(home.resolve("config.yaml"), common + (isSeed ? ofSeed : ofNode));
        Files.writeString(
                home.resolve("dynconfig.yaml"),
                "scheduler:\n  addr: " + scheduler.address() + ":" + SCHEDULER_PORT + "\n");
    }
}
