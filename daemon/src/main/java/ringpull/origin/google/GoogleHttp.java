package ringpull.origin.google;

import com.google.api.client.http.HttpTransport;
import com.google.api.client.http.LowLevelHttpRequest;
import com.google.api.client.http.LowLevelHttpResponse;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import ringpull.origin.bucket.CloudHttp;
import ringpull.origin.http.HttpBody;

/** Sends the requests of Google's library with {@link CloudHttp}, so that they use the same proxies and CAs as all others. */
final class GoogleHttp extends HttpTransport {
    private final CloudHttp http;

    /** A failure that is no refusal. */
    static final class Unanswered extends IOException {
        Unanswered(IOException cause) {
            super(cause.getMessage(), cause);
        }
    }

    GoogleHttp(CloudHttp http) {
        this.http = http;
    }

    @Override
    protected LowLevelHttpRequest buildRequest(String method, String url) {
        return new LowLevelHttpRequest() {
            private final Map<String, String> headers = new HashMap<>();

            @Override
            public void addHeader(String name, String value) {
                if (!name.equalsIgnoreCase("Accept-Encoding")) {
                    headers.put(name, value);
                }
            }

            @Override
            @SuppressWarnings("deprecation") // the library has no other type for a body
            public LowLevelHttpResponse execute() throws IOException {
                Optional<HttpBody> body = Optional.empty();
                if (getStreamingContent() != null) {
                    ByteArrayOutputStream bytes = new ByteArrayOutputStream();
                    getStreamingContent().writeTo(bytes);
                    body = Optional.of(new HttpBody(
                            Objects.toString(getContentType(), ""),
                            bytes.size(),
                            () -> new ByteArrayInputStream(bytes.toByteArray())));
                }
                try {
                    return new Response(http.send(method, url, headers, body));
                } catch (IOException e) {
                    throw new Unanswered(e);
                }
            }
        };
    }

    /** It lists no headers, so the library follows no redirect. */
    private static final class Response extends LowLevelHttpResponse {
        private final CloudHttp.Reply reply;

        Response(CloudHttp.Reply reply) {
            this.reply = reply;
        }

        @Override
        public InputStream getContent() {
            return new ByteArrayInputStream(reply.body());
        }

        @Override
        public @Nullable String getContentEncoding() {
            return null;
        }

        @Override
        public long getContentLength() {
            return reply.body().length;
        }

        @Override
        public String getContentType() {
            return reply.header("content-type");
        }

        @Override
        public @Nullable String getStatusLine() {
            return null;
        }

        @Override
        public int getStatusCode() {
            return reply.status();
        }

        @Override
        public @Nullable String getReasonPhrase() {
            return null;
        }

        @Override
        public int getHeaderCount() {
            return 0;
        }

        @Override
        public String getHeaderName(int index) {
            throw new IndexOutOfBoundsException(index);
        }

        @Override
        public String getHeaderValue(int index) {
            throw new IndexOutOfBoundsException(index);
        }
    }
}
