package ringpull.api.mirror.exchange;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import ringpull.api.mirror.Content;
import ringpull.api.mirror.RawClient;

/**
 * Fetches one blob as containerd does: a truncated body is resumed at its last offset, first at the mirror;
 * an error sends it upstream for the rest; a reset, or three resumes in a row without a byte, fail the pull.
 */
final class ResumingClient {
    private static final int EMPTY_RESUMES_MAX = 3;

    private final InetSocketAddress mirror;
    private final String path;
    private final Content upstream;
    private final int timeoutMillis;
    private final List<Integer> statuses = new ArrayList<>();

    /** @param timeoutMillis the timeout before headers or between bytes */
    ResumingClient(InetSocketAddress mirror, String path, Content upstream, int timeoutMillis) {
        this.mirror = mirror;
        this.path = path;
        this.upstream = upstream;
        this.timeoutMillis = timeoutMillis;
    }

    /** The statuses of the mirror's responses, in order. */
    List<Integer> statuses() {
        return statuses;
    }

    byte[] pull() throws IOException {
        ByteArrayOutputStream pulled = new ByteArrayOutputStream();
        int emptyResumes = 0;
        while (pulled.size() < upstream.bytes().length) {
            try (RawClient client = new RawClient(mirror, timeoutMillis, 0)) {
                String[] range =
                        pulled.size() == 0 ? new String[0] : new String[] {"Range: bytes=" + pulled.size() + "-"};
                client.get(path, range);
                RawClient.Head head = client.readHead();
                statuses.add(head.status());
                if (head.status() >= 400) {
                    pulled.writeBytes(upstream.slice(pulled.size(), upstream.bytes().length));
                    break;
                }
                int before = pulled.size();
                byte[] body = client.read(Integer.parseInt(head.header("content-length")));
                pulled.writeBytes(body);
                emptyResumes = pulled.size() > before ? 0 : emptyResumes + 1;
                if (emptyResumes == EMPTY_RESUMES_MAX) {
                    throw new IOException("the pull fails: no progress");
                }
            }
        }
        return pulled.toByteArray();
    }
}
