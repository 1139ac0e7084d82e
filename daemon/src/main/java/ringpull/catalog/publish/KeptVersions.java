package ringpull.catalog.publish;

import static ringpull.catalog.publish.VersionPins.bytes;
import static ringpull.catalog.publish.VersionPins.sizes;

import com.google.protobuf.ByteString;
import io.grpc.Status;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;
import ringpull.core.files.TextFile;
import ringpull.core.files.WholeFile;
import ringpull.core.manifest.ManifestJson;
import ringpull.store.BlobSummary;
import ringpull.store.FileBlobStore;
import ringpull.store.NamedContent;
import ringpull.store.PinOwner;
import ringpull.store.Pins;
import ringpull.store.StoreFull;
import ringpull.v1.PublishRequest;
import ringpull.v1.PublishedVersion;

/**
 * The versions of each name that this node has published and keeps pinned. Older ones give way to a new version that needs their
 * space. The current one is released only after its successor is on disk. Thread-safe.
 */
final class KeptVersions {
    private static final Logger log = LoggerFactory.getLogger(KeptVersions.class);

    /** The number of versions if {@code --keep} was never given. A command without that option sends it too. */
    private static final int KEEP = 3;

    /** Covers the files that a command adds until it asks again, and their list. */
    private static final int BLOBS_AHEAD = 2 * ManifestJson.PAGES_MAX + 2;

    private static final int NUMBER_BYTES_MAX = 64;
    private static final int SAMPLE_BYTES_MAX = 64;

    private final FileBlobStore store;
    private final Path folder;
    private final Function<String, PublishedVersion> records;

    /**
     * @param folder has a file with the number of versions for each name that was given one
     * @param records returns the record of a name, whose stamp is 0 if there is none
     */
    KeptVersions(FileBlobStore store, Path folder, Function<String, PublishedVersion> records) {
        this.store = store;
        this.folder = folder;
        this.records = records;
    }

    /** Writes the record that moves a name, durably. */
    interface Switch {
        PublishedVersion run() throws IOException;
    }

    /** Fails if a version certainly does not fit. Its unchanged files need no space. */
    void checkSpace(String name, PublishRequest request) throws IOException, StoreFull {
        long sizeBytes = request.getSizeBytes();
        try (PinOwner space = store.pinOwner()) {
            if (sizeBytes > space.availableBytes() + bytes(sizes(kept(records.apply(name), name)))) {
                space.checkSpace(sizeBytes);
            }
            if (sizeBytes > space.availableBytes()) {
                checkBesideCurrent(name, newBytes(request.getSamplesList()), space);
            }
        }
    }

    /** The total size of the sampled files that differ from every blob that stays anyway. */
    private long newBytes(List<PublishRequest.Sample> samples) throws IOException {
        Set<PublishRequest.Sample> unmatched = new HashSet<>(samples);
        Set<Long> sizes =
                samples.stream().map(PublishRequest.Sample::getSizeBytes).collect(Collectors.toSet());
        Iterator<BlobSummary> blobs = store.blobs().iterator();
        while (!unmatched.isEmpty() && blobs.hasNext()) {
            BlobSummary blob = blobs.next();
            long sizeBytes = blob.sizeBytes();
            Optional<BlobFile> opened = sizes.contains(sizeBytes)
                            && sizeBytes > 0
                            && !blob.digest().isPrivate()
                            && !store.isEvictable(blob.digest())
                    ? store.inspect(blob.digest())
                    : Optional.empty();
            if (opened.isPresent()) {
                try (BlobFile file = opened.get()) {
                    long offset = sizeBytes / 2;
                    byte[] middle = file.read(new ByteRange(offset, Math.min(SAMPLE_BYTES_MAX, sizeBytes - offset)));
                    unmatched.remove(PublishRequest.Sample.newBuilder()
                            .setSizeBytes(sizeBytes)
                            .setMiddle(ByteString.copyFrom(middle))
                            .build());
                }
            }
        }
        return unmatched.stream().mapToLong(PublishRequest.Sample::getSizeBytes).sum();
    }

    /** Fails if this many new bytes do not fit beside the current version, even in place of all older ones. */
    private void checkBesideCurrent(String name, long newBytes, PinOwner space) {
        Optional<Pins.Pin> current = current(name);
        if (current.isEmpty()) {
            return;
        }
        Map<Digest, Long> inCurrent = sizes(List.of(current.get()));
        Map<Digest, Long> older = sizes(kept(records.apply(name), name));
        older.keySet().removeAll(inCurrent.keySet());
        long missingBytes = newBytes - space.availableBytes() - bytes(older);
        if (missingBytes > 0) {
            throw Status.RESOURCE_EXHAUSTED
                    .withDescription("the new version of " + name + " does not fit beside the current one ("
                            + bytes(inCurrent) + " bytes), which stays until the new one is on disk: at least "
                            + missingBytes + " more bytes are needed. Give up the current version with ringpull unpin "
                            + name + ", or "
                            + store.capacity().advice(store.capacity().bytes() + missingBytes))
                    .asRuntimeException();
        }
    }

    /** Fails if these blobs do not fit, even in place of all older versions. */
    void checkSpace(String name, Map<Digest, Long> blobs) throws StoreFull {
        List<Pins.Pin> kept = kept(records.apply(name), name);
        Map<Digest, Long> older = sizes(kept);
        older.keySet().removeAll(sizes(current(name).stream().toList()).keySet());
        // The blobs of older versions still need space if other pins or the new version have them.
        Map<Digest, Long> needed = sizes(
                store.pins().all().stream().filter(pin -> !kept.contains(pin)).toList());
        needed.putAll(blobs);
        needed.keySet().removeIf(blob -> !older.containsKey(blob) && (!blobs.containsKey(blob) || stays(blob)));
        try (PinOwner space = store.pinOwner()) {
            if (bytes(needed) > space.availableBytes() + bytes(older)) {
                checkBesideCurrent(name, bytes(needed), space);
                space.checkSpace(bytes(needed));
            }
        }
    }

