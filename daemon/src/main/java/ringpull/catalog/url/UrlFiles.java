package ringpull.catalog.url;

import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import ringpull.catalog.image.ContentPulls;
import ringpull.catalog.image.PartProgress;
import ringpull.cluster.records.SharedRecords;
import ringpull.cluster.ring.Holders;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Reason;
import ringpull.core.blob.Reference;
import ringpull.core.blob.Source;
import ringpull.core.manifest.ContentPart;
import ringpull.origin.OriginException;
import ringpull.origin.http.Reach;
import ringpull.origin.url.FileLink;
import ringpull.origin.url.RemoteFile;
import ringpull.origin.url.UrlNames;
import ringpull.origin.url.UrlOrigin;
import ringpull.origin.url.WebFile;
import ringpull.store.BlobStore;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.store.StoreFull;

/**
 * Downloads files from URLs. A file's digest comes from the user, otherwise from the server, otherwise from a member that has
 * read this version of the file. Each pull requests the version from the server, so the server decides who gets the file. Blocks.
 * Thread-safe.
 */
public final class UrlFiles {
    private final UrlOrigin origin;
    private final SharedRecords records;
    private final BlobStore store;
    private final FileRecords digests;
    private final ReadTurns turns;
    private final ContentPulls pulls;

    /** Receives the progress of a file. */
    public interface Progress extends Consumer<PartProgress> {
        Progress NONE = new Progress() {
            @Override
            public void accept(PartProgress progress) {}

            @Override
            public void reads(long receivedBytes, long sizeBytes) {}

            @Override
            public void waitsFor(String reader) {}
        };

        /** Reports progress while the digest is unknown. */
        void reads(long receivedBytes, long sizeBytes);

        /** Reports that another pull is downloading the file first, or that its server is stalled. */
        void waitsFor(String reader);
    }

    public UrlFiles(
            UrlOrigin origin,
            SharedRecords records,
            BlobStore store,
            Holders ring,
            FirstRead firstRead,
            ContentPulls pulls) {
        this.origin = origin;
        this.records = records;
        this.store = store;
        this.digests = new FileRecords(records, store, ring);
        this.turns = new ReadTurns(digests, firstRead);
        this.pulls = pulls;
    }

    /** The digest that the ring last pulled from a URL. The server is not asked. */
    public Optional<Digest> latest(String url) throws InterruptedException {
        return digests.find(UrlNames.latest(url));
    }

    /** Finds the digests of a listing's files in the ring. The server is not asked. */
    public List<ObjectListing.File> identify(ObjectListing listing) throws InterruptedException {
        return listing.identify(records);
    }

    /** The record of a listing whose files this owner has pulled. */
    public NamedContent named(ObjectListing listing, PinOwner owner) throws InterruptedException {
        return listing.named(identify(listing), owner.pinned().keySet(), Instant.now());
    }

    /** The digest that a pull of the file would get, if the server states it or a member has read this version. */
    public Optional<Digest> expected(RemoteFile file) throws OriginException, InterruptedException {
        Optional<Digest> stated = file.digest();
        return stated.isPresent() ? Optional.of(stored(file, stated.get())) : digests.known(file.versionName());
    }

    /** The name in the store of a file with this digest. For a private file, this asks the server, whose answer is the grant. */
    private Digest stored(RemoteFile file, Digest digest) throws OriginException, InterruptedException {
        return file.isPrivate() ? records.blob(file.versionName(), digest) : digest;
    }

    /** See {@link UrlOrigin#file}. A trusted server may have a private address. */
    public WebFile file(FileLink link, boolean isTrusted, Optional<WebFile.Renewal> renewal) {
        return origin.file(link, isTrusted ? Reach.SITE : Reach.PUBLIC, renewal);
    }

    /**
     * @param typed the name that the user entered: the file's URL, or the name of an object
     * @param owner pins the file
     * @throws IllegalArgumentException if that name is not a URL
     */
    public ContentPulls.Pulled pull(
            RemoteFile file, String typed, Optional<Digest> given, PinOwner owner, Progress progress)
            throws FileDoesNotFit, OriginException, IOException, InterruptedException {
        ImageName latest = UrlNames.latest(typed);
        ContentPulls.Pulled pulled = pullUnlisted(file, typed, given, owner, progress);
        return file.isPrivate() ? pulled : digests.recorded(latest, pulled);
    }

