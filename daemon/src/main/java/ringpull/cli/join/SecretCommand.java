package ringpull.cli.join;

import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;
import ringpull.api.client.ExitCode;
import ringpull.cli.common.MirrorOption;
import ringpull.core.config.Config;
import ringpull.core.pki.PemFiles;
import ringpull.core.pki.RingSecret;

/** {@code ringpull secret}. */
@Command(
        name = "secret",
        header = "Create a secret for a ring.",
        description = {
            "Prints a new secret: 64 random hex digits. All nodes of a ring share one secret, in the file that"
                    + " [peer] secret_file names. Each node derives its certificate from it. Anyone with the secret"
                    + " can join the ring.",
            "",
            "With --ca, prints the CA certificate that is derived from the ring's secret. To make nodes with their"
                    + " own PEM certificates accept nodes that use the secret, add it to the file that [peer] ca names."
        },
        footer = {"  ringpull secret --file /etc/ringpull/secret", "  ringpull secret --ca >> /etc/ringpull/ca.pem"})
public final class SecretCommand implements Callable<Integer> {
    private static final Path STANDARD = Path.of("/etc/ringpull/secret");

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Option(
            names = "--file",
            paramLabel = "FILE",
            description =
                    "Write the secret to this file, which must not exist yet, instead of printing it. Only its owner"
                        + " can read it, who is the user ringpull if root runs the command. With --ca: the file that"
                        + " holds the secret. Default: [peer] secret_file of this node, or /etc/ringpull/secret.")
    private Optional<Path> file = Optional.empty();

    @Option(names = "--ca", description = "Print the CA certificate of the existing secret as PEM.")
    private boolean ca;

    @Option(
            names = "--cluster",
            paramLabel = "NAME",
            description = "For --ca: the name of the ring. Default: [ring] cluster in /etc/ringpull/ringpull.toml.")
    private Optional<String> cluster = Optional.empty();

    @Override
    public Integer call() throws IOException {
        PrintWriter out = spec.commandLine().getOut();
        if (ca) {
            printAuthorities(out);
        } else if (cluster.isPresent()) {
            throw new ParameterException(
                    spec.commandLine(), "--cluster needs --ca: a secret does not depend on the" + " ring's name");
        } else if (file.isPresent()) {
            RingSecret.create().write(file.get());
            out.println("wrote " + file.get()
                    + "; copy it to every node, and pass it to ringpull join, or name it in [peer] secret_file");
        } else {
            out.println(RingSecret.create().text());
        }
        return ExitCode.DONE;
    }

    private void printAuthorities(PrintWriter out) throws IOException {
        Config config = MirrorOption.configuration(Optional.empty());
        List<RingSecret> secrets = RingSecret.read(
                file.or(() -> config.peer().secret().map(Config.Secret::file)).orElse(STANDARD));
        try {
            for (RingSecret secret : secrets) {
                String ring = cluster.orElse(config.ring().cluster());
                PemFiles.text(secret.authority(ring).certificate()).lines().forEach(out::println);
            }
        } catch (IllegalArgumentException e) {
            throw new ParameterException(spec.commandLine(), "--cluster: " + e.getMessage(), e);
        }
    }
}
