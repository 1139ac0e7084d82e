package ringpull.cli.doctor;

import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.FutureTask;
import ringpull.core.files.FileProblem;
import ringpull.core.files.MountInfo;
import ringpull.core.limits.Timeouts;
import ringpull.core.limits.Wait;
import ringpull.host.os.Consistency;
import ringpull.host.os.Descriptor;
import ringpull.host.os.FileStatus;
import ringpull.origin.share.ShareMount;

/** Checks the path and the file system of each {@code [[share]]}. */
public final class ShareChecks {
    private ShareChecks() {}

    /** Returns one result for each share, also if its mount hangs. */
    public static List<Diagnosis> examine(List<Path> roots) throws InterruptedException {
        List<Diagnosis> all = new ArrayList<>();
        for (Path root : roots) {
            FutureTask<Diagnosis> check = new FutureTask<>(() -> examine(root, MountInfo.OWN));
            boolean hasEnded = Thread.ofPlatform()
                    .daemon()
                    .name("share-check")
                    .start(check)
                    .join(Timeouts.STANDARD.of(Wait.SHARE_STALL));
            all.add(
                    hasEnded
                            ? check.resultNow()
                            : Diagnosis.bad(
                                    "share " + root,
                                    "it does not answer",
                                    "check its server, and its mount on this node"));
        }
        return all;
    }

    static Diagnosis examine(Path root, Path mountTable) {
        String subject = "share " + root;
        try {
            Path real = root.toRealPath();
            if (!real.equals(root)) {
                return Diagnosis.bad(subject, "its path has a symbolic link", "set [[share]] path to " + real);
            }
            String device;
            try (Descriptor folder = Descriptor.openFolder(root)) { // triggers an automount
                var _ = FileStatus.of(folder);
                device = FileStatus.device(folder);
            }
            return ShareMount.in(MountInfo.read(mountTable), root)
                    .filter(mount -> mount.device().equals(device))
                    .map(mount -> ofType(subject, mount))
                    .orElseGet(() -> Diagnosis.bad(
                            subject,
                            "it is not on a file system that root has mounted",
                            "see docs/reference/shared-file-systems.md#requirements"));
        } catch (NoSuchFileException e) {
            return Diagnosis.bad(subject, "it does not exist", "mount it, or correct [[share]] path");
        } catch (IOException e) {
            return Diagnosis.note(
                    subject,
                    "not checked: " + FileProblem.describe(e),
                    "check that it is a folder, and run this command as a user who may list it");
        }
    }

    private static Diagnosis ofType(String subject, ShareMount mount) {
        String type = mount.type();
        if (mount.consistency() == Consistency.NO_CTIME) {
            return Diagnosis.bad(
                    subject, type + " has no reliable ctime", "remove its [[share]] table; for a bucket, use s3://");
        }
        return switch (type) {
            case "nfs", "lustre", "ceph" -> Diagnosis.ok(subject, type);
            case "gpfs" ->
                Diagnosis.note(
                        subject, type, "check that mmlsfs DEVICE -E shows yes; otherwise a pull can miss a change");
            case "autofs" ->
                Diagnosis.bad(subject, "it is an automount map", "add a [[share]] table for each of its mounts");
            default ->
                mount.consistency() == Consistency.COHERENT
                        ? Diagnosis.note(
                                subject,
                                type + " is a local file system",
                                "check that the shared file system is mounted")
                        : Diagnosis.note(
                                subject,
                                type + " is read without the page cache",
                                "check that every change of a file sets its ctime");
        };
    }
}