    /** Like {@link #pull}, but the ring records the digest only for those to whom the server shows this version of the file. */
    public ContentPulls.Pulled pullUnlisted(
            RemoteFile file, String typed, Optional<Digest> given, PinOwner owner, Progress progress)
            throws FileDoesNotFit, OriginException, IOException, InterruptedException {
        file.onStall(share -> progress.waitsFor("the server of " + share + ", which does not answer,"));
        Optional<Digest> digest = given.isPresent() ? given : file.digest();
        if (digest.isEmpty()) {
            return learn(file, owner, progress);
        }
        Digest blob = stored(file, digest.get());
        if (given.isEmpty()) {
            return stated(file, typed, blob, owner, progress);
        }
        Optional<Long> held = digests.heldBytes(blob);
        long sizeBytes = held.isPresent() ? held.get() : file.version().sizeBytes();
        ContentPulls.Pulled pulled = download(file.name(), ContentPart.file(blob, sizeBytes), owner, progress);
        return file.isPrivate() ? digests.recorded(file.versionName(), pulled) : pulled;
    }

    /** Pulls a file by the digest that its server states. That digest is stale if the file was replaced and its checksum was not. */
    private ContentPulls.Pulled stated(RemoteFile file, String typed, Digest digest, PinOwner owner, Progress progress)
            throws FileDoesNotFit, OriginException, IOException, InterruptedException {
        RemoteFile.Version version = file.version();
        Optional<Long> heldBytes = digests.heldBytes(digest);
        if (heldBytes.isPresent() && heldBytes.get() != version.sizeBytes()) {
            throw mismatch(
                    typed, digest, "the file has " + version.sizeBytes() + " bytes instead of " + heldBytes.get());
        }
        ImageName name = file.versionName();
        // If the ring knows the digest only from an earlier version of the file, the current version must be read.
        boolean isSuspect = heldBytes.isPresent()
                && digests.find(UrlNames.latest(typed)).equals(Optional.of(digest))
                && !digests.find(name).equals(Optional.of(digest));
        if (isSuspect) {
            requireSpace(typed, version, owner);
        }
        ContentPulls.Pulled pulled = isSuspect
                ? learn(file, owner, progress)
                : download(file.name(), ContentPart.file(digest, version.sizeBytes()), owner, progress);
        PartProgress end = pulled.parts().getFirst();
        boolean isRefuted = end.reason() == Reason.ORIGIN_INCONSISTENT || end.reason() == Reason.UNPROVEN;
        if (isRefuted || !end.part().digest().equals(digest)) {
            owner.unpin(end.part().digest());
            throw mismatch(
                    typed,
                    digest,
                    isRefuted ? end.note() : "the file is " + end.part().digest());
        }
        return digests.recorded(name, pulled);
    }

    /** A file that bypassed the store here would not be compared with its stated digest. */
    private static void requireSpace(String url, RemoteFile.Version version, PinOwner owner) throws IOException {
        try {
            owner.checkSpace(version.sizeBytes());
        } catch (StoreFull e) {
            throw new IOException(
                    url + " has changed but its stated checksum has not, and the file cannot be checked: "
                            + e.getMessage() + ". Download it with ringpull pull --sha256",
                    e);
        }
    }

    private static OriginException mismatch(String url, Digest stated, String difference) {
        String name = new Reference.Url(url).fileName();
        return new OriginException.Malformed(
                url + " does not match " + stated + ", which its server states in a digest header or in " + name
                        + ".sha256 (" + difference + "): correct that checksum, or use ringpull pull --sha256");
    }

    private ContentPulls.Pulled download(Source source, ContentPart file, PinOwner owner, Progress progress)
            throws FileDoesNotFit, InterruptedException {
        try {
            owner.pin(Map.of(file.digest(), file.sizeBytes()));
            // A URL that has not delivered a stored blob must not become its first origin, which would make it
            // evictable.
            boolean hasNoSource = store.find(file.digest())
                    .filter(blob -> blob.sources().stream().allMatch(Source.RING_ONLY.wireName()::equals))
                    .isPresent();
            ContentPulls.Pulled pulled = pulls.pullFile(
                    owner.isOfUser() && hasNoSource ? Source.RING_ONLY : source,
                    file.digest(),
                    file.sizeBytes(),
                    progress);
            if (pulled.parts().getFirst().isStoreFull()) {
                owner.unpin(file.digest());
                throw new StoreFull(pulled.parts().getFirst().note());
            }
            return pulled;
        } catch (StoreFull e) {
            throw new FileDoesNotFit(source, file, e);
        }
    }

    /** Pulls a file by its version alone. */
    public ContentPulls.Pulled learn(RemoteFile web, PinOwner owner, Progress progress)
            throws FileDoesNotFit, OriginException, IOException, InterruptedException {
        FirstRead.Wanted file = FirstRead.Wanted.of(web, owner);
        return turns.pull(
                file,
                progress,
                digest -> digests.recorded(
                        file.name(),
                        download(file.source(), ContentPart.file(digest, file.sizeBytes()), owner, progress)));
    }
}
