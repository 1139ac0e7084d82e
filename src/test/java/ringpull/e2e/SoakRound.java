package ringpull.e2e;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;

/** What happens in one round, drawn from the soak's seed and the round's number. */
record SoakRound(long number, List<Pull> pulls, List<Trouble> troubles) {
    private static final int PULLS_MAX = 5;
    private static final int PULLS_WITHIN_MILLIS = 4_000;
    private static final int TOGETHER_MILLIS = 300;
    private static final int TROUBLE_WITHIN_MILLIS = 2_000;
    private static final int TROUBLE_MILLIS_MAX = 5_000;

    /** So that it fits any number of layers. */
    private static final int LAYERS = 12;

    SoakRound {
        pulls = List.copyOf(pulls);
        troubles = List.copyOf(troubles);
    }

    /**
     * A client wants an image.
     *
     * @param atMillis after the round's begin
     * @param skip the share of each blob that the client has already
     * @param maxWait the share of each blob after which it hangs up
     */
    record Pull(int atMillis, int node, int image, double skip, double maxWait) {}

    /**
     * Something goes wrong, and is right again before the round ends.
     *
     * @param node whose, if it is a daemon's
     * @param layer modulo the image's layers
     */
    record Trouble(Fault fault, int atMillis, int lastsMillis, int node, int image, int layer) {}

    enum Fault {
        KILL(Site.NODE),
        STOP(Site.NODE),
        PAUSE(Site.NODE),
        FULL_DISK(Site.NODE),
        FLIPPED_BYTE(Site.FILE),
        SHORT_FILE(Site.FILE),
        LOST_FILE(Site.FILE),
        REGISTRY_DOWN(Site.REGISTRY),
        REGISTRY_BUSY(Site.REGISTRY),
        REGISTRY_CUTS(Site.REGISTRY),
        REGISTRY_SLOW(Site.REGISTRY),
        FORGED_BYTES(Site.MEMBER),
        FORGED_LADDER(Site.MEMBER),
        FORGED_SIZE(Site.MEMBER),
        SILENT_MEMBER(Site.MEMBER),
        REMOVE(Site.OPERATOR),
        PIN(Site.OPERATOR),
        DRAIN(Site.OPERATOR),
        RELOAD(Site.OPERATOR),
        PAUSE_COMMAND(Site.OPERATOR);

        final Site site;

        Fault(Site site) {
            this.site = site;
        }
    }

    /** Of one round's faults, each is somewhere else. */
    enum Site {
        NODE,
        FILE,
        REGISTRY,
        MEMBER,
        OPERATOR
    }

    /** Whether this daemon is ended, stopped or without room for a part of the round, or its files are spoilt. */
    boolean disturbs(int node) {
        return troubles.stream()
                .anyMatch(trouble ->
                        trouble.node == node && (trouble.fault.site == Site.NODE || trouble.fault.site == Site.FILE));
    }

    /** The same for the same seed and number, whatever happened before. */
    static SoakRound draw(long seed, long number, int nodes, int images) {
        RandomGenerator random = new SplittableRandom(seed * 1_000_003 + number);
        int wanted = random.nextInt(images);
        return new SoakRound(number, pulls(random, nodes, images, wanted), troubles(random, nodes, wanted));
    }

    /** Most want the same at the same time: so nodes start jobs. */
    private static List<Pull> pulls(RandomGenerator random, int nodes, int images, int wanted) {
        int start = random.nextInt(PULLS_WITHIN_MILLIS);
        List<Pull> pulls = new ArrayList<>();
        for (int left = 2 + random.nextInt(PULLS_MAX - 1); left > 0; left--) {
            boolean together = random.nextInt(3) > 0;
            pulls.add(new Pull(
                    together ? start + random.nextInt(TOGETHER_MILLIS) : random.nextInt(PULLS_WITHIN_MILLIS),
                    random.nextInt(nodes),
                    together ? wanted : random.nextInt(images),
                    random.nextInt(8) == 0 ? random.nextDouble() : 0,
                    random.nextInt(8) == 0 ? random.nextDouble() : 1));
        }
        return pulls;
    }

    /** Up to three faults, and often an operator's command. */
    private static List<Trouble> troubles(RandomGenerator random, int nodes, int wanted) {
        List<Site> sites = new ArrayList<>(List.of(Site.NODE, Site.FILE, Site.REGISTRY, Site.MEMBER));
        Collections.shuffle(sites, random);
        List<Trouble> troubles = new ArrayList<>();
        for (Site site : sites.subList(0, random.nextInt(4))) {
            List<Fault> faults = Arrays.stream(Fault.values())
                    .filter(fault -> fault.site == site)
                    .toList();
            Fault fault = faults.get(random.nextInt(faults.size()));
            int first = site == Site.NODE ? 1 : 0; // the first daemon lives on
            int node = fault == Fault.FULL_DISK ? nodes - 1 : first + random.nextInt(nodes - first);
            troubles.add(new Trouble(
                    fault,
                    random.nextInt(TROUBLE_WITHIN_MILLIS),
                    random.nextInt(TROUBLE_MILLIS_MAX),
                    node,
                    wanted,
                    random.nextInt(LAYERS)));
        }
        command(random, nodes, wanted, troubles).ifPresent(troubles::add);
        return troubles;
    }

    /** It runs on a healthy daemon, and only while the registry is healthy, so that it excuses no failed pull. */
    private static Optional<Trouble> command(RandomGenerator random, int nodes, int wanted, List<Trouble> others) {
        int node = random.nextInt(nodes);
        if (others.stream()
                .anyMatch(other ->
                        other.fault.site == Site.REGISTRY || (other.fault.site == Site.NODE && other.node == node))) {
            return Optional.empty();
        }
        Fault command = List.of(Fault.REMOVE, Fault.PIN, Fault.DRAIN, Fault.RELOAD, Fault.PAUSE_COMMAND)
                .get(random.nextInt(5));
        return Optional.of(new Trouble(
                command, random.nextInt(PULLS_WITHIN_MILLIS), random.nextInt(TROUBLE_MILLIS_MAX), node, wanted, 0));
    }
}
