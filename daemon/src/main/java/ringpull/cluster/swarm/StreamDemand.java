package ringpull.cluster.swarm;

/**
 * The origin streams that a puller asks for, because it has measured that they raise its rate or is trying whether they do.
 *
 * @param streams 0 if the puller has not read from the origin
 * @param nanosPerChunk the time that one stream takes for a chunk; 0 if unknown
 */
public record StreamDemand(int streams, long nanosPerChunk) {
    public static final StreamDemand NONE = new StreamDemand(0, 0);

    boolean isForSeveral() {
        return streams > 1;
    }
}
