package ringpull.cluster.ring;

import java.net.InetAddress;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.random.RandomGenerator;
import ringpull.core.limits.Wait;

/**
 * Joins and rejoins the ring through the configured seeds. Each seed is retried indefinitely, but rarely once its
 * members are known. A seed address that does not belong to a live member is contacted again, so that a partitioned
 * ring merges.
 */
final class Seeds {
    static final long FIRST_WAIT_NANOS = Time.SECONDS;
    static final long WAIT_MAX_NANOS = 30 * Time.SECONDS;

    /** Maximum retry delay while this node is alone, so that it joins quickly if its seed starts later. */
    static final long WAIT_ALONE_MAX_NANOS = 4 * Time.SECONDS;

    /** Interval at which a reachable seed is resolved again. */
    static final long REVISIT_NANOS = 60 * Time.SECONDS;

    /** Maximum number of a seed's addresses tried per attempt. They are tried in turn until one responds. */
    static final int ADDRESSES_PER_SEED = 16;

    /** While this node is alone, it calls a load balancer this many times in quick succession. */
    static final int QUICK_CALLS = 10;

    /** How long after the start remembered members are tried. Their addresses may be given to other hosts. */
    private static final long REMEMBERED_NANOS = 600 * Time.SECONDS;

    private static final long QUICK_WAIT_NANOS = 200 * Time.MILLIS;

    private final List<Seed> seeds = new ArrayList<>();
    private final Set<Address> ownAddresses = new HashSet<>();
    private final Time time;
    private final Outbox outbox;
    private final Peers peers;
    private final Exchanges exchanges;
    private final AntiEntropy antiEntropy;
    private final DialBacks dialBacks;
    private final RandomGenerator random;
    private boolean alone;

    /** Stands for the members that this node knew before its restart. It is in {@link #seeds} until one of them answers. */
    private final Seed remembered = new Seed("");

    private List<Address> rememberedAddresses = List.of();

    Seeds(
            List<String> names,
            Time time,
            Outbox outbox,
            Peers peers,
            Exchanges exchanges,
            AntiEntropy antiEntropy,
            DialBacks dialBacks,
            RandomGenerator random) {
        replace(names);
        this.time = time;
        this.outbox = outbox;
        this.peers = peers;
        this.exchanges = exchanges;
        this.antiEntropy = antiEntropy;
        this.dialBacks = dialBacks;
        this.random = random;
        ownAddresses.addAll(peers.self().controlAddresses());
    }

    /** New seeds are contacted at the next tick. The others keep their schedule. */
    void replace(List<String> names) {
        seeds.removeIf(seed -> !names.contains(seed.name));
        for (String name : names) {
            if (seeds.stream().noneMatch(seed -> seed.name.equals(name))) {
                seeds.add(new Seed(name));
            }
        }
    }

    void remember(List<Address> members) {
        rememberedAddresses = members;
        seeds.add(remembered);
    }

    private static final class Seed {
        private final String name;
        private long dueAtNanos;
        private long waitNanos = FIRST_WAIT_NANOS;
        private int openCalls;
        private List<Address> untried = List.of();
        private long contactedAtNanos;
        private boolean reached;
        private String problem = "";
        private final boolean isBalancer;
        private int quickCalls;

        private Seed(String name) {
            this.name = name;
            isBalancer = name.startsWith(Address.BALANCER_PREFIX);
        }
    }

    long wakeAtNanos() {
        long wakeAtNanos = Time.NEVER;
        for (Seed seed : seeds) {
            long dueAtNanos = seed.untried.isEmpty()
                    ? Time.NEVER
                    : seed.contactedAtNanos + time.timeouts().nanos(Wait.SEED_ADDRESS);
            wakeAtNanos = Math.min(wakeAtNanos, seed.openCalls == 0 ? seed.dueAtNanos : dueAtNanos);
        }
        return wakeAtNanos;
    }

    void tick() {
        if (remembered.reached || time.nowNanos() > REMEMBERED_NANOS) {
            seeds.remove(remembered);
        }
        boolean wasAlone = alone;
        alone = peers.table().liveCount() == 0;
        for (Seed seed : seeds) {
            if (alone && !wasAlone) {
                seed.dueAtNanos = Math.min(seed.dueAtNanos, time.nowNanos() + jittered(FIRST_WAIT_NANOS));
            }
            if (time.nowNanos() >= seed.dueAtNanos && seed.openCalls == 0) {
                seed.dueAtNanos = time.nowNanos() + WAIT_MAX_NANOS; // in case no result is ever reported
                if (seed == remembered) {
                    contact(seed, unknownAddresses(seed, rememberedAddresses));
                } else {
                    outbox.add(new RingEffect.Resolve(seed.name));
                }
            } else if (seed.openCalls > 0
                    && time.nowNanos()
                            >= seed.contactedAtNanos + time.timeouts().nanos(Wait.SEED_ADDRESS)) {
                contactNext(seed);
            }
        }
    }

    void resolved(RingEvent.Resolved event) {
        for (Seed seed : seeds) {
            if (seed.name.equals(event.seed()) && seed.openCalls == 0) {
                // If there are addresses, the previous problem remains until their calls have ended.
                if (!event.problem().isEmpty()) {
                    seed.problem = "does not answer: " + event.problem();
                } else if (event.addresses().isEmpty()) {
                    seed.problem = "";
                }
                if (seed.isBalancer && !event.addresses().isEmpty()) {
                    askBalancer(seed, event.addresses());
                } else {
                    seed.reached = false;
                    contact(seed, unknownAddresses(seed, event.addresses()));
                }
            }
        }
    }

