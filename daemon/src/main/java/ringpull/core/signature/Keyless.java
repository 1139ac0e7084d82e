package ringpull.core.signature;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.google.common.collect.Iterables;
import dev.sigstore.VerificationOptions;
import dev.sigstore.bundle.Bundle;
import dev.sigstore.bundle.BundleParseException;
import dev.sigstore.fulcio.client.FulcioVerificationException;
import dev.sigstore.fulcio.client.FulcioVerifier;
import dev.sigstore.rekor.client.ImmutableInclusionProof;
import dev.sigstore.rekor.client.ImmutableRekorEntry;
import dev.sigstore.rekor.client.ImmutableVerification;
import dev.sigstore.rekor.client.RekorEntry;
import dev.sigstore.rekor.client.RekorVerificationException;
import dev.sigstore.rekor.client.RekorVerifier;
import dev.sigstore.strings.StringMatcher;
import dev.sigstore.timestamp.client.ImmutableTimestampResponse;
import dev.sigstore.timestamp.client.TimestampException;
import dev.sigstore.timestamp.client.TimestampResponse;
import dev.sigstore.timestamp.client.TimestampVerificationException;
import dev.sigstore.timestamp.client.TimestampVerifier;
import dev.sigstore.trustroot.CertificateAuthority;
import dev.sigstore.trustroot.ImmutableTransparencyLog;
import dev.sigstore.trustroot.SigstoreConfigurationException;
import dev.sigstore.trustroot.SigstoreTrustedRoot;
import dev.sigstore.trustroot.TransparencyLog;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.StringReader;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.Date;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import ringpull.core.blob.Digest;
import ringpull.core.config.Policy;
import ringpull.core.config.PolicyPattern;
import ringpull.core.files.TextFile;

/**
 * Verifies Sigstore's keyless signatures against a trusted root in a file. Only this class uses sigstore-java. Immutable.
 *
 * <p>The library verifies the certificate, the log entry and the timestamps. Its own {@code KeylessVerifier} cannot combine them
 * here: it rejects cosign's statements, whose subjects have no name, does not require any proof of the signing time, and accepts
 * the key of a log that has been retired.
 */
final class Keyless {
    private static final int ROOT_BYTES_MAX = 1 << 20;
    private static final int TIMESTAMPS_MAX = 32;

    /** Rekor 1 begins a checkpoint with the name of its machine and the number of its tree. */
    private static final Pattern FIRST_VERSION = Pattern.compile(".* - \\d+\n");

    /** The kinds of log entries, by kind and version. */
    private static final Map<String, EntryForm> FORMS = Map.of(
            "hashedrekord 0.0.1",
                    new EntryForm(false, "/data/hash/value", "/signature/content", "/signature/publicKey/content"),
            "dsse 0.0.1",
                    new EntryForm(true, "/payloadHash/value", "/signatures/0/signature", "/signatures/0/verifier"),
            "hashedrekord 0.0.2",
                    new EntryForm(
                            false,
                            "/hashedRekordV002/data/digest",
                            "/hashedRekordV002/signature/content",
                            "/hashedRekordV002/signature/verifier/x509Certificate/rawBytes"),
            "dsse 0.0.2",
                    new EntryForm(
                            true,
                            "/dsseV002/payloadHash/digest",
                            "/dsseV002/signatures/0/content",
                            "/dsseV002/signatures/0/verifier/x509Certificate/rawBytes"));

    /**
     * Where an entry states what was logged.
     *
     * @param hashesPayload whether its hash is of the payload, and not of the whole signed message
     */
    private record EntryForm(boolean hashesPayload, String hash, String signature, String certificate) {}

    private final String identity;
    private final String issuer;
    private final SigstoreTrustedRoot root;

    private final TimestampVerifier timestamps;
    private final FulcioVerifier certificates;

    Keyless(Policy policy) throws IOException {
        identity = policy.identity().orElseThrow();
        issuer = policy.issuer().orElseThrow();
        Path file = policy.trustedRoot().orElseThrow();
        byte[] json = TextFile.read(file, ROOT_BYTES_MAX).getBytes(StandardCharsets.UTF_8);
        try {
            // The library would ignore everything after the first document.
            StrictJson.object(json, "the file");
        } catch (SignatureInvalid e) {
            throw new IOException(
                    file
                            + " is not one JSON document: if it has a trusted root on each line, as from gh"
                            + " attestation trusted-root, keep only the line of the signer's Sigstore",
                    e);
        }
        try {
            root = SigstoreTrustedRoot.from(new ByteArrayInputStream(json));
            certificates = FulcioVerifier.newFulcioVerifier(root);

            timestamps = TimestampVerifier.newTimestampVerifier(root);
        } catch (SigstoreConfigurationException | GeneralSecurityException | RuntimeException e) {
            throw new IOException(file + " is not a trusted root of Sigstore: " + e.getMessage(), e);
        }
        if (root.getCAs().isEmpty()
                || root.getTLogs().isEmpty()
                || root.getCTLogs().isEmpty()) {
            throw new IOException(
                    file + " must list a certificate authority, a transparency log and a certificate transparency log");
        }
    }

