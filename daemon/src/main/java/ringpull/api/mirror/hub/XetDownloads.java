package ringpull.api.mirror.hub;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.LongSupplier;
import ringpull.api.mirror.exchange.BlobAnswer;
import ringpull.api.mirror.exchange.FetchChanges;
import ringpull.api.mirror.exchange.Refusal;
import ringpull.catalog.grant.GrantedBlob;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reason;
import ringpull.core.limits.Caches;
import ringpull.fetch.BlobRequest;
import ringpull.fetch.Blobs;
import ringpull.fetch.Fetch;

/** The running downloads of Xet clients on this node. Thread-safe. */
final class XetDownloads {
    /** Clients refuse to download a larger file over plain HTTP. */
    static final long PLAIN_BYTES_MAX = 50_000_000_000L;

    /** For a smaller file, the further requests cost more than the protocol saves. */
    private static final long BYTES_MIN = 1 << 20;

    /** A loader downloads this many files at a time. */
    private static final int FILES_AT_ONCE = 8;

    private static final int DOWNLOADS_MAX = 16_384;
    private static final Duration DOWNLOAD_IDLE = Duration.ofHours(6);

    /** A client whose URL has expired requests a new one. */
    private static final int URLS_MAX = 1024;

    private static final Duration URL_IDLE = Duration.ofMinutes(15);

    /** The limit on records of all downloads, enough for 1 TiB. Further xorbs wait until their blob is verified. */
    private static final int EARLY_XORBS_MAX = 65_536;

    private static final Duration STORE_FULL = Duration.ofMinutes(15);

    private final UUID secret = UUID.randomUUID();
    private final Map<String, EarlyXorbs> downloads;
    private final Map<String, XetTicket> urls;
    private final Set<Fetch> withGrant = ConcurrentHashMap.newKeySet();
    private final LongSupplier nanoTime;
    private volatile long fullUntilNanos;

    XetDownloads(LongSupplier nanoTime) {
        this.nanoTime = nanoTime;
        downloads = Caches.map(DOWNLOADS_MAX, DOWNLOAD_IDLE, nanoTime);
        urls = Caches.map(URLS_MAX, URL_IDLE, nanoTime);
        fullUntilNanos = nanoTime.getAsLong();
    }

    /**
     * Whether a client should use Xet for a file. Xet is served only from the store, whereas plain HTTP can bypass a full one.
     */
    boolean isWorthwhile(long sizeBytes, boolean isStored, long storeBytes) {
        boolean fits = sizeBytes <= storeBytes / FILES_AT_ONCE && nanoTime.getAsLong() - fullUntilNanos >= 0;
        return sizeBytes >= BYTES_MIN && (isStored || fits);
    }

    /** Makes the next downloads use plain HTTP where they can. */
    void storeIsFull() {
        fullUntilNanos = nanoTime.getAsLong() + STORE_FULL.toNanos();
    }

    /** Registers a download that may receive bytes before they are verified, and returns its name. */
    String begin() {
        String name = UUID.randomUUID().toString();
        downloads.put(name, new EarlyXorbs());
        return name;
    }

    /** Returns what a download has received early, and renews its lifetime. */
    EarlyXorbs early(XetTicket ticket) throws Refusal {
        if (ticket.download().equals(XetTicket.VERIFIED_ONLY)) {
            EarlyXorbs none = new EarlyXorbs();
            var _ = none.closeAndPeek();
            return none;
        }
        EarlyXorbs early = downloads.get(ticket.download());
        if (early == null) {
            throw HubRefusals.startOver(
                    Reason.STOPPED,
                    "the download of " + ticket
                            + " began before the daemon restarted, or has been idle for hours, so its"
                            + " bytes cannot be verified: load the file again");
        }
        downloads.put(ticket.download(), early);
        return early;
    }

    boolean mayRecordMore() {
        return List.copyOf(downloads.values()).stream()
                        .mapToInt(EarlyXorbs::count)
                        .sum()
                < EARLY_XORBS_MAX;
    }

    /** Returns the secret that stands for a ticket in the URLs of xorbs, which clients request without a token. */
    String key(XetTicket ticket) {
        String key = Digest.of((ticket.token() + " " + secret).getBytes(StandardCharsets.US_ASCII))
                .hex();
        urls.put(key, ticket);
        return key;
    }

    Optional<XetTicket> ticket(String key) {
        Optional<XetTicket> ticket = Optional.ofNullable(urls.get(key));
        ticket.ifPresent(known -> urls.put(key, known));
        return ticket;
    }

    /** Lets the download of a private blob use the client's grant to its end, also between two requests of the client. */
    void keepGrant(Blobs blobs, BlobRequest request, Fetch fetch) throws IOException, InterruptedException {
        if (!(blobs instanceof GrantedBlob granted) || !withGrant.add(fetch)) {
            return;
        }
        GrantedBlob kept = granted.reopen();
        var _ = FetchChanges.onEnd(fetch, () -> {
            kept.close();
            withGrant.remove(fetch);
        });
        BlobAnswer.release(kept.deliver(request));
    }

    /**
     * The bytes that one Xet download has received before their blob was verified. Its client checks nothing and never starts over, so
     * it gets the end of the file only when all of these are confirmed, and no unverified bytes afterwards. Thread-safe.
     */
    static final class EarlyXorbs {
        private final Deque<Sent> sent = new ArrayDeque<>();
        private boolean closed;

        /** @param hash of the bytes as they were sent */
        record Sent(ByteRange bytes, Digest hash, Fetch from) {
            /** If the download that sent these bytes was verified, they are correct. Otherwise their hash is compared. */
            boolean matches(BlobFile verified) throws IOException {
                return from.isVerified() || verified.hash(bytes).equals(hash);
            }
        }

        /** Records bytes before their response is completed. Returns false if it must not be completed. */
        synchronized boolean add(Sent early) {
            if (!closed) {
                sent.add(early);
            }
            return !closed || early.from.isVerified();
        }

        synchronized boolean isOpen() {
            return !closed;
        }

        /** Accepts no more bytes, and returns the first that are not confirmed yet. */
        synchronized Optional<Sent> closeAndPeek() {
            closed = true;
            return Optional.ofNullable(sent.peek());
        }

        synchronized void confirm(Sent verified) {
            sent.remove(verified);
        }

        synchronized int count() {
            return sent.size();
        }
    }
}
