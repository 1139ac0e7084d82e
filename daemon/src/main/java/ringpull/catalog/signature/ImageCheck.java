package ringpull.catalog.signature;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Instant;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import ringpull.catalog.image.PullFailed;
import ringpull.catalog.signature.SignatureVerdict.State;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Repository;
import ringpull.core.manifest.Platform;
import ringpull.core.signature.Envelope;
import ringpull.core.signature.SignatureInvalid;
import ringpull.core.signature.SignedPayloads;
import ringpull.core.signature.StrictJson;
import ringpull.origin.SignatureTags;

/** Searches one source for a signature of an image that satisfies one rule. Used once, by one thread. */
final class ImageCheck {
    private static final int REASONS_MAX = 3;

    private final Rule rule;
    private final Repository repository;
    private final SignatureSource image;
    private final SignatureSource source;
    private final Instant now;

    private final Set<String> rejected = new LinkedHashSet<>();
    private final Set<String> unread = new LinkedHashSet<>();
    private int tried;

    /**
     * @param image has the image's own manifests
     * @param source has its signatures
     */
    ImageCheck(Rule rule, Repository repository, SignatureSource image, SignatureSource source, Instant now) {
        this.image = image;
        this.rule = rule;
        this.repository = repository;
        this.source = source;
        this.now = now;
    }

    /** @param platform empty for all */
    SignatureVerdict run(Digest root, Optional<Platform> platform) throws InterruptedException {
        Optional<String> signer = signer(root);
        if (signer.isPresent()) {
            return rule.verdict(State.VERIFIED, "signed by " + signer.get());
        }
        String missing = "it has no signature";
        try {
            // If no tag could be resolved, another attempt would only wait for the same outage.
            List<Digest> manifests = unread.isEmpty()
                    ? UnsignedIndex.candidates(image.read(ContentKind.MANIFEST, root), platform)
                    : List.of();
            for (Digest manifest : manifests) {
                signer = signer(manifest);
                if (signer.isEmpty()) {
                    missing = "neither the index nor its manifest " + manifest.brief() + " has a signature";
                    break;
                }
            }
        } catch (SignatureInvalid e) {
            rejected.add(String.valueOf(e.getMessage()));
        } catch (PullFailed e) {
            unread.add(String.valueOf(e.getMessage()));
        }
        if (signer.isPresent()) {
            return rule.verdict(State.VERIFIED, "its manifest for this platform is signed by " + signer.get());
        }
        if (!rejected.isEmpty()) {
            return rule.verdict(
                    State.INVALID, "no signature is valid: " + text(Stream.concat(rejected.stream(), unread.stream())));
        }
        return unread.isEmpty()
                ? rule.verdict(State.UNSIGNED, missing)
                : rule.verdict(State.UNAVAILABLE, "its signatures cannot be read: " + text(unread.stream()));
    }

    private static String text(Stream<String> reasons) {
        return reasons.limit(REASONS_MAX).collect(Collectors.joining("; "));
    }

    private Optional<String> signer(Digest signed) throws InterruptedException {
        Optional<String> signer = resolve(SignatureTags.layers(signed), signed).signer;
        int triedBefore = tried;
        for (int number = 0; signer.isEmpty(); number++) {
            if (number == SignatureTags.BUNDLES_MAX || tried - triedBefore >= SignatureTags.SIGNATURES_MAX) {
                rejected.add("only the first " + number + " bundles were tried");
                break;
            }
            Found found = resolve(SignatureTags.bundle(signed, number), signed);
            if (!found.exists) {
                break;
            }
            signer = found.signer;
        }
        return signer;
    }

    private record Found(boolean exists, Optional<String> signer) {}

    private Found resolve(String tag, Digest signed) throws InterruptedException {
        Optional<Digest> manifest = Optional.empty();
        try {
            manifest = source.resolve(tag);
            if (manifest.isPresent()) {
                return new Found(
                        true,
                        search(
                                StrictJson.object(
                                        source.read(ContentKind.MANIFEST, manifest.get()), "a signature's manifest"),
                                signed));
            }
        } catch (SignatureInvalid e) {
            rejected.add(String.valueOf(e.getMessage()));
        } catch (PullFailed e) {
            unread.add(String.valueOf(e.getMessage()));
        }
        return new Found(manifest.isPresent(), Optional.empty());
    }

    /** cosign 2 appends each signature, so the latest are tried first. */
    private Optional<String> search(JsonNode manifest, Digest signed) throws InterruptedException {
        if (!SignatureTags.mayBeSignature(
                manifest.path("annotations").path(SignatureTags.PREDICATE).asText())) {
            return Optional.empty();
        }
        tried++;
        for (JsonNode layer : manifest.path("layers").valueStream().toList().reversed().stream()
                .limit(SignatureTags.SIGNATURES_MAX)
                .toList()) {
            try {
                Optional<Envelope> envelope = envelope(layer);
                if (envelope.isPresent() && !SignedPayloads.isAttestation(envelope.get())) {
                    String signer = rule.signers().orElseThrow().verify(envelope.get(), now);
                    SignedPayloads.checkImage(
                            envelope.get(), repository, signed, rule.policy().signedAs());
                    return Optional.of(signer);
                }
            } catch (SignatureInvalid e) {
                rejected.add(String.valueOf(e.getMessage()));
            } catch (PullFailed e) {
                unread.add(String.valueOf(e.getMessage()));
            }
        }
        return Optional.empty();
    }

    private Optional<Envelope> envelope(JsonNode layer) throws SignatureInvalid, PullFailed, InterruptedException {
        String type = layer.path("mediaType").asText();
        boolean isBundle = type.startsWith(Envelope.BUNDLE_TYPE);
        Optional<Digest> digest = Digest.tryParse(layer.path("digest").asText());
        if (digest.isEmpty() || !(isBundle || type.equals("application/vnd.dev.cosign.simplesigning.v1+json"))) {
            return Optional.empty();
        }
        if (layer.path("size").asLong() > SignatureSources.BYTES_MAX) {
            throw new SignatureInvalid("it is larger than the limit of " + (SignatureSources.BYTES_MAX >> 20) + " MiB");
        }
        byte[] bytes = source.read(ContentKind.BLOB, digest.get());
        return Optional.of(isBundle ? Envelope.ofBundle(bytes) : Envelope.ofLayer(bytes, layer.path("annotations")));
    }
}
