package ringpull.host.os;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Writes the files of {@code /proc} that show the load of a host with one core, in the formats of Linux 6. */
public final class RecordedProc {
    private final Path proc;
    private long seconds = 5_000;
    private long userTicks = 19_412;
    private long idleTicks = 418_352;
    private long diskWaitTicks = 897;
    private long diskMillis = 39_844;

    public RecordedProc(Path proc) {
        this.proc = proc;
    }

    /**
     * Lets ten seconds pass.
     *
     * @param waitingPercent the pressure of this resource. The others have none
     * @param usedPercent how much of this resource is in use. The others are idle. The disk always has a request in flight, and five at 100
     */
    public void pass(String resource, String waitingPercent, int usedPercent) throws IOException {
        Files.createDirectories(proc.resolve("pressure"));
        for (String name : List.of("cpu", "io", "memory")) {
            write(
                    "pressure/" + name,
                    "some avg10=" + (name.equals(resource) ? waitingPercent : "0.00")
                            + " avg60=3.20 avg300=1.86 total=9328232",
                    "full avg10=0.00 avg60=0.85 avg300=0.84 total=5135482");
        }
        int busyTicks = resource.equals("cpu") ? 10 * usedPercent : 0;
        seconds += 10;
        userTicks += busyTicks;
        idleTicks += (1_000 - busyTicks) / 2;
        diskWaitTicks += (1_000 - busyTicks) / 2;
        diskMillis += resource.equals("io") ? 500L * usedPercent : 0;
        String ticks = userTicks + " 12488 8041 " + idleTicks + " " + diskWaitTicks + " 0 262 605 0 0";
        write("stat", "cpu  " + ticks, "cpu0 " + ticks, "ctxt 1203394");
        write("uptime", seconds + ".37 4183.52");
        write(
                "diskstats",
                "   7       0 loop0 12 0 96 4 0 0 0 0 1 " + 1_000 * seconds + " 4 0 0 0 0 0 0",
                " 254       0 vda 218282 46726 9714802 42846 111228 280538 26328584 356190 0 " + 1_000 * seconds + " "
                        + diskMillis + " 17108 64 5069312 5466 14555 11177");
        write(
                "meminfo",
                "MemTotal:        8000000 kB",
                "MemFree:          120000 kB",
                "MemAvailable:    " + 80_000 * (100 - (resource.equals("memory") ? usedPercent : 0)) + " kB",
                "Buffers:           51200 kB");
    }

    private void write(String name, String... lines) throws IOException {
        Files.write(proc.resolve(name), List.of(lines));
    }
}