    /** Finds out which member a load balancer chooses this time, and contacts it at its own addresses. */
    private void askBalancer(Seed seed, List<Address> balancer) {
        seed.openCalls++;
        exchanges.ask(
                balancer,
                new MessageBody.Ping(),
                Bundle.empty(),
                time.timeouts().nanos(Wait.SEED_BALANCER),
                new Exchanges.Reply() {
                    @Override
                    public void answered(GossipMessage message) {
                        seed.openCalls--;
                        seed.reached = peers.isSelf(message.sender().id());
                        contact(
                                seed,
                                seed.reached
                                        ? List.of()
                                        : Rumor.controlAddresses(
                                                message.sender().member()));
                    }

                    @Override
                    public void failed(String reason) {
                        seed.reached = false;
                        seed.problem = reason;
                        ended(seed);
                    }
                });
    }

    /** Returns a random sample of the seed's addresses that belong neither to a live member nor to this node. */
    private List<Address> unknownAddresses(Seed seed, List<Address> addresses) {
        Set<Address> known = new HashSet<>(ownAddresses);
        for (int i = 0; i < peers.table().liveCount(); i++) {
            known.addAll(
                    Rumor.controlAddresses(peers.table().member(peers.table().live(i))));
        }
        List<Address> unknown = new ArrayList<>();
        for (Address address : new HashSet<>(addresses)) {
            if (known.contains(address) || isOwnName(address)) {
                seed.reached = true;
            } else {
                unknown.add(address);
            }
        }
        unknown.sort((a, b) -> a.toString().compareTo(b.toString()));
        List<Address> some = new ArrayList<>();
        while (!unknown.isEmpty() && some.size() < ADDRESSES_PER_SEED) {
            some.add(unknown.remove(random.nextInt(unknown.size())));
        }
        return some;
    }

    private void contact(Seed seed, List<Address> addresses) {
        seed.untried = addresses;
        if (addresses.isEmpty()) {
            scheduleNext(seed);
        } else {
            contactNext(seed);
        }
    }

    private void contactNext(Seed seed) {
        if (seed.untried.isEmpty()) {
            return;
        }
        Address address = seed.untried.getFirst();
        seed.untried = seed.untried.subList(1, seed.untried.size());
        seed.openCalls++;
        seed.contactedAtNanos = time.nowNanos();
        List<Address> to = List.of(address);
        antiEntropy.start(to, new AntiEntropyRound.Outcome() {
            @Override
            public void reached(Rumor other) {
                if (peers.isSelf(other.id())) {
                    ownAddresses.add(address);
                    seed.reached |= seed.untried.isEmpty();
                } else {
                    seed.reached = true;
                    dialBacks.joinedThrough(to);
                }
                ended(seed);
            }

            @Override
            public void failed(String reason) {
                seed.problem = reason + " (" + address + ")";
                ended(seed);
            }
        });
    }

    private void ended(Seed seed) {
        seed.openCalls--;
        if (seed.reached) {
            seed.untried = List.of();
        }
        if (!seed.untried.isEmpty()) {
            contactNext(seed);
        } else if (seed.openCalls == 0) {
            scheduleNext(seed);
        }
    }

    private void scheduleNext(Seed seed) {
        if (seed.reached && seed.isBalancer) {
            // One answer may come from this node, or from a part of the ring, so the delay grows only gradually.
            seed.problem = "";
            if (peers.table().liveCount() == 0 && seed.quickCalls < QUICK_CALLS) {
                seed.quickCalls++;
                seed.waitNanos = FIRST_WAIT_NANOS;
                seed.dueAtNanos = time.nowNanos() + jittered(QUICK_WAIT_NANOS);
            } else {
                seed.dueAtNanos = time.nowNanos() + jittered(seed.waitNanos);
                seed.waitNanos = Math.min(2 * seed.waitNanos, REVISIT_NANOS);
            }
        } else if (seed.reached) {
            seed.problem = "";
            seed.waitNanos = FIRST_WAIT_NANOS;
            seed.dueAtNanos = time.nowNanos() + jittered(REVISIT_NANOS);
        } else {
            boolean isAlone = peers.table().liveCount() == 0;
            seed.dueAtNanos = time.nowNanos()
                    + jittered(isAlone ? Math.min(seed.waitNanos, WAIT_ALONE_MAX_NANOS) : seed.waitNanos);
            seed.waitNanos = Math.min(2 * seed.waitNanos, WAIT_MAX_NANOS);
        }
    }

    private long jittered(long nanos) {
        return nanos / 2 + random.nextLong(nanos);
    }

    /** Whether this node is alone, and a seed has neither answered nor turned out to be this node. */
    boolean isSeeking() {
        return peers.table().liveCount() == 0 && !seeds.stream().allMatch(seed -> seed.reached || seed == remembered);
    }

    /** Returns why this node is alone, or an empty string if it is not alone or has no seeds other than itself. */
    String problem() {
        if (peers.table().liveCount() > 0) {
            return "";
        }
        for (Seed seed : seeds) {
            if (!seed.problem.isEmpty() && seed != remembered) {
                return RingLimits.sanitized("alone in the ring, because seed " + seed.name + " " + seed.problem);
            }
        }
        return "";
    }

    /**
     * Detects this host's own name resolving to loopback, as is common in {@code /etc/hosts}, when the control port
     * does not listen there.
     */
    private boolean isOwnName(Address address) {
        return isLoopback(address)
                && peers.self().controlAddresses().stream()
                        .allMatch(own -> !isLoopback(own) && own.port() == address.port());
    }

    private static boolean isLoopback(Address address) {
        return InetAddress.ofLiteral(address.host()).isLoopbackAddress();
    }
}
