package ringpull.e2e;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import ringpull.demo.Programs;

/** Runs Python programs with the hub's libraries, an empty cache and no settings of this machine. */
public final class Python {
    /** A program of the same installation. */
    public static final String PROGRAM = "datasets-cli";

    /** A program of an installation with huggingface_hub 0.26 and hf_transfer. */
    public static final String OLD_PROGRAM = "huggingface-cli-0.26";

    private static final String IMPORTS =
            "from huggingface_hub import (dataset_info, get_paths_info, get_session, hf_hub_download,"
                    + " hf_hub_url, snapshot_download, upload_file, whoami)\n";

    /** On a busy machine, vLLM takes minutes to start. */
    private static final Duration CEILING = Duration.ofMinutes(8);

    private Python() {}

    /** @param variables further ones, as NAME=VALUE */
    public static Programs.Outcome run(Path home, URI endpoint, String program, String... variables)
            throws IOException, InterruptedException {
        return run(PROGRAM, home, endpoint, program, variables);
    }

    /** @param installation a program of the installation, such as {@link #PROGRAM} */
    public static Programs.Outcome run(
            String installation, Path home, URI endpoint, String program, String... variables)
            throws IOException, InterruptedException {
        String interpreter = Files.readAllLines(Programs.find(installation).orElseThrow())
                .getFirst()
                .substring("#!".length());
        List<String> command = new ArrayList<>(List.of("env", "-i", "HOME=" + home, "HF_ENDPOINT=" + endpoint));
        command.addAll(List.of("HF_HUB_DISABLE_PROGRESS_BARS=1", "HF_UPDATE_DOWNLOAD_COUNTS=0"));
        command.addAll(List.of(variables));
        command.addAll(List.of(interpreter, "-c", IMPORTS + program));
        return Programs.run(home.resolve("log"), CEILING, command);
    }

    /** The last line that a successful program has printed. */
    public static String result(Programs.Outcome outcome) {
        assertThat(outcome.exit()).as(outcome.output()).isZero();
        return outcome.output().lines().toList().getLast();
    }
}
