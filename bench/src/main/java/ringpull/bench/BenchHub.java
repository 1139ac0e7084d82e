package ringpull.bench;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.common.collect.ArrayListMultimap;
import com.google.common.collect.ListMultimap;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import ringpull.demo.NodeConfig;

/**
 * nginx as a model hub. As on huggingface.co, a large file is a redirect to a storage with a signed URL. This hub does not offer Xet.
 */
final class BenchHub implements AutoCloseable {
    private static final String COMMIT = "0123456789abcdef0123456789abcdef01234567";
    private static final int SHARDS = 4;
    private static final String CONFIG = "{}";

    /** The git object ID of {@link #CONFIG}. */
    private static final String CONFIG_OID = "9e26dfeeb6e641a33dae4961196235bdb965b21b";

    private static final int PORT = 5001;
    private static final int STORAGE_PORT = 5002;
    private static final ObjectMapper JSON = new ObjectMapper();

    private static final String NGINX = """
        user root; daemon off; master_process off; pid {dir}/nginx.pid; error_log {dir}/error.log;
        events {}
        http {
          log_format counted '$server_port $body_bytes_sent';
          access_log {dir}/access.log counted; sendfile on; default_type application/json; keepalive_requests 100000;
          client_body_temp_path {dir}/t1; proxy_temp_path {dir}/t2; fastcgi_temp_path {dir}/t3;
          uwsgi_temp_path {dir}/t4; scgi_temp_path {dir}/t5;
          root {www}; {certificate}
          server { listen {storagePort} {ssl}; default_type application/octet-stream; }
          server {
            listen {port} {ssl};
            location ~ ^/api/models/bench/([^/]+)/tree/ { try_files /$1.tree =404; }
            location ~ ^/api/models/bench/([^/]+) { try_files /$1.info =404; }
            location ~ /resolve/[^/]+/config.json$ {
              add_header X-Repo-Commit {commit}; add_header ETag '"{configOid}"';
              return 200 '{config}';
            }
            include {www}/*.conf;
          }
        }
        """;

    /** The shards are numbered like those of real models. Their names begin with their size, which the loader checks. */
    private static final String SHARD = """
        location ~ ^/bench/%s/resolve/[^/]+/%s$ {
          add_header X-Repo-Commit %s; add_header X-Linked-Size %s; add_header X-Linked-Etag '"%s"';
          return 302 $scheme://$server_addr:%s/%s%5$s?Expires=4000000000&Signature=bench;
        }
        """;

    private final Run run;
    private final Lab.Host host;
    private final Path directory;
    private final Path www;
    private final Path log;
    private final String url;
    private final ListMultimap<String, String> shards = ArrayListMultimap.create();
    private Process process;

    /** @param requests the requests to the hub itself, which the real hub rate-limits. Requests to its storage do not count */
    record Traffic(long requests, long storageBytes) {}

    /** All hubs of a run serve the same models. A hub without a certificate is reached on its host's loopback address. */
    BenchHub(Run run, Lab.Host host, Optional<NodeConfig.Certificates> tls) throws IOException, InterruptedException {
        this.run = run;
        this.host = host;
        directory = Files.createDirectories(run.file("hub-" + host.name()));
        www = Files.createDirectories(run.file("models"));
        log = directory.resolve("access.log");
        url = (tls.isPresent() ? "https://" + host.address() : "http://127.0.0.1") + ":" + PORT;
        String config = NGINX.replace("{dir}", directory.toString())
                .replace("{www}", www.toString())
                .replace(
                        "{certificate}",
                        tls.map(own -> "ssl_certificate " + own.cert() + "; ssl_certificate_key " + own.key() + ";")
                                .orElse(""))
                .replace("{ssl}", tls.isPresent() ? "ssl" : "")
                .replace("{port}", Integer.toString(PORT))
                .replace("{storagePort}", Integer.toString(STORAGE_PORT))
                .replace("{commit}", COMMIT)
                .replace("{configOid}", CONFIG_OID)
                .replace("{config}", CONFIG);
        Files.writeString(directory.resolve("nginx.conf"), config);
        process = start();
    }

