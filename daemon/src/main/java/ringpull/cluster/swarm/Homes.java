package ringpull.cluster.swarm;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import ringpull.cluster.ring.MemberId;
import ringpull.core.blob.Digest;

/**
 * The homes that run on this member. The member acts as a home only if it ranks first in its own view of the ring, or
 * if its own probes have shown that all higher-ranked members are dead. Other reports are forwarded to the
 * highest-ranked live member.
 */
final class Homes {
    private static final int REGISTRIES_MAX = 256;

    private final SwarmContext context;
    private final Takeover takeover;
    private final Map<Key, Home> homes = new LinkedHashMap<>();
    private final Map<String, RegistryHome> registryHomes = new LinkedHashMap<>();

    /** @param scope a rack, or empty for the whole ring */
    private record Key(Digest digest, String scope) {}

    Homes(SwarmContext context) {
        this.context = context;
        this.takeover = new Takeover(context);
    }

    Takeover takeover() {
        return takeover;
    }

    boolean busy() {
        return !homes.isEmpty() || !registryHomes.isEmpty() || takeover.isProbing();
    }

    boolean isUrgent() {
        return takeover.isProbing() || homes.values().stream().anyMatch(Home::isUrgent);
    }

    void report(PullMessage.Report report) {
        List<MemberId> order =
                context.ranking().order(report.digest(), report.route().scope(), SwarmLimits.SILENT_HOMES + 1);
        for (MemberId member : order) {
            if (member.equals(context.self())) {
                Home home = home(report.digest(), report.route().scope());
                if (home != null) {
                    home.report(report);
                }
                return;
            }
            if (takeover.isDead(member)) {
                continue;
            }
            if (report.registered().silentHomes().contains(member) && order.contains(context.self())) {
                takeover.probe(member, report, order);
            } else if (report.route().hops() < SwarmLimits.HOPS_MAX) {
                context.send(member, report.onward());
            }
            return;
        }
    }

    private @Nullable Home home(Digest digest, String scope) {
        Key key = new Key(digest, scope);
        Home home = homes.get(key);
        if (home == null && homes.size() < SwarmLimits.BLOBS_MAX) {
            home = new Home(context, digest, scope);
            homes.put(key, home);
        }
        return home;
    }

    /** Passes a grant from the blob's home to the local rack home. Returns false if the grant is for a puller. */
    boolean granted(MemberId from, PullMessage.Grant grant) {
        if (!grant.scope().isEmpty()) {
            return false;
        }
        String rack = context.ranking().rackOf(context.self());
        Home ofRack = rack.isEmpty() ? null : homes.get(new Key(grant.digest(), rack));
        if (ofRack == null) {
            return false;
        }
        ofRack.granted(from, grant);
        return true;
    }

    void bye(MemberId from, Digest digest) {
        homes.forEach((key, home) -> {
            if (key.digest.equals(digest)) {
                home.bye(from);
            }
        });
    }

    void need(PullMessage.Need need) {
        List<MemberId> order = context.ranking().order(RegistryHome.rendezvousKey(need.registry()), "", 1);
        if (order.isEmpty()) {
            return;
        }
        if (!order.getFirst().equals(context.self())) {
            if (need.hops() < SwarmLimits.HOPS_MAX) {
                context.send(order.getFirst(), need.onward());
            }
            return;
        }
        if (registryHomes.size() < REGISTRIES_MAX || registryHomes.containsKey(need.registry())) {
            registryHomes
                    .computeIfAbsent(need.registry(), name -> new RegistryHome(context, name))
                    .need(need);
        }
    }

    void allowed(PullMessage.Allow allow) {
        Home home = homes.get(new Key(allow.digest(), ""));
        if (home != null) {
            home.allowed(allow);
        }
    }

    void undelivered(MemberId member) {
        homes.values().forEach(home -> home.undelivered(member));
    }

    void down(MemberId member) {
        takeover.down(member).forEach(this::report);
        undelivered(member);
        homes.values().forEach(home -> home.down(member));
    }

    void tick() {
        takeover.tick().forEach(this::report);
        new ArrayList<>(homes.values()).forEach(Home::tick);
        homes.values().removeIf(Home::isOver);
        registryHomes.values().forEach(RegistryHome::tick);
        registryHomes.values().removeIf(RegistryHome::isOver);
    }
}
