package ringpull.catalog.tag;

import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Source;
import ringpull.origin.Origin;
import ringpull.origin.OriginException;
import ringpull.origin.OriginStream;
import ringpull.origin.memory.MemoryOrigin;

/** An origin in memory that can refuse repositories, delete tags and fail. */
public final class GatedOrigin implements Origin {
    public final MemoryOrigin content = new MemoryOrigin();
    public final Set<Source> denied = ConcurrentHashMap.newKeySet();
    public final Set<String> deleted = ConcurrentHashMap.newKeySet();
    public final AtomicInteger requests = new AtomicInteger();

    /** 429 or 503 while the origin fails, otherwise 0. */
    public volatile int outage;

    private void admit(Source repository) throws OriginException {
        requests.incrementAndGet();
        if (outage != 0) {
            throw OriginException.ofStatus(outage, Integer.toString(outage), Duration.ZERO);
        }
        if (denied.contains(repository)) {
            throw new OriginException.Denied("401");
        }
    }

    @Override
    public TagAnswer resolve(Source repository, String tag) throws OriginException {
        admit(repository);
        if (deleted.contains(tag)) {
            throw new OriginException.NotFound("404");
        }
        return content.resolve(repository, tag);
    }

    @Override
    public OriginStream open(Source repository, ContentKind kind, Digest digest, long offsetBytes)
            throws OriginException {
        admit(repository);
        return content.open(repository, kind, digest, offsetBytes);
    }

    @Override
    public OriginStream openRun(Source repository, Digest digest, ByteRange run) throws OriginException {
        admit(repository);
        return content.openRun(repository, digest, run);
    }

    @Override
    public void close() {}
}
