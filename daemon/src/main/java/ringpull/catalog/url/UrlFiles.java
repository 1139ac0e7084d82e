package ringpull.catalog.url;

import java.io.IOException;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;
import java.util.function.Consumer;
import ringpull.catalog.image.ContentPulls;
import ringpull.catalog.image.PartProgress;
import ringpull.catalog.image.PullFailed;
import ringpull.cluster.records.BuildTurn;
import ringpull.cluster.records.SharedRecords;
import ringpull.cluster.ring.Holders;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.PrivateNames;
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
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.store.StoreFull;

/**
 * Downloads files from URLs. Only the user's digest selects a blob by itself. Otherwise a member must have read the version that the server
 * shows to this pull, so the server decides who gets which file. A digest that the server states only checks a download. Blocks. Thread-safe.
 */
public final class UrlFiles {
    private final UrlOrigin origin;
    private final SharedRecords records;
    private final FileBlobStore store;
    private final FileRecords digests;
    private final FirstRead firstRead;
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
            FileBlobStore store,
            Holders ring,
            FirstRead firstRead,
            ContentPulls pulls) {
        this.origin = origin;
        this.records = records;
        this.store = store;
        this.digests = new FileRecords(records, store, ring);
        this.firstRead = firstRead;
        this.turns = new ReadTurns(digests, firstRead);
        this.pulls = pulls;
    }

    /** The blob that was last pulled from a URL. Only a node that has a private file knows it. The server is not asked. */
    public Optional<Digest> latest(String url) throws PullFailed, InterruptedException {
        ImageName key = UrlNames.latest(url);
        Optional<Digest> own =
                lastNamed(Reference.parse(url).withoutCredentials()).filter(Digest::isPrivate);
        return own.isPresent() ? own : digests.find(key);
    }

    private Optional<Digest> lastNamed(String name) throws PullFailed {
        try {
            Optional<NamedContent> last = store.names().headers().stream()
                    .filter(header -> header.kind() == NamedContent.Kind.URL
                            && header.name().equals(name))
                    .max(Comparator.comparing(NamedContent::recordedAt));
            List<NamedContent.Part> parts = last.isEmpty()
                    ? List.of()
                    : store.names()
                            .find(last.get().id())
                            .map(NamedContent::parts)
                            .orElse(List.of());
            // The files of a folder have paths.
            return parts.stream()
                    .filter(part -> part.path().isEmpty())
                    .map(NamedContent.Part::digest)
                    .findFirst();
        } catch (IOException e) {
            throw new PullFailed(Reason.STORE_FAILED, "cannot read this node's names: " + e.getMessage());
        }
    }

    /** Finds the digests of a listing's files in the ring. The server is not asked. */
    public List<ObjectListing.File> identify(ObjectListing listing) throws InterruptedException {
        return listing.identify(records);
    }

    /** The record of a listing whose files this owner has pulled. */
    public NamedContent named(ObjectListing listing, PinOwner owner) throws InterruptedException {
        return listing.named(identify(listing), owner.pinned().keySet(), Instant.now());
    }

    /** The blob that a pull of the file would get, if the caller has given its digest or a member has read this version. */
    public Optional<Digest> expected(RemoteFile file, Optional<Digest> given)
            throws OriginException, InterruptedException {
        return given.isPresent() ? Optional.of(stored(file, given.get())) : known(file);
    }

    private Optional<Digest> known(RemoteFile file) throws OriginException, InterruptedException {
        return file.isConfirmed() ? digests.known(file.versionName()) : Optional.empty();
    }

    /** The blob that members have for the version that the server shows, unless the server states another. */
    public Optional<Digest> held(RemoteFile file) throws OriginException, InterruptedException {
        Optional<Digest> stated = file.digest();
        return known(file).filter(blob -> stated.isEmpty() || stated.get().equals(blob.content()));
    }

    /**
     * Waits until a member has the listed version of a small file, or it is this node's turn to read it. In that case the file is read
     * into memory. The listing proves nothing: it only decides which request is sent.
     *
     * @return the turn, which the caller closes after it has pulled the file
     */
    public Optional<BuildTurn> readFirst(WebFile file, RemoteFile.Version listed)
            throws OriginException, InterruptedException {
        ImageName name = file.nameOf(listed);
        Optional<BuildTurn> turn =
                records.buildOnce(name, records.areFound() && listed.sizeBytes() > 0, new BuildTurn.Waiter() {
                    @Override
                    public boolean isDone() {
                        return records.isFound(name);
                    }

                    @Override
                    public void waitsFor(Optional<String> builder) {}
                });
        try {
            if (turn.isPresent()) {
                file.readWhole((int) listed.sizeBytes());
            }
        } finally {
            if (!file.isInMemory()) {
                turn.ifPresent(BuildTurn::close);
            }
        }
        return turn.filter(_ -> file.isInMemory());
    }

    /** Records the digest of the version that the server has shown. The pull must have got it from that server, or from such a record. */
    public ContentPulls.Pulled recorded(RemoteFile file, ContentPulls.Pulled pulled)
            throws OriginException, InterruptedException {
        return file.isConfirmed() ? digests.recorded(file.versionName(), pulled) : pulled;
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
        return file.isPrivate() ? recorded(file, pulled) : pulled;
    }

    /** Pulls a file, and compares it with the digest that its server states. That digest is stale if the file was replaced and its checksum was not. */
    private ContentPulls.Pulled stated(RemoteFile file, String typed, Digest digest, PinOwner owner, Progress progress)
            throws FileDoesNotFit, OriginException, IOException, InterruptedException {
        RemoteFile.Version version = file.version();
        Optional<Long> heldBytes = digests.heldBytes(digest);
        if (heldBytes.isPresent() && heldBytes.get() != version.sizeBytes()) {
            throw mismatch(
                    typed, digest, "the file has " + version.sizeBytes() + " bytes instead of " + heldBytes.get());
        }
        // A copy in the ring may be of an earlier version, or of another URL. A private name already depends on both.
        boolean mustRead = heldBytes.isPresent()
                && !(file.isPrivate() && file.isConfirmed())
                && !known(file).equals(Optional.of(digest));
        ContentPulls.Pulled pulled = mustRead
                ? readAgain(file, digest, owner, progress)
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
        return recorded(file, pulled);
    }

    /** Pulls a file without using the ring's copies of its stated digest. */
    private ContentPulls.Pulled readAgain(RemoteFile file, Digest stated, PinOwner owner, Progress progress)
            throws FileDoesNotFit, OriginException, IOException, InterruptedException {
        try {
            return learn(file, owner, progress);
        } catch (FileDoesNotFit e) {
            if (!e.file().digest().equals(ContentPart.UNKNOWN_DIGEST)) {
                throw e;
            }
            // No member has this name, so the bytes come from the server, and the caller still checks them.
            ImageName scope = PrivateNames.privateVersion(
                    SharedRecords.key(UUID.randomUUID().toString(), "unstored"));
            Digest unheld = records.blob(scope, stated.content());
            throw new FileDoesNotFit(
                    e.source(), ContentPart.file(unheld, e.file().sizeBytes()), e);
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
        if (!web.isConfirmed() || web.isInMemory()) {
            return recorded(web, ContentPulls.pulledFile(firstRead.alone(file, progress)));
        }
        return turns.pull(
                file,
                progress,
                digest -> digests.recorded(
                        file.name(),
                        download(file.source(), ContentPart.file(digest, file.sizeBytes()), owner, progress)));
    }
}
