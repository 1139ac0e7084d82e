package ringpull.bench;

import java.io.IOException;
import java.util.List;
import java.util.Locale;

/** Which nodes of {@link Rivals} have the image, and which pull it. The holder is the first node, and the pullers follow it. */
enum RivalsCase {
    WARM(4, 1, 1, 256, "200mbit"),
    COLD(4, 0, 4, 256, "200mbit"),

    /** {@link RivalsReal} has its own images, and limits no link. */
    REAL(2, 1, 1, 0, "10gbit"),

    /** {@link RivalsEveryday} has its own images, of which this is the largest, and limits no link. */
    EVERYDAY(4, 0, 1, 1_000, "10gbit"),

    /**
     * The image is small enough for five rounds, although Spegel sends each node a whole copy. At this rate, two cores keep up with
     * seven mirrors and seven containerds.
     */
    SCALE_OUT(8, 1, 7, 48, "40mbit");

    final int nodes;
    final int holders;
    final int pullers;
    final long defaultBytes;
    final String defaultRate;

    RivalsCase(int nodes, int holders, int pullers, long defaultMib, String defaultRate) {
        this.nodes = nodes;
        this.holders = holders;
        this.pullers = pullers;
        this.defaultBytes = defaultMib << 20;
        this.defaultRate = defaultRate;
    }

    /** Returns the cases that the value of {@code --case} selects. They have the same nodes and defaults. */
    static List<RivalsCase> parse(String option) throws IOException {
        return switch (option) {
            case "" -> List.of(WARM, COLD);
            case "warm" -> List.of(WARM);
            case "real" -> List.of(REAL);
            case "cold" -> List.of(COLD);
            case "scale-out" -> List.of(SCALE_OUT);
            case "everyday" -> List.of(EVERYDAY);
            default -> throw new IOException("--case takes warm, real, cold, scale-out or everyday, not " + option);
        };
    }

    /** Selects the pulling nodes from a list with one element for each node. */
    <T> List<T> pulling(List<T> all) {
        return all.subList(holders, holders + pullers);
    }

    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
