package ringpull.catalog.url;

import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import ringpull.catalog.image.Images;
import ringpull.catalog.image.PartProgress;
import ringpull.core.blob.Digest;
import ringpull.core.blob.ImageName;
import ringpull.core.blob.Source;
import ringpull.core.manifest.ImagePart;
import ringpull.origin.OriginException;
import ringpull.origin.url.UrlNames;
import ringpull.origin.url.UrlOrigin;
import ringpull.origin.url.WebFile;
import ringpull.store.PinOwner;
import ringpull.store.StoreFull;

/**
 * Downloads files from URLs. A file's digest comes from the user, otherwise from the server, otherwise from a member that has
 * read this version of the file. Each pull requests the version from the server, so the server decides who gets the file. Blocks.
 * Thread-safe.
 */
public final class UrlFiles {
    /** Polling interval during a file's first download, on this or another member. */
    private static final long POLL_MILLIS = 250;

    /** Number of polls between two requests to the home of the URL's name, which selects the first reader. */
    private static final int POLLS_PER_QUERY = 8;

    private static final Pattern DIGEST = Pattern.compile("sha256:[0-9a-f]{64}");

    private final UrlOrigin origin;
    private final UrlDigests pins;
    private final FirstRead firstRead;
    private final Images images;
    private final Set<ImageName> readHere = ConcurrentHashMap.newKeySet();

    /** Receives the progress of a file. */
    public interface Progress extends Consumer<PartProgress> {
        /** Reports progress while the digest is unknown. */
        void reads(long receivedBytes, long sizeBytes);

        /** Reports that another pull is downloading the file first. */
        void waitsFor(String reader);
    }

    public UrlFiles(UrlOrigin origin, UrlDigests pins, FirstRead firstRead, Images images) {
        this.origin = origin;
        this.pins = pins;
        this.firstRead = firstRead;
        this.images = images;
    }

    /** The digest that the ring last pulled from a URL. The server is not asked. */
    public Optional<Digest> latest(String url) throws InterruptedException {
        return pins.find(UrlNames.latest(url));
    }

    /** See {@link UrlOrigin#file}. */
    public WebFile file(String url, Optional<WebFile.Renewal> renewal) {
        return origin.file(url, renewal);
    }

    /**
     * @param typed the name that the user entered: the file's URL, or one with {@code s3://}
     * @param owner pins the file
     * @throws IllegalArgumentException if that name is not a URL
     */
    public Images.Pulled pull(WebFile file, String typed, Optional<Digest> given, PinOwner owner, Progress progress)
            throws FileDoesNotFit, OriginException, IOException, InterruptedException {
        ImageName latest = UrlNames.latest(typed);
        Optional<Digest> digest = given.isPresent() ? given : file.digest();
        Images.Pulled pulled;
        if (given.isEmpty() && digest.isPresent()) {
            pulled = stated(file, typed, digest.get(), owner, progress);
        } else if (digest.isPresent()) {
            Optional<Long> held = pins.heldBytes(digest.get());
            long sizeBytes = held.isPresent() ? held.get() : file.version().sizeBytes();
            pulled = download(file.name(), ImagePart.file(digest.get(), sizeBytes), owner, progress);
        } else {
            pulled = learn(file, owner, progress);
        }
        return pinned(latest, pulled);
    }

    /** Pulls a file by the digest that its server states. That digest is stale if the file was replaced and its checksum was not. */
    private Images.Pulled stated(WebFile file, String typed, Digest digest, PinOwner owner, Progress progress)
            throws FileDoesNotFit, OriginException, IOException, InterruptedException {
        WebFile.Version version = file.version();
        Optional<Long> heldBytes = pins.heldBytes(digest);
        if (heldBytes.isPresent() && heldBytes.get() != version.sizeBytes()) {
            throw mismatch(
                    typed, digest, "the file has " + version.sizeBytes() + " bytes instead of " + heldBytes.get());
        }
        ImageName name = file.versionName();
        // If the ring knows the digest only from an earlier version of the file, the current version must be read.
        boolean isDoubtful = heldBytes.isPresent()
                && pins.find(UrlNames.latest(typed)).equals(Optional.of(digest))
                && !pins.find(name).equals(Optional.of(digest));
        if (isDoubtful) {
            requireSpace(typed, version, owner);
        }
        Images.Pulled pulled = isDoubtful
                ? learn(file, owner, progress)
                : download(file.name(), ImagePart.file(digest, version.sizeBytes()), owner, progress);
        PartProgress end = pulled.parts().getFirst();
        // The note of a failed verification contains the actual digest.
        Optional<String> actual = DIGEST.matcher(end.part().digest() + " " + end.note())
                .results()
                .map(MatchResult::group)
                .filter(found -> !found.equals(digest.toString()))
                .findFirst();
        if (actual.isPresent()) {
            owner.unpin(end.part().digest());
            throw mismatch(typed, digest, "the file is " + actual.get());
        }
        return pinned(name, pulled);
    }

