package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import ringpull.MaySkip;
import ringpull.core.blob.Digest;
import ringpull.demo.Programs.Outcome;
import ringpull.demo.SampleImage;
import ringpull.origin.OriginContract;
import ringpull.origin.hub.ModelHub;

/**
 * {@code srun --container-image} with real pyxis and enroot. {@code RINGPULL_TEST_ENROOT} is the prefix under which both are
 * installed, with {@code bin/enroot} and {@code lib/slurm/spank_pyxis.so}. Ordinary users must be able to read it.
 */
@NeedsRoot
@NeedsPrograms({"slurmctld", "slurmd", "srun", "munged", "squashfuse", "busybox", "docker-registry", "ip"})
@EnabledIfEnvironmentVariable(named = "RINGPULL_TEST_ENROOT", matches = ".+")
@MaySkip("pyxis and enroot, which distributions do not package")
class PyxisTest extends SlurmFixture {
    private static final String PLUGSTACK = "/etc/slurm/plugstack.conf";
    private static final String MANIFEST = "application/vnd.oci.image.manifest.v1+json";

    /** Prints what the image's config sets, whether Ringpull has made the file, and the type of the root file system. */
    private static final String PROBE = " sh -c 'echo result: $GREETING $PWD $(cat /work/file)"
            + " ringpull=$(grep -c Ringpull /etc/rc) $(stat -f -c %t /)'";

    private static final String RESULT = "result: hello /work content ";

    /** The magic number of the file system that enroot puts over squashfuse. */
    private static final String OVERLAYFS = "794c7630";

    @Test
    void jobsRunFromAPrivateImageWithAndWithoutRingpull() throws IOException, InterruptedException {
        long layerBytes = pushImage();
        installPyxis();
        for (String node : NODES) {
            slurm.asRoot(node, "ringpull setup pyxis");
        }
        slurm.start();
        login("alice", "127.0.0.1");
        String srun = "srun --container-image=" + cluster.registry().name() + "#team/app:v1 ";

        List<String> unpacked = results(slurm.as("alice", srun + "-N2" + PROBE));
        assertThat(unpacked).hasSize(2).allMatch(line -> line.startsWith(RESULT + "ringpull=1"));
        assertThat(cluster.blobBytesRead()).isBetween(layerBytes, 2 * layerBytes - 1);
        String cached = cachedFiles();
        assertThat(cached).as("one file, which pyxis has released").matches("\\d+ 1");

        slurm.asRoot("n1", "sed -i 's/$/ use_squashfuse=1/' " + PLUGSTACK);
        srun += "-w n1 ";
        assertThat(results(slurm.as("alice", srun + PROBE))).containsExactly(RESULT + "ringpull=1 " + OVERLAYFS);
        assertThat(cachedFiles()).isEqualTo(cached);

        Outcome refused = slurm.tryAs("bob", srun + PROBE);
        assertThat(refused.exit()).isNotZero();
        assertThat(refused.output()).contains("using enroot import", "401").doesNotContain(RESULT);

        byte[] weights = OriginContract.random(Cluster.MIB);
        hub.with("model.safetensors", weights);
        assertThat(slurm.as("alice", """
            sbatch -w n1 --comment=hf://%s -o model --wrap='
              %s --container-mounts=/run/models/$SLURM_JOB_ID:/model:ro sha256sum /model/model.safetensors; touch done'
            until test -e done; do sleep 0.1; done; cat model
            """.formatted(ModelHub.MODEL, srun)))
                .contains(Digest.of(weights).hex());
        slurm.awaitIdle();

        daemons.getFirst().stop();
        assertThat(results(slurm.as("alice", srun + PROBE))).containsExactly(RESULT + "ringpull=0 " + OVERLAYFS);
        slurm.asRoot("n1", "ringpull setup pyxis --when-down refuse");
        Outcome down = slurm.tryAs("alice", srun + PROBE);
        assertThat(down.exit()).isNotZero();
        assertThat(down.output()).contains("ringpull-importer: refusing");

        slurm.asRoot("n1", "ringpull setup pyxis --undo");
        assertThat(slurm.asRoot("n1", "cat " + PLUGSTACK)).doesNotContain("importer");
        assertThat(results(slurm.as("alice", srun + PROBE)))
                .singleElement()
                .asString()
                .startsWith(RESULT + "ringpull=0");
        assertThat(slurm.asRoot("n1", "find /var/cache -name '*.sqsh'")).isEmpty();
    }

