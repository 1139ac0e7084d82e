package ringpull.bench;

import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicLong;

/** The round trips to a {@link FarServer} during one pull. */
final class Timeline {
    private static final long TRIP_NANOS = FarServer.ROUND_TRIP.toNanos();

    private final Queue<Trip> trips = new ConcurrentLinkedQueue<>();

    /** A handshake, or a request with its response. */
    static final class Trip {
        private final long startNanos = System.nanoTime();
        private final String text;
        private final Optional<FarServer.Request> request;
        private final AtomicLong bytes = new AtomicLong();
        private volatile long endNanos = startNanos + TRIP_NANOS;

        private Trip(String text, Optional<FarServer.Request> request) {
            this.text = text;
            this.request = request;
        }

        void sending(int count) {
            bytes.addAndGet(count);
            endNanos = System.nanoTime();
        }
    }

    /**
     * The figures of one pull.
     *
     * @param trips the length of the longest chain of round trips that do not overlap
     * @param containerdRequests the requests that containerd itself sent to the registry
     * @param lines one line for each round trip, with its start and end in milliseconds
     */
    record Pull(double seconds, int trips, long requests, long bytes, long containerdRequests, List<String> lines) {}

    void handshake(String client, String protocol) {
        trips.add(new Trip(client + " " + protocol + " handshake", Optional.empty()));
    }

    Trip request(String client, FarServer.Request request, int status) {
        String text =
                String.join(" ", client, request.method(), request.host() + request.path(), request.header("range"));
        Trip trip = new Trip(text.strip() + " -> " + status, Optional.of(request));
        trips.add(trip);
        return trip;
    }

    /** Returns the bytes of all responses' bodies so far. */
    long bytes() {
        return trips.stream().mapToLong(trip -> trip.bytes.get()).sum();
    }

    /** Evaluates the round trips that had ended when the pull did. */
    Pull pull(long startNanos, double seconds) {
        long endNanos = startNanos + (long) (seconds * 1e9);
        List<Trip> during = trips.stream()
                .filter(trip -> trip.startNanos + TRIP_NANOS <= endNanos)
                .sorted(Comparator.comparingLong(trip -> trip.startNanos))
                .toList();
        int serial = 0;
        long free = Long.MIN_VALUE;
        for (Trip trip : during) {
            if (trip.startNanos >= free) {
                serial++;
                free = trip.startNanos + TRIP_NANOS;
            }
        }
        List<FarServer.Request> requests =
                during.stream().flatMap(trip -> trip.request.stream()).toList();
        return new Pull(
                seconds,
                serial,
                requests.size(),
                during.stream().mapToLong(trip -> trip.bytes.get()).sum(),
                requests.stream().filter(Timeline::isFromContainerdToRegistry).count(),
                during.stream().map(trip -> line(trip, startNanos)).toList());
    }

    private static boolean isFromContainerdToRegistry(FarServer.Request request) {
        return request.host().equals(FarRegistry.NAME)
                && request.header("user-agent").startsWith("containerd/");
    }

    private static String line(Trip trip, long startNanos) {
        return Bench.format(
                "%7.0f %7.0f  %s",
                (trip.startNanos - startNanos) / 1e6,
                (trip.endNanos - startNanos) / 1e6,
                trip.text.replaceAll("([0-9a-f]{6})[0-9a-f]{34,}", "$1"));
    }
}
