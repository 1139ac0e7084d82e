package ringpull.volume.pull;

import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import ringpull.api.client.CommandFailed;
import ringpull.api.client.ControlClient;
import ringpull.api.client.PullStream;
import ringpull.v1.FetchRequest;
import ringpull.v1.ImagePullEvent;
import ringpull.v1.ResolveRequest;

/** Has the daemon resolve and download the small objects of a bucket, many in each call. Thread-safe. */
final class ObjectBatches {
    static final int OBJECTS_MAX = 64;

    /** The control socket takes requests of 64 KiB. */
    private static final int REQUEST_BYTES = 40 << 10;

    private final ControlClient daemon;
    private final ResolveRequest options;

    private @Nullable Boolean listsSentVersions;

    ObjectBatches(ControlClient daemon, ResolveRequest options) {
        this.daemon = daemon;
        this.options = options;
    }

    /** Empty unless the target can be part of a batch. */
    static Optional<ListedObject> object(PullTarget target) {
        return target.listed()
                .filter(ListedObject.class::isInstance)
                .map(ListedObject.class::cast)
                .filter(ListedObject::isSmall);
    }

    void run(List<DownloadAhead> files) {
        try {
            boolean withVersions = listsSentVersions(files.getFirst().target);
            for (int start = 0; start < files.size(); ) {
                start += send(files.subList(start, files.size()), withVersions);
            }
        } catch (CommandFailed e) {
            // The files are pulled one by one.
        } finally {
            files.forEach(DownloadAhead::end);
        }
    }

    /** Not every store sends the ETags that it lists. With such a one, no node would find the others' copies under the listed version. */
    private synchronized boolean listsSentVersions(PullTarget sample) {
        if (listsSentVersions == null) {
            ListedObject object = object(sample).orElseThrow();
            try {
                ResolveRequest request =
                        describe(sample).clearDigest().setWantsUrlVersion(true).build();
                listsSentVersions = daemon.resolve(request, sample.renewing(daemon, _ -> {}))
                        .getUrlVersion()
                        .equals(object.listedVersion());
            } catch (CommandFailed e) {
                listsSentVersions = false;
            }
        }
        return listsSentVersions;
    }

    private ResolveRequest.Builder describe(PullTarget target) throws CommandFailed {
        return object(target)
                .orElseThrow()
                .describeIn(options.toBuilder().setName(target.reference().text()));
    }

    /** Sends as many files as fit into one request, and returns their number. */
    private int send(List<DownloadAhead> files, boolean withVersions) throws CommandFailed {
        FetchRequest.Builder request = FetchRequest.newBuilder();
        for (int bytes = 0; request.getObjectsCount() < files.size() && bytes < REQUEST_BYTES; ) {
            PullTarget target = files.get(request.getObjectsCount()).target;
            ResolveRequest.Builder one = describe(target);
            if (withVersions) {
                one.setListedVersion(object(target).orElseThrow().listedVersion());
            }
            bytes += request.addObjects(one)
                    .getObjects(request.getObjectsCount() - 1)
                    .getSerializedSize();
        }
        try (PullStream call = daemon.fetch(request.build(), event -> {
            if (event.hasObject()) {
                arrive(files.get(event.getObject().getIndex()), event.getObject());
            }
        })) {
            call.checkArrived();
        }
        files.subList(0, request.getObjectsCount()).forEach(DownloadAhead::end);
        return request.getObjectsCount();
    }

    private void arrive(DownloadAhead file, ImagePullEvent.StoredObject stored) {
        ListedObject object = object(file.target).orElseThrow();
        try {
            if (stored.hasVersion()) {
                object.check(stored.getVersion());
            }
            file.arrive(PullReport.eventsOfFile(stored.getBlob(), stored.getPrivateFile()));
        } catch (CommandFailed e) {
            file.end(); // its own pull reports the change
        }
    }
}
