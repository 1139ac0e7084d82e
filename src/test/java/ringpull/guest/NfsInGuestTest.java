package ringpull.guest;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import ringpull.InGuest;
import ringpull.LongRun;
import ringpull.core.limits.Timeouts;
import ringpull.core.pki.RingSecret;
import ringpull.demo.NodeProcess;
import ringpull.demo.Programs;
import ringpull.e2e.NeedsPrograms;

/** Two nodes with their own mounts of Linux's NFS server, which squashes root. Neither daemon can open the file. */
@InGuest
@LongRun
@NeedsPrograms({"exportfs", "rpc.nfsd", "rpc.mountd", "mount.nfs"})
class NfsInGuestTest {
    /** Node 1 uses NFS 4, and node 2 uses NFS 3. Both cache attributes for ten minutes. The server restarts during node 1's read. */
    private static final String SCRIPT = """
        ip link set lo up
        modprobe -a nfsd nfsv3 nfsv4
        mkdir -p /run/t/{export,share,out} /run/rpcbind
        cd /run/t
        trap 'echo "failed: $BASH_COMMAND"' ERR
        trap 'tail -n 20 error n?/log || true' EXIT
        chmod 1777 out
        mount -t tmpfs -o mode=755 tmpfs export
        head -c 32M /dev/urandom > export/weights
        chown 1001 export/weights
        chmod 600 export/weights
        mount -t nfsd nfsd /proc/fs/nfsd
        rpcbind
        exportfs -o ro,root_squash,fsid=0,no_subtree_check 127.0.0.1:/run/t/export
        rpc.mountd
        rpc.nfsd --grace-time 10 --lease-time 10 2
        (umask 077; echo "$secret" > secret)

        start() {
          mkdir -m 755 n$1
          cat > n$1/ringpull.toml << END
        node = { name = "n$1", state = "/run/t/n$1/state", control_socket = "/run/t/n$1/r.sock" }
        peer = { address = "127.0.0.$1", secret_file = "/run/t/secret" }
        ring = { seeds = ["127.0.0.1"] }
        store = { min_free = "0 %" }
        users = { groups = ["*"] }
        mirror = { port = 500$1 }
        metrics = { port = 600$1 }
        hub = { endpoints = ["http://127.0.0.1:9"] }
        limits = { back_off = false, origin = "$3" }
        [[share]]
        path = "/run/t/share"
        END
          unshare --mount bash -ec "mount -t nfs -o nosharecache,actimeo=600,$2 share
            exec $ringpull daemon --config n$1/ringpull.toml" > n$1/log 2>&1 &
          echo $! > n$1/pid
        }
        members() { curl -s 127.0.0.1:600$1/metrics | grep -q '^ringpull_members_eligible 2'; }
        # pull NODE UID FOLDER
        pull() {
          nsenter --mount --root --wd -t $(< n$1/pid) setpriv --reuid $2 --regid $2 --clear-groups \\
            $ringpull pull --json --socket /run/t/n$1/r.sock --to /run/t/out/$3 file:///run/t/share
        }
        refused() { ! pull "$@" 2> error && grep -q 'Permission denied' error && ! test -e out/$3; }

        start 1 'vers=4 127.0.0.1:/' '1 MiB'
        start 2 'vers=3,nolock 127.0.0.1:/run/t/export' '1 GiB'
        # Frequent requests for metrics would take most of an emulated CPU.
        until test -e n1/r.sock.share -a -e n2/r.sock.share && members 1 && members 2; do
          kill -0 $(< n1/pid)
          kill -0 $(< n2/pid)
          sleep 3
        done

        received() {
          curl -s 127.0.0.1:6001/metrics |
            awk '/^ringpull_received_bytes_total.*origin/ { n = $2 } END { print int(n) }'
        }
        pull 1 1001 first > json &
        until grep -q '^io [1-9]' /proc/net/rpc/nfsd; do kill -0 $!; sleep 1; done
        until test $(received) -gt 0; do kill -0 $!; sleep 0.2; done
        kill -STOP $(< n1/pid)
        rpc.nfsd 0
        kill -CONT $(< n1/pid)
        test $(received) -lt 33554432
        sed -i 's/1 MiB/1 GiB/' n1/ringpull.toml
        kill -HUP $(< n1/pid)
        rpc.nfsd --grace-time 10 --lease-time 10 2
        wait $!
        cat json
        grep -q '"bytes_from_origin":33554432' json
        refused 1 0 root
        refused 2 1002 other
        pull 2 1001 second | tee json
        grep -q '"bytes_from_origin":0' json
        cmp export/weights out/first/weights
        cmp export/weights out/second/weights

        touch -r export/weights before
        head -c 32M /dev/urandom | dd of=export/weights conv=notrunc status=none
        touch -r before export/weights
        pull 2 1001 third
        cmp export/weights out/third/weights
        echo all pulls are right
        """;

    @TempDir
    private Path directory;

    @Test
    void onlyTheOwnerGetsTheFileAndNeverAnOldVersion() throws IOException, InterruptedException {
        List<String> command = NodeProcess.command(List.of());
        String ringpull = command.getFirst() + " -XX:TieredStopAtLevel=1 -D" + Timeouts.PROPERTY + "=stretched "
                + command.stream().skip(1).collect(Collectors.joining(" "));
        String variables = "ringpull='" + ringpull + "' secret='"
                + RingSecret.create().text().strip() + "'\n";

        Programs.Outcome outcome =
                new Guest(directory.resolve("guest.log"), Guest.Kernel.STOCK).run(variables + SCRIPT);

        assertThat(outcome.exit()).as(outcome.output()).isZero();
        assertThat(outcome.output()).contains("all pulls are right");
    }
}
