package ringpull.host.unpack;

import java.io.IOException;
import java.util.Optional;

/**
 * How far the unpacker is with an image.
 *
 * @param snapshots the number of layers, from the bottom, that have a snapshot
 * @param progress a number that changes unless the extractor hangs
 * @param declined why the next layer gets no snapshot; empty while it may get one
 */
public record UnpackState(int snapshots, long progress, Optional<Decline> declined) {
    private static final int DETAIL_CHARS_MAX = 500;

    public record Decline(Outcome outcome, String detail) {}

    public static UnpackState refused(Decline why) {
        return new UnpackState(0, 0, Optional.of(why));
    }

    String line() {
        return snapshots + " " + progress
                + declined.map(why -> " " + why.outcome.name() + " "
                                + why.detail.substring(0, Math.min(why.detail.length(), DETAIL_CHARS_MAX)))
                        .orElse("");
    }

    static UnpackState parse(String line) throws IOException {
        String[] fields = line.split(" ", 4);
        try {
            return new UnpackState(
                    Integer.parseInt(fields[0]),
                    Long.parseLong(fields[1]),
                    fields.length == 2
                            ? Optional.empty()
                            : Optional.of(new Decline(Outcome.valueOf(fields[2]), fields[3])));
        } catch (IllegalArgumentException | IndexOutOfBoundsException e) {
            throw new IOException("the unpacker is of another version: restart it", e);
        }
    }
}