    /** A file that bypassed the store here would not be compared with its stated digest. */
    private static void requireSpace(String url, WebFile.Version version, PinOwner owner) throws IOException {
        try {
            owner.checkSpace(version.sizeBytes());
        } catch (StoreFull e) {
            throw new IOException(
                    url + " has changed but its stated checksum has not, and the file cannot be checked: "
                            + e.getMessage() + ". Pass its digest with --sha256",
                    e);
        }
    }

    private static IOException mismatch(String url, Digest stated, String difference) {
        String name = url.replaceFirst("[?#].*", "").replaceFirst(".*/", "");
        return new IOException(url + " does not match " + stated + ", which its server states in a digest header or in "
                + name + ".sha256 (" + difference + "): correct that checksum, or pass the right one with --sha256");
    }

    private Images.Pulled download(Source source, ImagePart file, PinOwner owner, Progress progress)
            throws FileDoesNotFit, InterruptedException {
        try {
            owner.pin(Map.of(file.digest(), file.sizeBytes()));
            Images.Pulled pulled = images.pullFile(source, file.digest(), file.sizeBytes(), progress);
            if (pulled.parts().getFirst().isStoreFull()) {
                owner.unpin(file.digest());
                throw new StoreFull(pulled.parts().getFirst().note());
            }
            return pulled;
        } catch (StoreFull e) {
            throw new FileDoesNotFit(source, file, e);
        }
    }

    private Images.Pulled pinned(ImageName name, Images.Pulled pulled) {
        PartProgress end = pulled.parts().getFirst();
        if (end.state() != PartProgress.State.FAILED) {
            pins.pin(name, end.part().digest(), end.part().sizeBytes());
        }
        return pulled;
    }

    private Images.Pulled learn(WebFile web, PinOwner owner, Progress progress)
            throws FileDoesNotFit, OriginException, IOException, InterruptedException {
        WebFile.Version version = web.version();
        ImageName name = web.versionName();
        Source file = web.name(version);
        for (int polls = 0; ; polls++) {
            Optional<Digest> known =
                    pins.find(name).filter(digest -> pins.heldBytes(digest).isPresent());
            if (known.isPresent()) {
                return pinned(name, download(file, ImagePart.file(known.get(), version.sizeBytes()), owner, progress));
            }
            if (polls % POLLS_PER_QUERY == 0) {
                try {
                    owner.checkSpace(version.sizeBytes()); // before other nodes begin to wait for this one
                } catch (StoreFull e) {
                    throw new FileDoesNotFit(file, ImagePart.file(ImagePart.UNKNOWN_DIGEST, version.sizeBytes()), e);
                }
                Optional<String> reader = pins.firstReader(name);
                if (reader.isEmpty() && readHere.add(name)) {
                    try {
                        return pinned(name, read(name, file, version, owner, progress));
                    } finally {
                        readHere.remove(name);
                    }
                }
                progress.waitsFor(reader.orElse("another pull on this node"));
            }
            TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
        }
    }

    private Images.Pulled read(ImageName name, Source file, WebFile.Version version, PinOwner owner, Progress progress)
            throws FileDoesNotFit, OriginException, IOException, InterruptedException {
        AtomicLong receivedBytes = new AtomicLong();
        Thread reporter = Thread.ofVirtual().name("first-read").start(() -> {
            try {
                for (int polls = 1; ; polls++) {
                    TimeUnit.MILLISECONDS.sleep(POLL_MILLIS);
                    progress.reads(receivedBytes.get(), version.sizeBytes());
                    if (polls % POLLS_PER_QUERY == 0) {
                        pins.firstReader(name); // so this node stays the reader
                    }
                }
            } catch (InterruptedException e) {
                // The read has ended.
            }
        });
        PartProgress end;
        try {
            end = firstRead.run(file, version.sizeBytes(), owner, receivedBytes);
        } finally {
            reporter.interrupt();
            reporter.join();
        }
        progress.accept(end);
        return Images.pulledFile(end);
    }
}
