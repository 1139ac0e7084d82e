package ringpull.api.early;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.core.text.MountPoints;
import ringpull.core.text.Problem;
import ringpull.core.text.ProblemType;
import ringpull.core.text.SafeText;
import ringpull.v1.EarlyMountState;
import ringpull.v1.EarlyMountState.Stage;
import ringpull.v1.FillReply;
import ringpull.v1.StatusReply;

/**
 * The early mounts of this node, from their first report until their pins are released. The daemon cannot see into a mount, so the process
 * that fills one reports which files it has. They are stored, because that process ends when its mount is complete. Thread-safe.
 */
public final class EarlyMounts {
    /** The path of a mount's endpoint is this, followed by its ID. */
    public static final String ENDPOINT = "/_mount/";

    private static final int ID_DIGITS = 16;
    private static final Duration REPORT_PERIOD = Duration.ofSeconds(1);

    private final StoredMounts files;
    private final Timeouts timeouts;

    /** By mount point. Guarded by the monitor. */
    private final Map<String, Known> mounts = new TreeMap<>();

    /** What the files have, by mount point. Its own monitor guards it, so that loaders do not wait for the disk. */
    private final Map<String, EarlyMountState> stored = new HashMap<>();

    private final class Known {
        final String id;
        EarlyMountState state;
        boolean wantsSmallFiles;
        long reportedNanos = now();
        long advancedNanos = reportedNanos;

        /** A download that starts over has not advanced. */
        long mostBytes;

        Known(EarlyMountState state) {
            this.id = id(state.getMountPoint());
            this.state = state;
        }

        boolean mustShowSmallFiles() {
            return wantsSmallFiles && state.getStage() == Stage.NO_FILES;
        }

        boolean isAbandoned() {
            return state.getStage() != Stage.ALL_FILES && now() - reportedNanos > timeouts.nanos(Wait.MOUNT_REPORT);
        }

        /** The progress is not stored. */
        String progress() {
            return isAbandoned() || state.getProgress().isEmpty()
                    ? "waiting for its command or the CSI driver"
                    : state.getProgress();
        }
    }

    /** A mount will not get a file, or has made no progress for too long. */
    public static final class Stalled extends Exception {
        Stalled(String message) {
            super(message);
        }
    }

    /** @param folder is created for the first mount */
    public EarlyMounts(Path folder, Timeouts timeouts) throws IOException {
        this.files = new StoredMounts(folder);
        this.timeouts = timeouts;
        for (EarlyMountState state : files.readAll()) {
            mounts.put(state.getMountPoint(), new Known(state));
            stored.put(state.getMountPoint(), state);
        }
    }

    private long now() {
        return timeouts.clock().getAsLong();
    }

    /** A Pod can name its own UID in a variable, so that is the ID of all its volumes. */
    private static String id(String point) {
        return MountPoints.of(List.of(point)).pods().stream()
                .findFirst()
                .orElseGet(() -> StoredMounts.hash(point).substring(0, ID_DIGITS));
    }

    /** Takes a report. If it only has new progress, the reply waits for the time of the next one, or for a loader's first request. */
    public FillReply report(EarlyMountState state) throws IOException, InterruptedException {
        Known known = accept(state);
        boolean isNew = store(state.getMountPoint());
        synchronized (this) {
            long endNanos =
                    System.nanoTime() + (isNew || state.getStage() == Stage.ALL_FILES ? 0 : REPORT_PERIOD.toNanos());
            while (!known.mustShowSmallFiles() && endNanos - System.nanoTime() > 0) {
                TimeUnit.NANOSECONDS.timedWait(this, endNanos - System.nanoTime());
            }
            return FillReply.newBuilder()
                    .setWantsSmallFiles(known.mustShowSmallFiles())
                    .setEndpointPath(ENDPOINT + known.id)
                    .build();
        }
    }

    private synchronized Known accept(EarlyMountState state) {
        Known known = mounts.get(state.getMountPoint());
        if (known == null || !known.state.getFolder().equals(state.getFolder())) {
            known = new Known(state);
            mounts.put(state.getMountPoint(), known);
        } else if (state.getStageValue() >= known.state.getStageValue()) { // the last report can overtake another
            known.state = state;
        }
        known.reportedNanos = now();
        if (state.getReceivedBytes() > known.mostBytes || state.getIsBusy()) {
            known.mostBytes = Math.max(known.mostBytes, state.getReceivedBytes());
            known.advancedNanos = known.reportedNanos;
        }
        notifyAll();
        return known;
    }

