package ringpull.e2e.comparison;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import ringpull.demo.LocalServer;
import ringpull.e2e.Python;
import ringpull.origin.hub.ModelHub;

/** A job that does more than a load. It calls {@code progress()} at its first result, and prints a hash of what it has read. */
enum Workload {
    PUSH("huggingface-cli-0.36", "weights", """
        open(path, 'wb').write(b'old' * 100000)
        """, """
            import huggingface_hub
            progress()
            name = huggingface_hub.create_repo(name, exist_ok=True).repo_id
            upload_file(repo_id=name, path_in_repo='weights', path_or_fileobj=b'new' * 100000)
            read.update(open(hf_hub_download(name, 'weights'), 'rb').read())
            assert read.digest() == hashlib.sha256(b'new' * 100000).digest()
            """),
    PARQUET(Python.PROGRAM, "train.parquet", """
        import pyarrow.parquet
        pyarrow.parquet.write_table(pyarrow.table({'bin': rows}), path, row_group_size=6)
        """, Workload.STREAMS),
    TAR(Python.PROGRAM, "train.tar", """
        import io, tarfile
        with tarfile.open(path, 'w') as tar:
            for number, row in enumerate(rows):
                entry = tarfile.TarInfo(f'{number}.bin')
                entry.size = len(row)
                tar.addfile(entry, io.BytesIO(row))
        """, Workload.STREAMS),
    /** Gives up if its file does not grow, as Unsloth does. */
    IMPATIENT(Python.PROGRAM, "weights", """
        open(path, 'wb').write(b''.join(rows))
        """, """
            import concurrent.futures, pathlib, time
            load = concurrent.futures.ThreadPoolExecutor().submit(hf_hub_download, name, 'weights')
            deadline = time.monotonic() + 90
            while not any(file.stat().st_size for file in pathlib.Path.home().rglob('*.incomplete')):
                if time.monotonic() > deadline:
                    print('the download has stalled', flush=True)
                    os._exit(1)
                time.sleep(0.1)
            progress()
            read.update(open(load.result(), 'rb').read())
            """);

    private static final String STREAMS = """
        import datasets
        for number, row in enumerate(datasets.load_dataset(name, split='train', streaming=True)):
            if number == 0:
                progress()
            read.update(row['bin'])
        assert number == count - 1
        """;

    private final String installation;
    private final String file;
    private final String writer;
    private final String job;

    /** The byte counts are those of the hub's storage. */
    record Result(String hash, long bytesAtProgress, long bytes) {}

    Workload(String installation, String file, String writer, String job) {
        this.installation = installation;
        this.file = file;
        this.writer = writer;
        this.job = job;
    }

    /** The size of the file, with a row for each. pyarrow reads 32 at a time. */
    long mebibytes() {
        return this == PARQUET ? 192 : 48;
    }

    Result run(Path folder, boolean isDirect) throws IOException, InterruptedException {
        Path home = Files.createDirectories(folder.resolve("home"));
        try (Trial trial = new Trial(folder)) {
            Python.result(Python.run(home, trial.hub.url(), """
                import random
                path, rows = '%s', [random.Random(seed).randbytes(1 << 20) for seed in range(%s)]
                %sprint('written')
                """.formatted(folder.resolve(file), mebibytes(), writer)));
            OriginFaults origin = new OriginFaults();
            origin.slowFromOffset((mebibytes() << 20) / 2); // until the job has its first result
            trial.hub.with(file, Files.readAllBytes(folder.resolve(file))).filter(origin);
            AtomicLong atProgress = new AtomicLong();
            answer(trial, "/api/repos/create", () -> "{\"url\": \"https://huggingface.co/" + ModelHub.MODEL + "\"}");
            answer(trial, "/progress", () -> {
                atProgress.set(origin.sentBytes());
                origin.fullSpeed();
                return "{}";
            });
            if (!isDirect) {
                trial.startRing();
            }
            // Threads of pyarrow can abort an interpreter that exits normally.
            String program = """
                import hashlib, os, urllib.request
                name, count, read, progress = '%s', %s, hashlib.sha256(), lambda: urllib.request.urlopen('%s/progress').read()
                %sprint(read.hexdigest(), flush=True)
                os._exit(0)
                """.formatted(ModelHub.MODEL, mebibytes(), trial.hub.url(), job);
            String hash = Python.result(Python.run(
                    installation,
                    home,
                    isDirect ? trial.hub.url() : trial.own().mirror(),
                    program,
                    "HF_HUB_DISABLE_XET=1",
                    "HF_TOKEN=hf_good"));
            return new Result(hash, atProgress.get(), origin.sentBytes());
        }
    }

    private static void answer(Trial trial, String path, Supplier<String> json) {
        trial.hub.route(path, exchange -> {
            try (exchange) {
                LocalServer.send(exchange, 200, json.get().getBytes(StandardCharsets.UTF_8));
            }
        });
    }
}
