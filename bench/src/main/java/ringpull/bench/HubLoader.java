package ringpull.bench;

import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import ringpull.demo.Programs;

/**
 * The real huggingface_hub on a host of the lab, with an empty cache.
 *
 * @param xet whether it may use Xet, if the endpoint offers that
 */
record HubLoader(Lab.Host host, String endpoint, boolean xet) {
    /** Python's startup is not measured. The sizes are checked here, and the contents in the tests. */
    private static final String PROGRAM = """
        import os, shutil, sys, time, hf_xet
        from huggingface_hub import __version__, snapshot_download
        print(__version__, flush=True)
        sys.stdin.read()
        start, cpu = time.monotonic(), time.process_time()
        folder = snapshot_download(sys.argv[1])
        seconds, cpu = time.monotonic() - start, time.process_time() - cpu
        shards = [name for name in os.listdir(folder) if name.endswith('.safetensors')]
        assert shards and all(os.path.getsize(f'{folder}/{name}') == int(name.split('-')[0]) for name in shards)
        disk = sum(os.lstat(f'{top}/{name}').st_blocks * 512 for top, _, names in os.walk(os.environ['HF_HUB_CACHE']) for name in names)
        print(seconds, cpu, disk, int(start * 1e9), flush=True)
        shutil.rmtree(os.environ['HF_HUB_CACHE'])
        """;

    /**
     * @param version the version of huggingface_hub
     * @param startNanos the start of the download, on the clock of {@link System#nanoTime}
     */
    record Result(String version, double seconds, double cpuSeconds, long diskBytes, long startNanos) {}

    /** Starts the downloads of all loaders at the same moment. */
    static List<Result> load(Run run, List<HubLoader> loaders, String model, Path caFile)
            throws IOException, InterruptedException {
        List<Process> processes = new ArrayList<>();
        try {
            for (HubLoader loader : loaders) {
                processes.add(loader.start(run, caFile, Optional.empty(), PROGRAM, model));
            }
            String version = "";
            for (Process process : processes) {
                version = line(run, process);
            }
            for (Process process : processes) {
                process.getOutputStream().close();
            }
            List<Result> results = new ArrayList<>();
            for (Process process : processes) {
                String[] fields = line(run, process).split(" ", 4);
                results.add(new Result(
                        version,
                        Double.parseDouble(fields[0]),
                        Double.parseDouble(fields[1]),
                        Long.parseLong(fields[2]),
                        Long.parseLong(fields[3])));
                process.waitFor();
            }
            return results;
        } finally {
            processes.forEach(Process::destroyForcibly);
        }
    }

    /** Starts a Python program, given as its text and its arguments. Its cache is in its home, unless one is given. */
    Process start(Run run, Path caFile, Optional<Path> cache, String... python) throws IOException {
        Path program = Programs.find("hf").orElseThrow();
        Path home = run.file("loader-" + host.name());
        List<String> command = new ArrayList<>(List.of(host.command(
                "env",
                "-i",
                "HOME=" + home,
                "HF_HUB_CACHE=" + cache.orElse(home.resolve("cache")),
                "HF_ENDPOINT=" + endpoint,
                "HF_HUB_DISABLE_XET=" + (xet ? 0 : 1),
                "HF_HUB_DISABLE_PROGRESS_BARS=1",
                "HF_HUB_DISABLE_TELEMETRY=1",
                "SSL_CERT_FILE=" + caFile,
                Files.readAllLines(program).getFirst().substring("#!".length()),
                "-c")));
        command.addAll(List.of(python));
        return new ProcessBuilder(command)
                .redirectError(ProcessBuilder.Redirect.appendTo(run.log().toFile()))
                .start();
    }

    static String line(Run run, Process process) throws IOException {
        BufferedReader output = process.inputReader();
        String line = output.readLine();
        if (line == null) {
            throw new IOException("a loader failed: " + Files.readString(run.log()));
        }
        return line;
    }
}