    /** Whether a blob is stored, and cannot be evicted. */
    boolean stays(Digest blob) {
        return store.summary(blob).isPresent() && !store.isEvictable(blob);
    }

    /** Releases older versions, the oldest first, until one more file of this size fits. See {@link #giveWay}. */
    synchronized void makeRoom(String name, long sizeBytes, PinOwner command) throws IOException {
        makeRoomForBlobs(name, command);
        try (PinOwner space = store.pinOwner()) {
            if (sizeBytes <= space.availableBytes()) {
                return;
            }
            checkBesideCurrent(name, sizeBytes, space);
            Optional<String> current = current(name).map(Pins.Pin::key);
            for (Pins.Pin pin : kept(records.apply(name), name).reversed()) {
                if (sizeBytes > space.availableBytes() && !current.equals(Optional.of(pin.key()))) {
                    giveWay(pin, command);
                }
            }
        }
    }

    /** Releases a version for a command. If the name has not moved when that ends, the version is pinned again, unless it was evicted. */
    private void giveWay(Pins.Pin pin, PinOwner command) throws IOException {
        long stamp = records.apply(pin.content().name()).getStamp();
        store.pins().release(pin);
        command.afterClose(() -> pinAgain(pin, stamp));
    }

    private synchronized void pinAgain(Pins.Pin pin, long stamp) {
        NamedContent content = pin.content();
        try {
            if (records.apply(content.name()).getStamp() == stamp
                    && content.parts().stream().noneMatch(store.names()::isMissing)) {
                store.pins().pin(pin.owner(), pin.key(), content);
            }
        } catch (IOException | StoreFull e) {
            log.warn("cannot pin {} again after a failed publication: {}", content.id(), e.getMessage());
        }
    }

    /** The limit on the number of blobs evicts an older version only when it is superseded. */
    private void makeRoomForBlobs(String name, PinOwner command) throws IOException {
        if (store.blobLimit().available() >= BLOBS_AHEAD) {
            return;
        }
        PublishedVersion record = records.apply(name);
        for (String root : record.getEarlierRootsList().reversed()) {
            if (!root.equals(record.getRoot()) && store.blobLimit().available() < BLOBS_AHEAD) {
                Set<Digest> old = new HashSet<>(ManifestContents.digests(store, Digest.parse(root)));
                if (!old.isEmpty()) {
                    ManifestContents.digests(store, Digest.parse(record.getRoot()))
                            .forEach(old::remove);
                }
                store.evictions().supersede(old);
                for (Pins.Pin pin : kept(record, name)) {
                    if (pin.content().version().equals(root)) {
                        giveWay(pin, command);
                    }
                }
            }
        }
    }

    /** Pins a version whose blobs are on disk, moves the name to it, and only then releases the versions that are too many. */
    synchronized PublishedVersion publish(NamedContent content, PublishRequest request, Switch toNew)
            throws IOException, StoreFull {
        int versions = versions(content.name(), request);
        store.names().forget(content); // a version that returns is the newest again
        store.names().recordDurably(content);
        if (versions > 0) {
            store.pins().pin(PinOwner.Kind.PUBLISHER, content.id(), content);
        }

        PublishedVersion version = toNew.run();

        Set<String> staying = new HashSet<>(); // a version may also be pinned as another node's copy
        for (Pins.Pin pin : kept(version, content.name())) {
            if (staying.size() < versions) {
                staying.add(pin.content().version());
            }
            if (!staying.contains(pin.content().version())) {
                store.pins().release(pin);
            }
        }
        return version;
    }

    /** The request's number of versions, which is saved for later requests, or else the saved one. */
    private int versions(String name, PublishRequest request) throws IOException {
        Path file = file(name);
        if (request.getIsKeepGiven() || request.getKeep() != KEEP) {
            int versions = Math.max(0, request.getKeep());
            return save(file, versions);
        }
        int versions = versions(name);
        return versions == KEEP || Files.exists(file) ? versions : save(file, versions);
    }

    private int save(Path file, int versions) throws IOException {
        WholeFile.createDirectories(folder);
        WholeFile.write(file, versions + "\n", _ -> {});
        return versions;
    }

    private Path file(String name) {
        return folder.resolve(Digest.of(name.getBytes(StandardCharsets.UTF_8)).hex());
    }

    /** The saved number of versions, or else that of the node for which this one keeps copies. */
    int versions(String name) throws IOException {
        Path file = file(name);
        try {
            return Files.notExists(file)
                    ? kept(records.apply(name), name).stream()
                            .flatMap(pin -> CopiedVersions.keep(pin).stream())
                            .findFirst()
                            .orElse(KEEP)
                    : Integer.parseUnsignedInt(
                            TextFile.readAscii(file, NUMBER_BYTES_MAX).strip());
        } catch (NumberFormatException e) {
            throw new IOException(file + " is damaged: run the command again with --keep", e);
        }
    }

    /** The pin of the version that the name resolves to. If this node has no record of the name, that is the newest pin. */
    private Optional<Pins.Pin> current(String name) {
        PublishedVersion record = records.apply(name);
        return kept(record, name).stream()
                .findFirst()
                .filter(pin -> record.getStamp() == 0 || pin.content().version().equals(record.getRoot()));
    }

    private List<Pins.Pin> kept(PublishedVersion record, String name) {
        return VersionPins.newestFirst(store.pins(), name, VersionPins.history(record));
    }
}