    private Process start() throws IOException, InterruptedException {
        Process nginx =
                run.start(host.command("nginx", "-c", directory + "/nginx.conf", "-e", directory + "/error.log"));
        run.seconds(host.command("curl", "-sSk", "--retry", "5", "--retry-connrefused", "-o", "/dev/null", url));
        return nginx;
    }

    String url() {
        return url;
    }

    /** Starts a member that has a certificate, as in a ring with a secret, and trusts this hub's CA. */
    BenchNode startNode(Lab.Host nodeHost, BenchCertificates certificates, long quotaBytes, Optional<BenchNode> seed)
            throws IOException, InterruptedException {
        NodeConfig.Certificates own = certificates.of(nodeHost.name(), nodeHost.address());
        NodeConfig config = NodeConfig.first(run.file(nodeHost.name()), nodeHost.name(), List.of())
                .peer("address = \"" + nodeHost.address() + "\"")
                .certificates(own.cert(), own.key(), own.ca())
                .quota((quotaBytes >> 20) + " MiB")
                .more("[hub]\nendpoints = [\"" + url + "\"]\n");
        List<String> enter = new ArrayList<>(List.of("env", "SSL_CERT_FILE=" + own.ca()));
        enter.addAll(nodeHost.enter());
        return BenchNode.start(
                run, seed.isEmpty() ? config : config.joining(seed.get().control()), enter);
    }

    /** Returns the hex digests of a model's shards, in the order of their names. */
    List<String> shards(String model) {
        return shards.get(model);
    }

    /** Writes a new model of four shards and a configuration, restarts nginx, and returns the name. */
    String publish(int number, long bytes) throws IOException, InterruptedException {
        String name = "model-" + number;
        List<Map<String, Object>> tree = new ArrayList<>();
        tree.add(Map.of(
                "type",
                "file",
                "oid",
                CONFIG_OID,
                "size",
                CONFIG.getBytes(StandardCharsets.UTF_8).length,
                "path",
                "config.json"));
        long shardBytes = bytes / SHARDS;
        for (int i = 0; i < SHARDS; i++) {
            String hex = RandomBlob.write(www, (long) number * SHARDS + i, shardBytes);
            shards.put("bench/" + name, hex);
            String file = Bench.format("%d-model-%05d-of-%05d.safetensors", shardBytes, i + 1, SHARDS);
            Files.writeString(
                    www.resolve(hex + ".conf"),
                    SHARD.formatted(name, file, COMMIT, shardBytes, hex, STORAGE_PORT, RandomBlob.PATH));
            tree.add(Map.of(
                    "type",
                    "file",
                    "oid",
                    hex.substring(0, COMMIT.length()),
                    "size",
                    shardBytes,
                    "path",
                    file,
                    "lfs",
                    Map.of("oid", hex, "size", shardBytes, "pointerSize", 134)));
        }
        List<?> siblings = tree.stream()
                .map(entry -> Map.of("rfilename", Objects.requireNonNull(entry.get("path"))))
                .toList();
        JSON.writeValue(www.resolve(name + ".tree").toFile(), tree);
        JSON.writeValue(
                www.resolve(name + ".info").toFile(),
                Map.of("id", "bench/" + name, "sha", COMMIT, "private", false, "gated", false, "siblings", siblings));
        close();
        process = start();
        return "bench/" + name;
    }

    /** Returns the traffic of the responses that have completed since the last call. */
    Traffic takeTraffic() throws IOException {
        long requests = 0;
        long storageBytes = 0;
        for (String line : Files.readAllLines(log)) {
            if (line.startsWith(STORAGE_PORT + " ")) {
                storageBytes += Long.parseLong(line.substring(line.indexOf(' ') + 1));
            } else {
                requests++;
            }
        }
        Files.write(log, new byte[0]);
        return new Traffic(requests, storageBytes);
    }

    @Override
    public void close() {
        process.destroy();
        process.onExit().join();
    }
}
