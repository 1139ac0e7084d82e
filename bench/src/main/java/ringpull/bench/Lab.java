package ringpull.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;

/**
 * Simulates hosts as network namespaces on a bridge, optionally with a second bridge behind a slow link. The run's own namespace has
 * an address on the first bridge. All namespaces are named in the run's mount namespace, so they end with the run.
 */
final class Lab {
    /** The run's own address on the bridge. */
    static final String OWN_ADDRESS = "10.77.0.1";

    private static final String BRIDGE = "br0";
    private static final String FAR_BRIDGE = "br1";
    private static final String TRUNK = "trunk0";
    private static final String FAR_TRUNK = "trunk1";

    /** Columns of /proc/net/dev. */
    private static final int RECEIVED = 1;

    private static final int SENT = 9;
    private static final int FIRST_HOST = 10;

    private final Run run;
    private int hosts;

    private Lab(Run run) {
        this.run = run;
    }

    /** A host on the bridge. */
    record Host(String name, String port, String address) {
        /** Returns the command prefix that runs a program on this host. */
        List<String> enter() {
            return List.of("ip", "netns", "exec", name);
        }

        String[] command(String... arguments) {
            return Stream.concat(enter().stream(), Stream.of(arguments)).toArray(String[]::new);
        }
    }

    static Lab open(Run run) throws IOException, InterruptedException {
        run.seconds("ip", "link", "add", BRIDGE, "type", "bridge");
        run.seconds("ip", "addr", "add", OWN_ADDRESS + "/24", "dev", BRIDGE);
        run.seconds("ip", "link", "set", BRIDGE, "up");
        return new Lab(run);
    }

    /** Makes these names resolve to {@link #OWN_ADDRESS}, in the run's mount namespace. */
    void nameOwnAddress(List<String> names) throws IOException, InterruptedException {
        String lines = "127.0.0.1 localhost\n" + OWN_ADDRESS + " " + String.join(" ", names) + "\n";
        run.seconds(
                "mount", "--bind", Files.writeString(run.file("hosts"), lines).toString(), "/etc/hosts");
    }

    /** Adds a second rack behind a link of this rate. */
    void secondRack(long mbitPerSecond) throws IOException, InterruptedException {
        run.seconds("ip", "link", "add", FAR_BRIDGE, "type", "bridge");
        run.seconds("ip", "link", "set", FAR_BRIDGE, "up");
        run.seconds("ip", "link", "add", TRUNK, "type", "veth", "peer", "name", FAR_TRUNK);
        run.seconds("ip", "link", "set", TRUNK, "master", BRIDGE, "up");
        run.seconds("ip", "link", "set", FAR_TRUNK, "master", FAR_BRIDGE, "up");
        for (String end : new String[] {TRUNK, FAR_TRUNK}) {
            run.seconds(
                    "tc",
                    "qdisc",
                    "add",
                    "dev",
                    end,
                    "root",
                    "tbf",
                    "rate",
                    mbitPerSecond + "mbit",
                    "burst",
                    "256kb",
                    "latency",
                    "50ms");
        }
    }

    /** Returns the bytes that have crossed the link between the racks, in both directions. */
    static long betweenRacks() throws IOException {
        return counted(TRUNK, RECEIVED) + counted(TRUNK, SENT);
    }

    /** Bytes that these hosts have sent so far, including headers and retransmissions. */
    static long sentBy(List<Host> hosts) throws IOException {
        long bytes = 0;
        for (Host host : hosts) {
            bytes += counted(host.port, RECEIVED);
        }
        return bytes;
    }

    /** Bytes that each link of these hosts has carried so far: two figures for each, one per direction. */
    static long[] carried(List<Host> hosts) throws IOException {
        long[] bytes = new long[2 * hosts.size()];
        for (int i = 0; i < bytes.length; i++) {
            bytes[i] = counted(hosts.get(i / 2).port, i % 2 == 0 ? RECEIVED : SENT);
        }
        return bytes;
    }

    /** Reads /proc, because /sys still shows the devices of the outer namespace. */
    private static long counted(String device, int column) throws IOException {
        for (String line : Files.readAllLines(Path.of("/proc/net/dev"))) {
            String[] fields = line.strip().split("[: ]+", -1);
            if (fields[0].equals(device)) {
                return Long.parseLong(fields[column]);
            }
        }
        throw new IOException("no device " + device);
    }

    Host host() throws IOException, InterruptedException {
        return host(false);
    }

    /** @param far whether the host is in the second rack */
    Host host(boolean far) throws IOException, InterruptedException {
        Host host = new Host("host" + hosts, "port" + hosts, "10.77.0." + (FIRST_HOST + hosts));
        hosts++;
        run.seconds("ip", "netns", "add", host.name);
        run.seconds("ip", "link", "add", "e0", "netns", host.name, "type", "veth", "peer", "name", host.port);
        run.seconds("ip", "link", "set", host.port, "master", far ? FAR_BRIDGE : BRIDGE, "up");
        run.seconds("ip", "-n", host.name, "link", "set", "lo", "up");
        run.seconds("ip", "-n", host.name, "addr", "add", host.address + "/24", "dev", "e0");
        run.seconds("ip", "-n", host.name, "link", "set", "e0", "up");
        run.start("ip", "netns", "exec", host.name, "sysctl", "-qw", "net.ipv4.tcp_congestion_control=reno")
                .waitFor(); // may fail if the kernel lacks the setting
        return host;
    }

    /** Caps a host's link in both directions from now on. */
    void shape(Host host, long mbitPerSecond) throws IOException, InterruptedException {
        String rate = mbitPerSecond + "mbit";
        run.seconds(
                "tc", "-n", host.name, "qdisc", "add", "dev", "e0", "root", "tbf", "rate", rate, "burst", "256kb",
                "latency", "50ms");
        run.seconds(
                "tc", "qdisc", "add", "dev", host.port, "root", "tbf", "rate", rate, "burst", "256kb", "latency",
                "50ms");
    }

    /** Caps only what a host sends. The queue is short, so that a full link adds little to a round trip. */
    void limitSending(Host host, long mbitPerSecond) throws IOException, InterruptedException {
        String rate = mbitPerSecond + "mbit";
        run.seconds(
                "tc", "-n", host.name, "qdisc", "add", "dev", "e0", "root", "tbf", "rate", rate, "burst", "200kb",
                "latency", "5ms");
    }

    void unlimitSending(Host host) throws IOException, InterruptedException {
        run.seconds("tc", "-n", host.name, "qdisc", "del", "dev", "e0", "root");
    }

    /** Removes the cap that {@link #shape} set. */
    void unshape(Host host) throws IOException, InterruptedException {
        unlimitSending(host);
        run.seconds("tc", "qdisc", "del", "dev", host.port, "root");
    }
}
