package ringpull.node;

import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Predicate;
import ringpull.host.os.NetworkAdapter;
import ringpull.transport.session.Session;

/**
 * Resolves {@code [peer] rdma} to rails. Nodes pair their rails by position, so a rail keeps its position while it is
 * missing or down. Each entry's first adapter has the entry's position. Not thread-safe.
 */
final class RailTable {
    private final Predicate<InetAddress> isOnDevice;
    private final List<Slot> slots = new ArrayList<>();
    private final List<String> entries;

    /**
     * @param entry the value in {@code [peer] rdma} that selects this rail
     * @param adapter as it was last seen; empty if the entry has never selected one
     */
    record Slot(String entry, Optional<NetworkAdapter> adapter) {}

    RailTable(List<String> entries, Predicate<InetAddress> isOnDevice) {
        this.entries = entries;
        this.isOnDevice = isOnDevice;
        entries.forEach(entry -> slots.add(new Slot(entry, Optional.empty())));
    }

    /** Returns the rails by position, given the host's current addresses. */
    List<Slot> update(List<NetworkAdapter> host) {
        slots.replaceAll(slot -> new Slot(
                slot.entry,
                slot.adapter.map(old -> NetworkAdapter.select(slot.entry, host).stream()
                        .filter(now ->
                                now.name().equals(old.name()) || now.address().equals(old.address()))
                        .findFirst()
                        .orElse(new NetworkAdapter(old.name(), old.subnet(), false)))));
        for (int position = 0; position < entries.size(); position++) {
            if (slots.get(position).adapter.isEmpty()) {
                String entry = entries.get(position);
                slots.set(
                        position,
                        new Slot(
                                entry,
                                NetworkAdapter.select(entry, host).stream()
                                        .filter(this::isRail)
                                        .findFirst()));
            }
        }
        for (String entry : entries) {
            for (NetworkAdapter adapter : NetworkAdapter.select(entry, host)) {
                if (slots.size() < Session.RDMA_MAX && !has(adapter) && isRail(adapter)) {
                    slots.add(new Slot(entry, Optional.of(adapter)));
                }
            }
        }
        return List.copyOf(slots);
    }

    private boolean has(NetworkAdapter adapter) {
        return slots.stream().anyMatch(slot -> slot.adapter.equals(Optional.of(adapter)));
    }

    /** A network may also contain ordinary interfaces. */
    private boolean isRail(NetworkAdapter adapter) {
        return isOnDevice.test(adapter.address());
    }
}