    /** Returns who has signed. */
    String verify(Envelope envelope) throws SignatureInvalid {
        X509Certificate leaf = envelope.chain().getFirst();
        try {
            if (!Signers.isValid(leaf.getPublicKey(), envelope.message(), envelope.signature())) {
                throw new SignatureInvalid("it does not match its own certificate");
            }
            certificates.verifySigningCertificate(
                    CertificateFactory.getInstance("X.509").generateCertPath(List.of(leaf)));
            List<Instant> times =
                    envelope.bundle().isPresent() ? verifyBundle(envelope, leaf) : List.of(verifyLayer(envelope, leaf));
            for (Instant time : times) {
                checkChain(leaf, time);
            }
            String name = Signers.names(leaf).getFirst();
            if (!PolicyPattern.matches(identity, name)) {
                throw new SignatureInvalid("it is by " + name + ", not by " + identity);
            }
            if (!VerificationOptions.CertificateMatcher.fulcio()
                    .subjectAlternativeName(StringMatcher.string(name))
                    .issuer(StringMatcher.string(issuer))
                    .build()
                    .test(leaf)) {
                throw new SignatureInvalid("it is by " + name + ", but from another issuer than " + issuer);
            }
            return name + " (" + issuer + ")";
        } catch (BundleParseException
                | RekorVerificationException
                | FulcioVerificationException
                | GeneralSecurityException
                | IOException
                | RuntimeException e) {
            // The library reports some malformed input with unchecked exceptions.
            throw new SignatureInvalid("it is not a valid keyless signature: "
                    + String.valueOf(e.getMessage()).replace('\n', ' '));
        }
    }

    /** Returns the signed times, at least one. */
    private List<Instant> verifyBundle(Envelope envelope, X509Certificate leaf)
            throws BundleParseException, RekorVerificationException, SignatureInvalid {
        Bundle bundle =
                Bundle.from(new StringReader(new String(envelope.bundle().orElseThrow(), StandardCharsets.UTF_8)));
        RekorEntry entry = bundle.getEntries().stream()
                .filter(one -> TransparencyLog.find(
                                root.getTLogs(), HexFormat.of().parseHex(one.getLogID()))
                        .isPresent())
                .findFirst()
                .orElseThrow(() -> new SignatureInvalid("its transparency log is not in the trusted root"));
        List<Instant> times = signedTimes(bundle, entry, envelope.signature());
        verifyEntry(entry, log(entry.getLogID(), times.getFirst()));
        checkLogged(Base64.getDecoder().decode(entry.getBody()), envelope, leaf);
        return times;
    }

    /** A timestamp that the trusted root does not verify is left out: the root need not list the signer's timestamp authority. */
    private List<Instant> signedTimes(Bundle bundle, RekorEntry entry, byte[] signature) throws SignatureInvalid {
        List<Instant> times = new ArrayList<>();
        // The log's time counts only if the log has signed it.
        if (!Objects.toString(entry.getVerification().getSignedEntryTimestamp(), "")
                .isEmpty()) {
            times.add(entry.getIntegratedTimeInstant());
        }
        String failure = "";
        for (Bundle.Timestamp encoded : Iterables.limit(bundle.getTimestamps(), TIMESTAMPS_MAX)) {
            try {
                TimestampResponse stamp = ImmutableTimestampResponse.builder()
                        .encoded(encoded.getRfc3161Timestamp())
                        .build();
                timestamps.verify(stamp, signature);
                times.add(stamp.getGenTime().toInstant());
            } catch (TimestampException | TimestampVerificationException | RuntimeException e) {
                failure = ": " + String.valueOf(e.getMessage()).replace('\n', ' ');
            }
        }
        if (times.isEmpty()) {
            throw new SignatureInvalid("nothing proves that it was made while its certificate was valid" + failure);
        }
        return times;
    }

    private TransparencyLog log(String id, Instant time) throws SignatureInvalid {
        return TransparencyLog.find(root.getTLogs(), HexFormat.of().parseHex(id), time)
                .orElseThrow(() -> new SignatureInvalid(
                        "its transparency log is not in the trusted root, or the log's key was not valid at " + time));
    }

