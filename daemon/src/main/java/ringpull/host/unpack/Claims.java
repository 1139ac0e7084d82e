package ringpull.host.unpack;

import java.util.ArrayList;
import java.util.List;
import ringpull.core.blob.Digest;

/** Divides snapshots, disk space and extractors among the images in progress. Thread-safe. */
final class Claims {
    /** With two, prefetching always leaves one for a pull. */
    private static final int EXTRACTORS_MAX = 2;

    /** Its monitor also guards the fields of each claim. */
    private final List<Claim> all = new ArrayList<>();

    Claim open(String namespace) {
        synchronized (all) {
            all.add(new Claim(namespace));
            return all.getLast();
        }
    }

    /** The share of one image. */
    final class Claim implements AutoCloseable {
        private final String namespace;
        private List<Digest> snapshots = List.of();
        private long reservedBytes;
        private boolean hasExtractor;

        private Claim(String namespace) {
            this.namespace = namespace;
        }

        /** Returns false if another image will make the first of these. A chainID covers all layers below, so the first decides. */
        boolean takeSnapshots(List<Digest> chainIds) {
            synchronized (all) {
                snapshots = List.of();
                if (all.stream()
                        .anyMatch(other ->
                                other.namespace.equals(namespace) && other.snapshots.contains(chainIds.getFirst()))) {
                    return false;
                }
                snapshots = chainIds;
                return true;
            }
        }

        /** Replaces the reservation, unless it would grow and all together would exceed the spare bytes. */
        boolean reserve(long bytes, long spareBytes) {
            synchronized (all) {
                if (bytes > reservedBytes && bytes > spareBytes - othersBytes()) {
                    return false;
                }
                reservedBytes = bytes;
                return true;
            }
        }

        /** The space that the other images have reserved. */
        long othersBytes() {
            synchronized (all) {
                return all.stream().mapToLong(claim -> claim.reservedBytes).sum() - reservedBytes;
            }
        }

        boolean takeExtractor() {
            synchronized (all) {
                hasExtractor = all.stream().filter(claim -> claim.hasExtractor).count() < EXTRACTORS_MAX;
                return hasExtractor;
            }
        }

        @Override
        public void close() {
            synchronized (all) {
                all.remove(this);
            }
        }
    }
}
