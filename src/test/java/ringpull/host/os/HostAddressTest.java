package ringpull.host.os;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import java.io.IOException;
import java.net.InetAddress;
import java.net.SocketException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.MaySkip;
import ringpull.core.config.Config;
import ringpull.core.config.HostAndPort;
import ringpull.core.config.TestConfig;

class HostAddressTest {
    private static final List<HostInterface> HOST = List.of(
            on("lo", "127.0.0.1"),
            on("lo", "::1"),
            new HostInterface("docker0", InetAddress.ofLiteral("10.200.0.1"), true),
            new HostInterface("br0", InetAddress.ofLiteral("10.3.0.7"), true),
            on("eth0", "fe80::1"),
            on("eth0", "fd00::7"),
            on("eth0", "10.1.0.7"),
            on("eth1", "169.254.3.4"));

    @ParameterizedTest
    @CsvSource({
        "10.1.0.7, 10.1.0.7",
        "fd00::7, fd00:0:0:0:0:0:0:7",
        "eth0, 10.1.0.7",
        "br0, 10.3.0.7",
        "lo, 127.0.0.1",
        "127.0.0.7, 127.0.0.7",
        "10.1.0.0/16, 10.1.0.7",
        "10.0.0.0/8, 10.1.0.7",
        "fd00::/8, fd00:0:0:0:0:0:0:7",
        "10.3.0.0/16, 10.3.0.7",
        "10.3.0.7, 10.3.0.7"
    })
    void takesAddressInterfaceOrNetwork(String text, String expected) throws HostAddress.Unusable {
        HostAddress chosen = HostAddress.choose(peer(text, true), seeds(), HOST);

        assertThat(chosen.address().getHostAddress()).isEqualTo(expected);
        assertThat(chosen.warning()).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({
        "10.1.0.8, is not an address of this host",
        "0.0.0.0, is not an address of this host",
        "eth7, 'is not an IP address, a CIDR, or an interface'",
        "eth1, has link-local addresses only",
        "10.200.0.0/16, contains no address of this host",
        "169.254.0.0/16, contains no address of this host",
        "10.0.0.0/33, 'is not an IP address, a CIDR, or an interface'",
        "10.0.0.0/x, 'is not an IP address, a CIDR, or an interface'",
        "gpu-17.example, 'is not an IP address, a CIDR, or an interface'"
    })
    void refusesAndListsWhatThereIs(String text, String problem) {
        assertThatThrownBy(() -> HostAddress.choose(peer(text, true), seeds(), HOST))
                .isInstanceOf(HostAddress.Unusable.class)
                .hasMessageContaining("\"" + text + "\" " + problem)
                .hasMessageContaining("10.1.0.7 on eth0")
                .hasMessageContaining("10.200.0.1 on docker0 (a bridge)")
                .hasMessageContaining("169.254.3.4 on eth1 (link-local)");
    }

    @Test
    void isLoopbackWithoutSeedsAndForLoopbackSeeds() throws HostAddress.Unusable {
        assertThat(HostAddress.choose(peer("", false), seeds(), HOST).address().isLoopbackAddress())
                .isTrue();
        assertThat(HostAddress.choose(peer("", false), seeds("127.0.0.1:7746"), HOST))
                .isEqualTo(new HostAddress(InetAddress.ofLiteral("127.0.0.1"), Optional.empty()));
        assertThat(HostAddress.choose(peer("", false), seeds("[::1]:7746"), HOST)
                        .address())
                .isEqualTo(InetAddress.ofLiteral("::1"));
    }

    @Test
    void saysThatNobodyCanJoinAFirstNodeWithoutAnAddress() throws HostAddress.Unusable {
        Config.Peer withTls =
                TestConfig.of("peer = {cert = '/c', key = '/k', ca = '/ca'}").peer();

        assertThat(HostAddress.choose(withTls, seeds(), HOST).warning())
                .hasValueSatisfying(text -> assertThat(text).contains("Set [peer] address", "10.1.0.7 on eth0"));
        assertThat(HostAddress.choose(peer("", false), seeds(), HOST).warning())
                .as("alone on purpose")
                .isEmpty();
    }

    @Test
    void staysOnLoopbackWithoutCertificatesUnlessConfigured() throws HostAddress.Unusable {
        assertThatThrownBy(() -> HostAddress.choose(peer("eth0", false), seeds(), HOST))
                .hasMessageContaining("set [peer] secret_file, or [peer] insecure = true");

        Config.Peer withTls = TestConfig.of("peer = {address = 'eth0', cert = '/c', key = '/k', ca = '/ca'}")
                .peer();
        assertThat(HostAddress.choose(withTls, seeds(), HOST).address()).isEqualTo(InetAddress.ofLiteral("10.1.0.7"));
    }

    @Test
    @MaySkip("an address other than loopback")
    void theRouteToTheFirstSeedDecides() throws HostAddress.Unusable, SocketException {
        // This host's own address stands for a seed: its route leaves from itself.
        Optional<HostInterface> own =
                HostInterface.all().stream().filter(HostInterface::reachable).findFirst();
        assumeTrue(own.isPresent(), "this host has loopback addresses only");
        InetAddress address = own.get().address();
        String literal = address.getHostAddress();
        String seed = HostAndPort.text(literal, 1);

        assertThat(HostAddress.choose(peer("", true), seeds("name.invalid", seed)))
                .isEqualTo(new HostAddress(address, Optional.empty()));

        HostAddress closed = HostAddress.choose(peer("", false), seeds(seed));
        assertThat(closed.address().isLoopbackAddress()).isTrue();
        assertThat(closed.warning()).hasValueSatisfying(text -> assertThat(text).contains("stay on loopback", literal));

        assertThat(HostAddress.choose(peer("", true), seeds(seed), List.of(new HostInterface("vmbr0", address, true)))
                        .address())
                .isEqualTo(address);
        List<HostInterface> asBridge = List.of(new HostInterface("virbr0", address, true));
        assertThatThrownBy(() -> HostAddress.choose(peer("", true), seeds(seed), asBridge))
                .isInstanceOf(HostAddress.Unusable.class)
                .hasMessageContaining("a bridge")
                .hasMessageContaining("may not reach; set [peer] address");
    }

    @Test
    @MaySkip("a name for loopback in /etc/hosts")
    void aNameThatMeansLoopbackHereSaysNothingAboutTheWayToOthers() throws IOException {
        // As Debian's /etc/hosts has a host's own name.
        Optional<String> name = Files.readAllLines(Path.of("/etc/hosts")).stream()
                .map(line -> line.replaceFirst("#.*", "").strip().split("\\s+", -1))
                .filter(words -> words[0].startsWith("127."))
                .flatMap(words -> Arrays.stream(words).skip(1))
                .filter(word -> !word.startsWith("localhost"))
                .findFirst();
        assumeTrue(name.isPresent(), "/etc/hosts has no name for loopback but localhost");
        InetAddress anywhere =
                HostAddress.choose(peer("", true), seeds("name.invalid")).address();

        assertThat(HostAddress.choose(peer("", true), seeds(name.get())).address())
                .isEqualTo(anywhere);
        assertThat(HostAddress.choose(peer("", true), seeds("localhost"))
                        .address()
                        .isLoopbackAddress())
                .isTrue();
    }

    @Test
    void announcesEachNetworkIfNoSeedShowsTheWayAndPortsAreAuthenticated() throws HostAddress.Unusable {
        Config.Peer withSecret = TestConfig.of("peer.secret_file = '/s'").peer();
        List<HostInterface> host = new ArrayList<>(HOST);
        host.add(on("eth0", "10.1.0.8"));
        host.add(new HostInterface("tunl0", InetAddress.ofLiteral("10.9.9.9"), false, true, false));

        HostAddress chosen = HostAddress.choose(withSecret, seeds("file:/seeds"), host);

        assertThat(chosen.announced())
                .containsSubsequence("10.1.0.7", "10.3.0.7", "fd00:0:0:0:0:0:0:7")
                .doesNotContain("10.200.0.1", "10.1.0.8", "10.9.9.9", "169.254.3.4", "127.0.0.1");
        assertThat(chosen.listening().isAnyLocalAddress()).isTrue();
        HostAddress insecure = HostAddress.choose(peer("", true), seeds("file:/seeds"), host);
        assertThat(insecure.listening()).isEqualTo(insecure.address());
    }

    @Test
    void thisHostHasLoopback() throws SocketException {
        assertThat(HostInterface.all()).contains(new HostInterface("lo", InetAddress.ofLiteral("127.0.0.1"), false));
    }

    private static HostInterface on(String name, String address) {
        return new HostInterface(name, InetAddress.ofLiteral(address), false);
    }

    private static Config.Peer peer(String address, boolean insecure) {
        return TestConfig.of(address.isEmpty() ? "" : "peer.address = '" + address + "'", "peer.insecure = " + insecure)
                .peer();
    }

    private static Config.Ring seeds(String... seeds) {
        return TestConfig.ring("default", seeds);
    }
}
