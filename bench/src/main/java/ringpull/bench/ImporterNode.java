package ringpull.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import ringpull.core.blob.Digest;
import ringpull.demo.NodeConfig;

/** A node of {@link SquashfsBench} with the importer for pyxis, which runs as an ordinary user, and a neighbour that has the layers. */
final class ImporterNode {
    private static final String NOBODY = "65534";

    /** Installs the program as the package does, because the launcher of a clone may build. Arguments: the folder and Java. */
    private static final String INSTALL = """
        mkdir "$1" && cp -a ringpull daemon/target/{ringpull.jar,lib,native,cli-*.aot} "$1" && ln -s "$2" "$1/runtime" &&
          chmod -R a+rX "$1"
        """;

    private final Run run;
    private final Setup setup;

    private final Path root;
    private final BenchNode neighbour;
    private final BenchNode daemon;

    record Setup(Run run, BenchCertificates certificates, Nginx registry, List<StartImage> images) {}

    ImporterNode(Setup setup, Started started) throws IOException, InterruptedException {
        this.run = setup.run;
        this.setup = setup;

        String name = "i";
        root = Files.createDirectory(run.file(name));
        run.seconds("bash", "-c", INSTALL, "install", root + "/app", System.getProperty("java.home"));
        run.seconds("install", "-d", "-o", NOBODY, root + "/home");
        run.seconds("chmod", "a+x", run.directory().getParent().toString(), run.directory() + "", root + "");

        neighbour = started.add(BenchNode.start(run, config(name + "n"), List.of()));
        for (StartImage image : setup.images) {
            neighbour.command("pull", image.tagged(setup.registry));
        }
        NodeConfig config = config(name + "d").joining(neighbour.control());
        daemon = started.add(BenchNode.start(run, config, List.of()));
        daemon.awaitMembers(2);
        for (String blob : neighbour.storedBlobs()) {
            daemon.awaitHolders(blob, 1);
        }
        // The command exits with 3, because there is no plugstack.conf.
        run.start(
                        root + "/app/ringpull",
                        "setup",
                        "pyxis",
                        "--root=" + root,
                        "--program=" + root + "/app/ringpull",
                        "--socket=" + daemon.socket(),
                        "--config=" + config.directory().resolve("ringpull.toml"),
                        "--limit=100%",
                        "--user-limit=100%")
                .waitFor();
    }

    private NodeConfig config(String name) throws IOException {
        NodeConfig.Certificates own = setup.certificates.of(name);
        NodeConfig.Registry registry =
                NodeConfig.Registry.open(setup.registry.url(false).getAuthority(), setup.registry.url(false));
        return NodeConfig.first(run.file(name), name, List.of(registry))
                .quota(8 * (setup.images.stream().mapToLong(StartImage::bytes).sum() >> 20) + 64 + " MiB")
                .certificates(own.cert(), own.key(), own.ca())
                .more("[users]\ngroups = ['*']");
    }

    List<Long> pids() {
        return List.of(neighbour.pid(), daemon.pid());
    }

    /** Calls the importer as pyxis does, and returns its file. */
    Path get(StartImage image) throws IOException, InterruptedException {
        Path file = Path.of(run.measured(importer("get", image.enrootUri(setup.registry))));
        if (!file.endsWith("image.sqsh")) {
            throw new IOException("the importer fell back to enroot: " + Files.readString(run.log()));
        }
        return file;
    }

    void release() throws IOException, InterruptedException {
        run.seconds(importer("release").toArray(String[]::new));
    }

    private List<String> importer(String... arguments) {
        return asUser(root + "/usr/local/libexec/ringpull-importer", arguments);
    }

    private List<String> asUser(String program, String... arguments) {
        List<String> command = new ArrayList<>(List.of("setpriv", "--reuid=" + NOBODY, "--regid=" + NOBODY));
        command.addAll(List.of("--clear-groups", "env", "-i", "--chdir=/", "HOME=" + root + "/home"));
        command.addAll(List.of("PATH=/usr/bin:/bin", "SLURM_JOB_ID=1", "SLURM_STEP_ID=0", program));
        command.addAll(List.of(arguments));
        return command;
    }

    /** Removes the cached file, and the image from the daemon. */
    void reset(StartImage image) throws IOException, InterruptedException {
        run.seconds("find", root + "/var/cache", "-name", "*.sqsh", "-delete");
        daemon.remove(Digest.parse(image.name().reference()).hex());
        for (String blob : daemon.storedBlobs()) {
            daemon.remove(blob);
        }
    }
}
