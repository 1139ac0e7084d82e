package ringpull.core.config;

import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;
import ringpull.core.blob.Repository;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;

/**
 * A {@code [[policy]]} table: who must have signed the images and models that it covers. One of its signers is enough.
 *
 * @param images {@link PolicyPattern patterns} of repositories
 * @param models patterns of the form {@code hf://org/model}
 * @param except patterns of either kind that the table does not cover
 * @param keys PEM files of public keys
 * @param ca a PEM file of authorities whose certificates may sign
 * @param identity a pattern for the name in a signer's certificate
 * @param issuer the OpenID Connect issuer of a keyless signer
 * @param trustedRoot Sigstore's {@code trusted_root.json}
 * @param signedAs patterns of other repositories that a signature may name
 * @param signatureRepository where the signatures of images are stored, if not beside the images
 */
public record Policy(
        List<String> images,
        List<String> models,
        List<String> except,
        Mode mode,
        List<Path> keys,
        Optional<Path> ca,
        Optional<String> identity,
        Optional<String> issuer,
        Optional<Path> trustedRoot,
        List<String> signedAs,
        Optional<Repository> signatureRepository) {
    /** What happens to content without a valid signature. */
    public enum Mode {
        WARN,
        ENFORCE;

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    public Policy {
        images = List.copyOf(images);
        models = List.copyOf(models);
        except = List.copyOf(except);
        keys = List.copyOf(keys);
        signedAs = List.copyOf(signedAs);
    }

    public boolean enforces() {
        return mode == Mode.ENFORCE;
    }

    public boolean enforcesImages() {
        return enforces() && !images.isEmpty();
    }

    /** A pattern without a port covers every port of its host, but an exception applies only to the port that it names. */
    public boolean coversImage(String registry, String path) {
        return images.stream().anyMatch(pattern -> PolicyPattern.matchesImage(pattern, registry, path, true))
                && except.stream().noneMatch(pattern -> PolicyPattern.matchesImage(pattern, registry, path, false));
    }

    /** Whether only an exception keeps this table from covering the image. */
    public boolean exceptsImage(String registry, String path) {
        return images.stream().anyMatch(pattern -> PolicyPattern.matchesImage(pattern, registry, path, true))
                && !coversImage(registry, path);
    }

    /** @param kind {@code models}, {@code datasets}, {@code spaces} or {@code kernels} */
    public boolean coversModel(String kind, String name) {
        return models.stream().anyMatch(pattern -> PolicyPattern.matchesModel(pattern, kind, name))
                && except.stream().noneMatch(pattern -> PolicyPattern.matchesModel(pattern, kind, name));
    }

    /** Describes each pattern that no name can match. The reader accepts those, because a daemon that does not start enforces nothing. */
    public List<Problem> patternProblems() {
        return Stream.of(images, models, except, signedAs)
                .flatMap(List::stream)
                .flatMap(pattern -> PolicyPattern.problem(pattern).stream()
                        .map(text -> new Problem(ProblemType.POLICY_PATTERN, pattern, text)))
                .toList();
    }

    /** The files that name the signers. */
    public List<Path> files() {
        return Stream.of(keys.stream(), ca.stream(), trustedRoot.stream())
                .flatMap(Function.identity())
                .toList();
    }
}
