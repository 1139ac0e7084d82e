package ringpull.e2e.comparison;

import java.io.IOException;
import java.net.URI;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import ringpull.core.blob.ImageName;
import ringpull.demo.Containerd;
import ringpull.demo.NodeProcess;
import ringpull.demo.Programs;
import ringpull.e2e.Cluster;
import ringpull.e2e.Python;

/** The real clients, with their default settings. {@code .ci/stages.sh} has their versions. */
enum Client {
    HUB_0_26(12),
    HUB_0_36(12),
    /** hf_transfer is used above 50 MiB. */
    HF_TRANSFER(52),
    HUB_1(12),
    HUB_NEWEST(12),
    /** The file has two xorbs. The tests' hub has no Xet, so the direct run uses HTTP. */
    XET(20),
    /** HfFileSystem reads a dataset's file in ranges, as for Parquet. */
    RANGES(16),
    /** The same without a range, as for tar. */
    STREAM(12),
    RUST(12),
    LLAMA_CPP(12),
    CONTAINERD(12),
    /** The direct run is that of curl. */
    PULL_TO(12);

    final int sizeBytes;

    Client(int mebibytes) {
        sizeBytes = mebibytes << 20;
    }

    /** @param node empty for a direct run */
    Programs.Outcome run(Model model, Path home, Optional<NodeProcess> node) throws IOException, InterruptedException {
        URI endpoint = node.map(NodeProcess::mirror).orElse(model.hub.url());
        Run run = new Run(model.name, home, endpoint);
        String noXet = "HF_HUB_DISABLE_XET=1";
        String xetIfOffered = node.isPresent() ? "HF_HUB_DISABLE_XET=0" : noXet;
        return switch (this) {
            case HUB_0_26 -> run.python(Python.OLD_PROGRAM);
            case HUB_0_36 -> run.python("huggingface-cli-0.36", xetIfOffered);
            case HF_TRANSFER -> run.python("huggingface-cli-0.36", xetIfOffered, "HF_HUB_ENABLE_HF_TRANSFER=1");
            case HUB_1 -> run.python("huggingface-cli-1.10", xetIfOffered);
            case HUB_NEWEST -> run.python(Python.PROGRAM, noXet);
            case XET -> run.python(Python.PROGRAM, xetIfOffered);
            case RANGES -> run.dataset("None");
            case STREAM -> run.dataset("0");
            case RUST -> run.words("hf-hub-load %s %s %s".formatted(model.name, Model.CONFIG, Model.WEIGHTS));
            case LLAMA_CPP -> run.words("llama-completion -hf " + model.name + " -p ring -n 1 -t 1 -no-cnv");
            case CONTAINERD -> containerd(model, home, node);
            case PULL_TO ->
                node.isPresent()
                        ? run.command(NodeProcess.command(List.of(
                                "pull",
                                "hf://" + model.name,
                                "--to",
                                home + "/model",
                                "--socket",
                                node.get().socket().toString())))
                        : run.words("curl -fsSL --fail-early --retry 5 --retry-all-errors -O %s/%s/resolve/main/{%s,%s}"
                                .formatted(endpoint, model.name, Model.CONFIG, Model.WEIGHTS));
        };
    }

    private static Programs.Outcome containerd(Model model, Path home, Optional<NodeProcess> node)
            throws IOException, InterruptedException {
        try (Containerd containerd = Containerd.start(home)) {
            if (node.isPresent()) {
                containerd.mirror(Model.REGISTRY, node.get().mirror(), model.hub.url());
            } else {
                containerd.direct(Model.REGISTRY, model.hub.url());
            }
            return containerd.tryPull(ImageName.parse(Model.REGISTRY + "/" + model.name + ":v1"));
        }
    }

    private record Run(String model, Path home, URI endpoint) {
        Programs.Outcome python(String installation, String... variables) throws IOException, InterruptedException {
            return Python.run(installation, home, endpoint, """
                import sys
                snapshot_download('%s')
                print('used:', *{'hf_xet', 'hf_transfer'} & set(sys.modules))
                """.formatted(model), variables);
        }

        Programs.Outcome dataset(String blockSize) throws IOException, InterruptedException {
            return Python.run(home, endpoint, """
                import huggingface_hub, os, shutil
                for name in '%s', '%s':
                    source = huggingface_hub.HfFileSystem().open('datasets/%s/' + name, block_size=%s)
                    with open(os.path.expanduser('~/' + name), 'wb') as copy:
                        shutil.copyfileobj(source, copy)
                """.formatted(Model.CONFIG, Model.WEIGHTS, model, blockSize));
        }

        Programs.Outcome words(String line) throws IOException, InterruptedException {
            return command(List.of(line.split(" ", -1)));
        }

        Programs.Outcome command(List<String> arguments) throws IOException, InterruptedException {
            List<String> command = new ArrayList<>(List.of(
                    "env",
                    "-i",
                    "--chdir=" + home,
                    "HOME=" + home,
                    "PATH=" + System.getenv("PATH"),
                    "HF_ENDPOINT=" + endpoint));
            command.addAll(arguments);
            return Programs.run(home.resolve("log"), Cluster.CEILING, command);
        }
    }
}
