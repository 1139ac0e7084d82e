package ringpull.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;

/** Runs one scenario. Exits with 0 if it was measured, whatever the results, and otherwise prints the reason and exits with 1. */
public final class Bench {
    private Bench() {}

    public static void main(String[] arguments) throws InterruptedException {
        String scenario = arguments.length == 0 ? "" : arguments[0];
        try {
            // bench/run creates and removes the parent directory.
            Run run = new Run(Files.createTempDirectory("r"), arguments);
            String line = switch (scenario) {
                case "pair" -> new Pair(run).measure();
                case "floor" -> new Floor(run).measure();
                case "ceiling" -> new Ceiling(run).measure();
                case "fan-in" -> new FanIn(run).measure();
                case "io" -> new IoPaths(run).measure();
                case "dead" -> new Dead(run).measure();
                case "clients" -> new Clients(run).measure();
                case "everyday" -> new Everyday(run).measure();
                case "start" -> new StartBench(run).measure();
                case "slow-disk" -> new SlowDiskBench(run).measure();
                case "squashfs" -> new SquashfsBench(run).measure();
                case "rivals" -> new Rivals(run).measure();
                case "handoff" -> new HandoffBench(run).measure();
                case "verify" -> new Verify(run).measure();
                case "hf" -> new ModelLoads(run).measure();
                case "delta" -> new Deltas(run).measure();
                case "files" -> new SmallFiles(run).measure();
                case "many" -> new ManyFiles(run).measure();
                case "volume" -> new VolumeBench(run).measure();
                case "ready" -> new ReadyBench(run).measure();
                case "cold-start" -> new ColdStart(run).measure();
                case "share" -> new ShareBench(run).measure();
                case "stage" -> new StageBench(run).measure();
                case "rollout" -> new RolloutBench(run).measure();
                case "neighbour" -> new NeighbourBench(run).measure();
                case "crowd" -> new Crowd(run).measure();
                case "swarm-sim" -> new SwarmSim(run).measure();
                case "rdma" -> new Rdma(run).measure();
                case "nvmeof" -> new Nvmeof(run).measure();
                case "footprint" -> new Footprint(run).measure();
                case "bare" -> new Bare(run).measure();
                case "startup" -> new Startup(run).measure();
                case "ring-sim" -> run.has("--blobs") ? new InventorySim(run).measure() : new RingSim(run).measure();
                case "store" -> new StoreBench(run).measure();
                case "holders" -> new HoldersBench(run).measure();
                case "cache-sim" -> new CacheSim(run).measure();
                case "soak" -> new SoakBench(run).measure();
                default -> throw new IOException("no such scenario: " + scenario);
            };
            System.out.println(
                    "load " + Files.readString(Path.of("/proc/loadavg")).strip() + ", steal " + Measure.stealTicks()
                            + " ticks since boot");
            if (run.has("--json")) {
                System.out.println(line);
            }
        } catch (IOException e) {
            System.err.println("bench/run: could not measure: " + e.getMessage());
            System.exit(1);
        }
        System.exit(0);
    }

    static void print(String text, Object... values) {
        System.out.println(format(text, values));
    }

    static String format(String text, Object... values) {
        return String.format(Locale.ROOT, text, values);
    }
}
