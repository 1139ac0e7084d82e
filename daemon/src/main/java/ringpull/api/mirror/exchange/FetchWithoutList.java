package ringpull.api.mirror.exchange;

import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import ringpull.core.blob.BlobFile;
import ringpull.core.blob.Digest;
import ringpull.core.blob.FileVersion;
import ringpull.core.blob.Reason;
import ringpull.core.trace.SourceCounts;
import ringpull.fetch.Fetch;

/** A download for {@link WithoutLists}. A small blob shows no byte before its first chunk has arrived, and a list cannot be opened. */
record FetchWithoutList(Fetch fetch) implements Fetch {
    private boolean mayBeList() {
        return WithoutLists.mayBeList(fetch.sizeBytes().orElse(0));
    }

    @Override
    public long releasedEnd(long offset) {
        return mayBeList() && fetch.releasedEnd(0) == 0 ? offset : fetch.releasedEnd(offset);
    }

    @Override
    public long arrivedEnd(long offset) {
        return mayBeList() && fetch.arrivedEnd(0) == 0 ? offset : fetch.arrivedEnd(offset);
    }

    @Override
    public BlobFile open() throws IOException {
        BlobFile file = fetch.open();
        try {
            if (WithoutLists.mayBeList(file.sizeBytes()) && fetch.arrivedEnd(0) == 0) {
                throw new IOException("the first bytes of " + digest() + " have not arrived");
            }
            if (WithoutLists.isList(file)) {
                throw new WithoutLists.Refused();
            }
            return file;
        } catch (IOException e) {
            file.close();
            throw e;
        }
    }

    @Override
    public Digest digest() {
        return fetch.digest();
    }

    @Override
    public OptionalLong sizeBytes() {
        return fetch.sizeBytes();
    }

    @Override
    public OptionalLong listedSizeBytes() {
        return fetch.listedSizeBytes();
    }

    @Override
    public boolean isSizeSure() {
        return fetch.isSizeSure();
    }

    @Override
    public boolean isVerified() {
        return fetch.isVerified();
    }

    @Override
    public boolean handOff() {
        return fetch.handOff();
    }

    @Override
    public void want(long offset) {
        fetch.want(offset);
    }

    @Override
    public void willRead() {
        fetch.willRead();
    }

    @Override
    public long receivedBytes() {
        return fetch.receivedBytes();
    }

    @Override
    public List<SourceCounts.Count> sources() {
        return fetch.sources();
    }

    @Override
    public State state() {
        return fetch.state();
    }

    @Override
    public Optional<Pause> pause() {
        return fetch.pause();
    }

    @Override
    public Optional<FileVersion> storedVersion() {
        return fetch.storedVersion();
    }

    @Override
    public Reason failureReason() {
        return fetch.failureReason();
    }

    @Override
    public String failureDetail() {
        return fetch.failureDetail();
    }

    @Override
    public String mediaType() {
        return fetch.mediaType();
    }

    @Override
    public Subscription onChange(Runnable callback) {
        return fetch.onChange(callback);
    }
}