    /** Makes the file of a mount point agree with the map. Returns whether it has changed. */
    private boolean store(String point) throws IOException {
        synchronized (stored) {
            Optional<EarlyMountState> lasting = find(point)
                    .map(state -> state.toBuilder()
                            .clearProgress()
                            .clearReceivedBytes()
                            .clearError()
                            .clearIsBusy()
                            .build());
            if (lasting.equals(Optional.ofNullable(stored.get(point)))) {
                return false;
            }
            if (lasting.isPresent()) {
                files.write(lasting.get());
                stored.put(point, lasting.get());
            } else {
                files.delete(point);
                stored.remove(point);
            }
            return true;
        }
    }

    private synchronized Optional<EarlyMountState> find(String point) {
        return Optional.ofNullable(mounts.get(point)).map(known -> known.state);
    }

    public boolean isFilling(String point) {
        return find(point).filter(state -> state.getStage() != Stage.ALL_FILES).isPresent();
    }

    public synchronized Set<String> points() {
        return Set.copyOf(mounts.keySet());
    }

    public void release(String point) throws IOException {
        synchronized (this) {
            mounts.remove(point);
            notifyAll();
        }
        var _ = store(point);
    }

    /** The hub caches of an endpoint. A Pod may have several. */
    public synchronized List<EarlyMountState> caches(String id) {
        return mounts.values().stream()
                .filter(known -> known.id.equals(id) && known.state.hasHubCache())
                .map(known -> known.state)
                .toList();
    }

    public synchronized void requestSmallFiles(EarlyMountState mount) {
        Known known = mounts.get(mount.getMountPoint());
        if (known != null && !known.wantsSmallFiles) {
            known.wantsSmallFiles = true;
            notifyAll();
        }
    }

    /** Returns whether the mount has this file of its repository, or else all its files. Waits for that until the timeout. */
    public synchronized boolean awaitFile(EarlyMountState mount, String file, Duration timeout)
            throws Stalled, InterruptedException {
        Stage needed = mount.getHubCache().getSmallFilesList().contains(file) ? Stage.SMALL_FILES : Stage.ALL_FILES;
        long endNanos = System.nanoTime() + timeout.toNanos();
        while (true) {
            Known known = mounts.get(mount.getMountPoint());
            if (known == null || !known.state.getFolder().equals(mount.getFolder())) {
                throw new Stalled("the mount has ended before its download was complete");
            }
            if (known.state.getStageValue() >= needed.getNumber()) {
                return true;
            }
            // The error may name private content, and the loader need not be the mount's.
            if (now() - known.advancedNanos > timeouts.nanos(Wait.LOADER_STALL)) {
                throw new Stalled("the mount's download makes no progress: ringpull status on this node shows why");
            }
            if (endNanos - System.nanoTime() <= 0) {
                return false;
            }
            TimeUnit.NANOSECONDS.timedWait(this, endNanos - System.nanoTime());
        }
    }

    /** For how long the mount has made no progress. */
    public synchronized long stallNanos(EarlyMountState mount) {
        Known known = mounts.get(mount.getMountPoint());
        return known == null ? 0 : now() - known.advancedNanos;
    }

    public synchronized List<Problem> problems() {
        return mounts.values().stream()
                .filter(Known::isAbandoned)
                .map(known -> new Problem(
                        ProblemType.EARLY_MOUNT_ABANDONED,
                        known.id,
                        "nothing fills the early mount " + SafeText.line(MountPoints.label(known.state.getMountPoint()))
                                + ", because its command or the CSI driver has stopped: unmount the folder and mount"
                                + " it again, or see the log of the container csi"))
                .toList();
    }

    public synchronized List<StatusReply.FillingMount> filling() {
        return mounts.values().stream()
                .filter(known -> known.state.getStage() != Stage.ALL_FILES)
                .map(known -> StatusReply.FillingMount.newBuilder()
                        .setDirectory(known.state.getMountPoint())
                        .setSource(known.state.getSource())
                        .setProgress(known.progress())
                        .setError(known.state.getError())
                        .build())
                .toList();
    }
}