    private static List<String> results(String output) {
        return output.lines().filter(line -> line.startsWith("result: ")).toList();
    }

    /** Returns the inode and the number of links of each. */
    private String cachedFiles() throws IOException, InterruptedException {
        slurm.awaitIdle();
        return slurm.asRoot("n1", "stat -c '%i %h' /var/cache/ringpull/pyxis-shared/*");
    }

    /** pyxis does not take enroot's paths from a job, so a wrapper sets them. Another lets curl reach the token server, which has no TLS. */
    private void installPyxis() throws IOException, InterruptedException {
        String prefix = Objects.requireNonNull(System.getenv("RINGPULL_TEST_ENROOT"));
        slurm.forward(cluster.registry().url().getPort());
        slurm.forward(tokens.url().getPort());
        slurm.asRoot("n1", """
            echo 'required %1$s/lib/slurm/spank_pyxis.so' > %2$s
            install -m 644 %3$s /etc/registry.pem
            touch -a /etc/hostname /etc/resolv.conf
            install /dev/stdin /usr/local/bin/curl <<'END'
            #!/bin/bash
            exec /usr/bin/curl "${@/#=https/=http,https}"
            END
            install /dev/stdin /usr/local/bin/enroot <<'END'
            #!/bin/sh
            own=/var/lib/enroot/$(id -u)
            export ENROOT_RUNTIME_PATH=$own/run ENROOT_CACHE_PATH=$own/cache ENROOT_DATA_PATH=$own/data ENROOT_TEMP_PATH=$own
            export PATH=%1$s/bin:$PATH CURL_CA_BUNDLE=/etc/registry.pem
            exec %1$s/bin/enroot "$@"
            END
            """.formatted(prefix, PLUGSTACK, cluster.registry().ca()));
        for (String node : NODES) {
            slurm.asRoot(node, "install -d -m 1777 /var/lib/enroot");
        }
    }

    /** Pushes an image with busybox, and returns the size of its layer. */
    private long pushImage() throws IOException, InterruptedException {
        slurm.asRoot("n1", """
            cd %s && mkdir -p image/{bin,etc,work} && cd image
            cp "$(type -P busybox)" bin
            for name in sh cat grep stat mkdir sha256sum; do ln -s busybox bin/$name; done
            echo root:x:0:0::/root:/bin/sh > etc/passwd
            echo root:x:0: > etc/group
            echo content > work/file
            tar -cf ../layer.tar * && gzip -k ../layer.tar
            """.formatted(temp));
        String config =
                """
                {"architecture": "%s", "os": "linux", "config": {"Env": ["PATH=/bin", "GREETING=hello"], "WorkingDir": "/work"},
                 "rootfs": {"type": "layers", "diff_ids": ["%s"]}}
                """.formatted(SampleImage.hostArchitecture(), Digest.of(Files.readAllBytes(temp.resolve("layer.tar"))));
        Path layer = temp.resolve("layer.tar.gz");
        String manifest = "{\"schemaVersion\": 2, \"mediaType\": \"%s\", \"config\": %s, \"layers\": [%s]}"
                .formatted(
                        MANIFEST,
                        push("config.v1+json", Files.writeString(temp.resolve("config"), config)),
                        push("layer.v1.tar+gzip", layer));
        cluster.registry().pushManifest("team/app", "v1", MANIFEST, manifest.getBytes(StandardCharsets.UTF_8));
        return Files.size(layer);
    }

    /** Returns the blob's descriptor. */
    private String push(String type, Path blob) throws IOException {
        return "{\"mediaType\": \"application/vnd.oci.image.%s\", \"digest\": \"%s\", \"size\": %d}"
                .formatted(type, cluster.registry().push("team/app", blob), Files.size(blob));
    }
}
