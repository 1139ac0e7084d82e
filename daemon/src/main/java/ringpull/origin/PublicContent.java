package ringpull.origin;

import java.util.Set;
import ringpull.core.blob.ContentKind;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Repository;

/** Asks a trusted registry, without any credential, whether it serves something. Blocks. */
public interface PublicContent {
    /** Public registries that confirm a blob only if they have it. Base layers mostly come from these, without any configuration. */
    Set<String> WELL_KNOWN = Set.of(
            "docker.io",
            "ghcr.io",
            "quay.io",
            "gcr.io",
            "registry.k8s.io",
            "public.ecr.aws",
            "mcr.microsoft.com",
            "nvcr.io");

    /** One tag or digest in one repository. An answer about it says nothing about any other. */
    record Subject(Repository repository, ContentKind kind, String reference) {
        public Subject {
            if (kind == ContentKind.BLOB) {
                var _ = Digest.parse(reference);
            }
        }

        /** @throws IllegalArgumentException if another member's request names no content in a registry */
        public static Subject of(ImageName name, boolean isManifest) {
            if (!(name.source() instanceof Repository repository)) {
                throw new IllegalArgumentException("not a name in a registry");
            }
            return new Subject(repository, isManifest ? ContentKind.MANIFEST : ContentKind.BLOB, name.reference());
        }

        public ImageName name() {
            return new ImageName(repository, reference);
        }

        /** Whether this digest can be the answer. */
        public boolean admits(Digest digest) {
            return Digest.tryParse(reference).orElse(digest).equals(digest);
        }
    }

    /** Receives a trusted registry's answers to the ordinary requests that carried no credential. Must not block. */
    interface Observer {
        default void served(Subject subject, Digest digest) {}

        default void failed(Subject subject, OriginException failure) {}
    }

    /** Returns the digest of the content. */
    Digest findPublic(Subject subject) throws OriginException, InterruptedException;
}
