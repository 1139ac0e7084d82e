package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import ringpull.BesideOthers;
import ringpull.LongRun;
import ringpull.core.pki.RingSecret;
import ringpull.demo.NodeProcess;
import ringpull.demo.Programs;
import ringpull.origin.OriginContract;

/** {@code ringpull pull} from a real S3 server, with credentials from the environment. */
@NeedsPrograms({"docker-registry", "rclone"})
@BesideOthers
class S3Test extends ClusterFixture {
    private final byte[] data = OriginContract.random(20 * Cluster.MIB + 3);
    private List<NodeProcess> nodes = List.of();

    private void ring(int size, String host) throws IOException, InterruptedException {
        Path secret =
                Files.writeString(temp.resolve("secret"), RingSecret.create().text());
        Files.setPosixFilePermissions(secret, PosixFilePermissions.fromString("rw-------"));
        nodes = cluster.ring(
                size,
                name -> cluster.config(name)
                        .peer("secret_file = \"" + secret + "\"")
                        .more("[[registry]]\nname = \"" + host + "\"\n"));
    }

    private Programs.Outcome run(NodeProcess node, List<String> environment, String... arguments)
            throws IOException, InterruptedException {
        List<String> command = new ArrayList<>(List.of(
                "env",
                "-i",
                "LANG=C.UTF-8",
                "HOME=" + temp,
                "AWS_EC2_METADATA_DISABLED=true",
                "RINGPULL_SOCKET=" + node.socket()));
        command.addAll(environment);
        command.addAll(NodeProcess.command(List.of(arguments)));
        return Programs.run(Files.createTempFile(temp, "ringpull", ".out"), Cluster.CEILING, command);
    }

    private static void assertEnds(Programs.Outcome outcome, int exit, String message) {
        assertThat(outcome.exit()).as(outcome.output()).isEqualTo(exit);
        assertThat(outcome.output()).contains(message);
    }

    /** A real S3 server for the folder's folders; returns its host and port. */
    private String s3(Path folder, String... options) throws IOException, InterruptedException {
        Path log = temp.resolve("s3.log");
        List<String> command =
                new ArrayList<>(List.of("rclone", "serve", "s3", folder.toString(), "--addr", "127.0.0.1:0"));
        command.addAll(List.of(options));
        Process process = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(log.toFile())
                .start();
        cluster.atEnd(process::destroyForcibly);
        Pattern address = Pattern.compile("http://127.0.0.1:(\\d+)/");
        Cluster.await(
                "the S3 server", () -> address.matcher(Files.readString(log)).find());
        return "localhost:"
                + address.matcher(Files.readString(log))
                        .results()
                        .findFirst()
                        .orElseThrow()
                        .group(1);
    }

    @Test
    void aFolderComesFromS3OnceForThoseWhoHaveTheKey() throws Exception {
        Path bucket = Files.createDirectories(temp.resolve("s3/models/llama/shards"));
        Files.write(bucket.resolve("a b+c.bin"), data);
        Files.write(bucket.resolveSibling("empty"), new byte[0]);
        String host = s3(temp.resolve("s3"), "--auth-key", "reader,right");
        ring(2, host);
        Files.writeString(Files.createDirectory(temp.resolve(".aws")).resolve("config"), """
            [profile team]
            endpoint_url = http://%s
            aws_access_key_id = reader
            aws_secret_access_key = right
            """.formatted(host));
        String endpoint = "AWS_ENDPOINT_URL=http://" + host;
        List<String> keys = List.of(endpoint, "AWS_ACCESS_KEY_ID=reader", "AWS_SECRET_ACCESS_KEY=right");
        String object = "s3://models/llama/shards/a b+c.bin";
        NodeProcess second = nodes.getLast();

        assertEnds(run(nodes.getFirst(), keys, "pull", "s3://models/llama/", "--to", temp + "/all"), 0, "done");
        assertEnds(run(second, List.of("AWS_PROFILE=team"), "pull", object, "--to", temp + "/one"), 0, "from n1");

        assertThat(temp.resolve("all/shards/a b+c.bin")).hasSameBinaryContentAs(bucket.resolve("a b+c.bin"));
        assertThat(temp.resolve("all/empty")).isEmptyFile();
        assertThat(temp.resolve("one/a b+c.bin")).hasSameBinaryContentAs(bucket.resolve("a b+c.bin"));
        assertThat(Cluster.fromOrigin(second)).isZero();
        Programs.Outcome holders = run(second, keys, "holders", object);
        assertEnds(holders, 0, "n1");
        assertThat(holders.output()).contains("n2");
        assertEnds(
                run(second, List.of(endpoint, keys.get(1), "AWS_SECRET_ACCESS_KEY=wrong"), "pull", object),
                1,
                "check the credentials");
        assertEnds(run(second, List.of(endpoint), "pull", object), 1, "no credentials");
        assertEnds(run(second, keys, "pull", "s3://models/llama"), 0, "shards/a b+c.bin");
        assertEnds(run(second, keys, "pull", "s3://models/lla"), 5, "there is no s3://models/lla");
    }

    @Test
    @LongRun
    void aPublicBucketNeedsNoCredentials() throws Exception {
        Files.writeString(Files.createDirectories(temp.resolve("s3/open")).resolve("a b"), "text");
        String host = s3(temp.resolve("s3"));
        ring(1, host);

        assertEnds(
                run(
                        nodes.getFirst(),
                        List.of("AWS_ENDPOINT_URL_S3=http://" + host),
                        "pull",
                        "s3://open",
                        "--to",
                        temp + "/to"),
                0,
                "done");

        assertThat(temp.resolve("to/a b")).hasContent("text");
    }
}
