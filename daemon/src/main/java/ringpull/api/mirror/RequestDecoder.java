package ringpull.api.mirror;

import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.HttpDecoderConfig;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpHeadersFactory;
import io.netty.handler.codec.http.HttpRequestDecoder;
import io.netty.handler.codec.http.TooLongHttpHeaderException;

/** Decodes requests, within limits on their size. */
final class RequestDecoder extends HttpRequestDecoder {
    /** A parsed header takes about a hundred bytes of heap, however short it is on the wire. */
    static final int HEADERS_MAX = 100;

    RequestDecoder() {
        super(new HttpDecoderConfig()
                .setMaxInitialLineLength(MirrorServer.REQUEST_LINE_BYTES_MAX)
                .setMaxHeaderSize(MirrorServer.HEADER_BYTES_MAX)
                .setHeadersFactory(new Factory())
                .setTrailersFactory(new Factory()));
    }

    private static final class Factory implements HttpHeadersFactory {
        @Override
        public HttpHeaders newHeaders() {
            return new CountedHeaders();
        }

        @Override
        public HttpHeaders newEmptyHeaders() {
            return new CountedHeaders();
        }
    }

    private static final class CountedHeaders extends DefaultHttpHeaders {
        @Override
        public HttpHeaders add(CharSequence name, Object value) {
            if (size() >= HEADERS_MAX) {
                throw new TooLongHttpHeaderException("a request may have at most " + HEADERS_MAX + " headers");
            }
            return super.add(name, value);
        }
    }
}
