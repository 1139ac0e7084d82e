package ringpull.cluster.ring.wire;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.cluster.ring.Address;

class AddressChoiceTest {
    private static List<Address> ports(String hosts) {
        return Stream.of(hosts.split(" ", -1))
                .map(host -> new Address(host, 7746))
                .toList();
    }

    @ParameterizedTest
    @CsvSource({
        "10.77.3.2, 10.88.0.1 10.77.0.1, 10.77.0.1",
        "10.77.0.130, 10.77.0.1 10.77.0.129, 10.77.0.129",
        "fd77::3, 10.77.0.1 fd77::1, fd77::1",
        "10.77.0.2 fd77::2, fd77::1 10.77.0.1, 10.77.0.1",
        "10.77.0.2, fd77::1 192.168.0.1, 192.168.0.1"
    })
    void prefersANetworkThatThisNodeHasToo(String own, String theirs, String best) {
        assertThat(new AddressChoice(List.of(own.split(" ", -1)))
                        .order(ports(theirs))
                        .getFirst()
                        .host())
                .isEqualTo(best);
    }

    @Test
    void keepsToAnAddressWhileItAnswers() {
        AddressChoice choice = new AddressChoice(List.of("10.77.0.2"));
        List<Address> ports = ports("10.77.0.1 10.88.0.1");
        choice.answered(ports.getLast(), true);
        assertThat(choice.order(ports)).isEqualTo(ports.reversed());
        choice.answered(ports.getLast(), false);
        assertThat(choice.order(ports)).isEqualTo(ports);
    }
}