    /**
     * The library looks for a checkpoint's signature under the host of the log's URL. Rekor 1 may use any name, which is not signed, so
     * cosign looks for the key. The signature that begins with the key's ID is therefore given a fixed name, and so is the log.
     */
    private static void verifyEntry(RekorEntry entry, TransparencyLog log) throws RekorVerificationException {
        RekorEntry.InclusionProof proof = entry.getVerification().getInclusionProof();
        if (!FIRST_VERSION.matcher(proof.getCheckpoint()).lookingAt()) {
            RekorVerifier.newRekorVerifier(List.of(log)).verifyEntry(entry);
            return;
        }
        String key =
                Base64.getEncoder().encodeToString(Arrays.copyOf(log.getLogId().getKeyId(), 3));
        String renamed =
                proof.getCheckpoint().replaceAll("(?m)^— \\S+ (?=" + Pattern.quote(key) + ")", "— log.invalid ");
        RekorVerifier.newRekorVerifier(
                        List.of(ImmutableTransparencyLog.copyOf(log).withBaseUrl(URI.create("https://log.invalid"))))
                .verifyEntry(ImmutableRekorEntry.copyOf(entry)
                        .withVerification(ImmutableVerification.copyOf(entry.getVerification())
                                .withInclusionProof(
                                        ImmutableInclusionProof.copyOf(proof).withCheckpoint(renamed))));
    }

    /** cosign 2 keeps the log's signed promise, without the inclusion proof that the library needs for an entry. */
    private Instant verifyLayer(Envelope envelope, X509Certificate leaf)
            throws GeneralSecurityException, SignatureInvalid {
        if (envelope.logEntry().isEmpty()) {
            throw new SignatureInvalid("it has no entry of a transparency log");
        }
        JsonNode promise = StrictJson.object(envelope.logEntry().getBytes(StandardCharsets.UTF_8), "the log entry");
        JsonNode entry = promise.path("Payload");
        Instant time = Instant.ofEpochSecond(entry.path("integratedTime").asLong());
        TransparencyLog log = log(entry.path("logID").asText(), time);
        String canonical = JsonNodeFactory.instance
                .objectNode()
                .put("body", entry.path("body").asText())
                .put("integratedTime", time.getEpochSecond())
                .put("logID", entry.path("logID").asText())
                .put("logIndex", entry.path("logIndex").asLong())
                .toString();
        if (!Signers.isValid(
                log.getPublicKey().toJavaPublicKey(),
                canonical.getBytes(StandardCharsets.UTF_8),
                StrictJson.base64(promise.path("SignedEntryTimestamp"), "the log's signature"))) {
            throw new SignatureInvalid("the transparency log has not signed its entry");
        }
        checkLogged(StrictJson.base64(entry.path("body"), "the log entry"), envelope, leaf);
        return time;
    }

    private static void checkLogged(byte[] body, Envelope envelope, X509Certificate leaf) throws SignatureInvalid {
        JsonNode entry = StrictJson.object(body, "the log entry");
        EntryForm form = FORMS.get(
                entry.path("kind").asText() + " " + entry.path("apiVersion").asText());
        if (form == null) {
            throw new SignatureInvalid("its log entry is of an unknown kind, " + StrictJson.brief(entry.path("kind")));
        }
        JsonNode logged = entry.path("spec");
        Digest hash = Digest.of(form.hashesPayload ? envelope.payload() : envelope.message());
        if (!List.of(hash.hex(), Base64.getEncoder().encodeToString(hash.bytes()))
                        .contains(logged.at(form.hash).asText())
                || !Arrays.equals(
                        StrictJson.base64(logged.at(form.signature), "the logged signature"), envelope.signature())
                || !Envelope.certificates(StrictJson.base64(logged.at(form.certificate), "the logged certificate"))
                        .equals(List.of(leaf))) {
            throw new SignatureInvalid("its log entry is for another signature");
        }
    }

    /** The library has verified the chain only for the time at which the certificate was issued, and not its purposes. */
    private void checkChain(X509Certificate leaf, Instant logged) throws SignatureInvalid {
        try {
            leaf.checkValidity(Date.from(logged));
        } catch (CertificateException e) {
            throw new SignatureInvalid("it was logged at " + logged + ", when its certificate was not valid");
        }
        SignatureInvalid failure = new SignatureInvalid("no authority in the trusted root was valid at " + logged);
        for (CertificateAuthority authority : CertificateAuthority.find(root.getCAs(), logged)) {
            List<X509Certificate> chain = Stream.concat(
                            Stream.of(leaf),
                            authority.getCertPath().getCertificates().stream().map(X509Certificate.class::cast))
                    .toList();
            try {
                Chains.verify(chain, List.of(chain.getLast()), logged, "the trusted root at " + logged);
                return;
            } catch (SignatureInvalid e) {
                failure = e;
            }
        }
        throw failure;
    }
}
