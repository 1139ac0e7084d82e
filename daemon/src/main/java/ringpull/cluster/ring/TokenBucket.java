package ringpull.cluster.ring;

/** A token bucket with a refill rate per second and a maximum burst size. */
final class TokenBucket {
    private final long perSecond;
    private final long capacity;
    private double tokens;
    private long filledAtNanos;

    TokenBucket(long perSecond, long capacity) {
        this.perSecond = perSecond;
        this.capacity = capacity;
        tokens = (double) capacity;
    }

    /** Returns the tokens available now; negative if the bucket is overdrawn. */
    long available(long nowNanos) {
        tokens = Math.min((double) capacity, tokens + (double) perSecond * (nowNanos - filledAtNanos) / Time.SECONDS);
        filledAtNanos = nowNanos;
        return (long) tokens;
    }

    void spend(long amount) {
        tokens -= (double) amount;
    }
}
