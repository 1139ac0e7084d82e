package ringpull.origin.s3;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import ringpull.origin.bucket.CloudHttp;
import ringpull.origin.http.HttpBody;
import ringpull.origin.http.HttpEnvironment;
import ringpull.origin.url.StoreError;
import software.amazon.awssdk.http.AbortableInputStream;
import software.amazon.awssdk.http.ExecutableHttpRequest;
import software.amazon.awssdk.http.HttpExecuteRequest;
import software.amazon.awssdk.http.HttpExecuteResponse;
import software.amazon.awssdk.http.SdkHttpClient;
import software.amazon.awssdk.http.SdkHttpRequest;
import software.amazon.awssdk.http.SdkHttpResponse;

/** Sends the requests of the AWS SDK with {@link CloudHttp}, so that they use the same proxies as all others. Thread-safe. */
final class AwsHttp implements SdkHttpClient {

    private static final Set<String> SET_BY_CLIENT = Set.of("host", "content-length");

    private final CloudHttp http;

    AwsHttp(HttpEnvironment httpEnvironment) {
        http = new CloudHttp(httpEnvironment);
    }

    CloudHttp plain() {
        return http;
    }

    /**
     * Trusts the CAs in {@code AWS_CA_BUNDLE}, as the AWS CLI does, or else the host's CAs.
     *
     * @throws IllegalArgumentException if the variables name a proxy that cannot be used
     */
    static HttpEnvironment environment(Map<String, String> variables) {
        Map<String, String> all = new HashMap<>(variables);
        Optional.ofNullable(all.get("AWS_CA_BUNDLE")).ifPresent(bundle -> all.put("SSL_CERT_FILE", bundle));
        return CloudHttp.environment(all);
    }

    @Override
    public ExecutableHttpRequest prepareRequest(HttpExecuteRequest request) {
        return new ExecutableHttpRequest() {
            @Override
            public HttpExecuteResponse call() throws IOException {
                return send(request);
            }

            @Override
            public void abort() {
                // The pool has its own timeouts.
            }
        };
    }

    private HttpExecuteResponse send(HttpExecuteRequest request) throws IOException {
        SdkHttpRequest head = request.httpRequest();
        Map<String, String> headers = new HashMap<>();
        head.forEachHeader((name, values) -> {
            if (!SET_BY_CLIENT.contains(name.toLowerCase(Locale.ROOT))) {
                headers.put(name, String.join(",", values));
            }
        });
        long lengthBytes =
                Long.parseLong(head.firstMatchingHeader("Content-Length").orElse("-1"));
        Optional<HttpBody> body =
                request.contentStreamProvider().map(content -> new HttpBody("", lengthBytes, content::newStream));
        CloudHttp.Reply reply =
                http.sendOnce(head.method().name(), head.getUri().toString(), headers, body);
        HttpExecuteResponse.Builder response = HttpExecuteResponse.builder()
                .response(SdkHttpResponse.builder()
                        .statusCode(reply.status())
                        .headers(reply.headers())
                        .build());
        if (!head.method().name().equals("HEAD")) {
            // The SDK parses an error, whose message may quote the request.
            byte[] content = reply.status() < 400
                    ? reply.body()
                    : StoreError.withoutSecrets(
                                    reply.text(), head.encodedQueryParameters().orElse(""), headers)
                            .getBytes(StandardCharsets.UTF_8);
            response.responseBody(AbortableInputStream.create(new ByteArrayInputStream(content)));
        }
        return response.build();
    }

    @Override
    public void close() {
        http.close();
    }
}
