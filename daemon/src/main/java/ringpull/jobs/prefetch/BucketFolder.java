package ringpull.jobs.prefetch;

import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import ringpull.catalog.image.PartProgress;
import ringpull.catalog.image.PullFailed;
import ringpull.catalog.resolve.Caller;
import ringpull.catalog.resolve.CallerIdentity;
import ringpull.catalog.resolve.Catalog;
import ringpull.catalog.resolve.Resolved;
import ringpull.catalog.url.FileDoesNotFit;
import ringpull.catalog.url.ObjectListing;
import ringpull.catalog.url.UrlFiles;
import ringpull.core.blob.Digest;
import ringpull.core.blob.Reference;
import ringpull.core.blob.Source;
import ringpull.origin.OriginException;
import ringpull.origin.bucket.BucketFiles;
import ringpull.origin.bucket.BucketObject;
import ringpull.origin.url.RemoteFile;
import ringpull.store.BlobStore;
import ringpull.store.NamedContent;
import ringpull.store.Names;
import ringpull.store.PinOwner;
import ringpull.store.StoreFull;

/** One version of a bucket's folder, listed with the daemon's own credentials. The digests of its files are known only after their download. */
final class BucketFolder {
    private final BucketFiles listing;
    private final Catalog catalog;

    BucketFolder(BucketFiles listing, Catalog catalog) throws IOException {
        if (!listing.isFolder()) {
            throw new IOException("it is a single object: name its folder, and select it with [prefetch] include");
        }
        if (listing.files().isEmpty()) {
            throw new IOException("[prefetch] include and exclude select none of its files");
        }
        this.listing = listing;
        this.catalog = catalog;
    }

    String version() {
        return listing.version();
    }

    /** Pins the files that are stored already, and returns the size of the others. */
    long pinStored(BlobStore store, PinOwner owner) throws IOException, StoreFull, InterruptedException {
        List<ObjectListing.Entry> entries = new ArrayList<>();
        for (BucketObject file : listing.files()) {
            entries.add(new ObjectListing.Entry(file.fileName(), file.sizeBytes(), file.versionName(), file.digest()));
        }
        Map<Digest, Long> stored = new HashMap<>();
        long missingBytes = 0;
        for (ObjectListing.File file :
                catalog.urlFiles().identify(new ObjectListing(listing.name(), version(), entries))) {
            Optional<Digest> blob = file.names().stream()
                    .filter(one -> store.summary(one).isPresent())
                    .findFirst();
            blob.ifPresent(digest -> stored.put(digest, file.sizeBytes()));
            missingBytes += blob.isPresent() ? 0 : file.sizeBytes();
        }
        owner.pin(stored);
        return missingBytes;
    }

    /**
     * @param owner pins the files
     * @param names records the files of a failed download, so that {@code rm} finds them
     */
    NamedContent download(PinOwner owner, Names names, Turn.Pace pace) throws IOException, InterruptedException {
        List<NamedContent.Part> parts = new ArrayList<>();
        try {
            downloadAll(owner, pace, parts);
        } catch (IOException | InterruptedException e) {
            if (!parts.isEmpty()) {
                names.record(
                        new NamedContent(listing.name(), NamedContent.Kind.HIDDEN, version(), parts, Instant.now()));
            }
            throw e;
        }
        return new NamedContent(listing.name(), NamedContent.Kind.URL, version(), parts, Instant.now());
    }

    private void downloadAll(PinOwner owner, Turn.Pace pace, List<NamedContent.Part> parts)
            throws IOException, InterruptedException {
        for (BucketObject file : listing.files()) {
            pace.await(file.sizeBytes());
            try {
                parts.add(download(file, owner));
            } catch (PullFailed | OriginException | FileDoesNotFit | IOException e) {
                throw new IOException(file.fileName() + ": " + e.getMessage(), e);
            }
        }
        if (listing.hasChanged()) {
            throw new IOException("it changed during the download, which is repeated in a few minutes");
        }
    }

    private NamedContent.Part download(BucketObject file, PinOwner owner)
            throws PullFailed, OriginException, FileDoesNotFit, IOException, InterruptedException {
        Caller.Link link = new Caller.Link(file.link(), true, Optional.of(file::renewedLink));
        Caller caller = new Caller(
                new CallerIdentity.Node(""), Optional.empty(), listing.filter(), "", Optional.of(link), _ -> {});
        try (Resolved resolved = catalog.resolve(new Reference.Bucket(file.name()), caller)) {
            RemoteFile remote = ((Resolved.Web) resolved).file();
            Optional<Digest> digest = file.digest();
            if (digest.isEmpty()) {
                file.checkListed(remote.version());
            }
            PartProgress end = catalog.urlFiles()
                    .pull(remote, file.name(), digest, owner, UrlFiles.Progress.NONE)
                    .parts()
                    .getFirst();
            if (end.state() == PartProgress.State.FAILED) {
                throw new IOException(end.note());
            }
            return new NamedContent.Part(
                    end.part().digest(), end.part().sizeBytes(), file.fileName(), Source.RING_ONLY);
        }
    }
}
