package ringpull.api.mirror;

import io.netty.handler.codec.http.DefaultHttpHeaders;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.codec.http.HttpMethod;
import io.netty.handler.codec.http.HttpRequest;
import io.netty.handler.codec.http.HttpResponseStatus;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import ringpull.catalog.signature.SignatureVerdict;
import ringpull.core.blob.Reason;
import ringpull.core.text.SafeText;

/**
 * The question of containerd's image verifier: may this image be pulled? It comes over the mirror's port, because the verifier is
 * a shell script. The answer is 200 or 403, with one line of text.
 */
record VerifierRequest(String name, String digest) {
    static Optional<VerifierRequest> of(HttpRequest request) {
        HttpHeaders headers = request.headers();
        return request.decoderResult().isSuccess()
                        && request.method().equals(HttpMethod.GET)
                        && request.uri().equals("/verify")
                ? Optional.of(
                        new VerifierRequest(headers.get("Ringpull-Image", ""), headers.get("Ringpull-Digest", "")))
                : Optional.empty();
    }

    void answer(Reply reply, AnswerRecord record, MirrorContext parts) throws ClientGone, InterruptedException {
        Optional<SignatureVerdict> verdict = parts.signatures().isEmpty()
                ? Optional.empty()
                : parts.signatures().get().images().forRuntime(name, digest);
        boolean refuses = verdict.filter(SignatureVerdict::refuses).isPresent();
        HttpResponseStatus status = refuses ? HttpResponseStatus.FORBIDDEN : HttpResponseStatus.OK;
        String text = verdict.map(known -> refuses ? known.refusal(name) : known.toString())
                .orElse("no policy covers it");
        record.asked(this);
        verdict.ifPresent(record::signature);
        record.count(null, status.code(), refuses ? Reason.UNSIGNED : Reason.OK, "");
        reply.whole(
                status,
                new DefaultHttpHeaders().set(HttpHeaderNames.CONTENT_TYPE, "text/plain; charset=utf-8"),
                (SafeText.line(text) + "\n").getBytes(StandardCharsets.UTF_8),
                false);
    }
}
