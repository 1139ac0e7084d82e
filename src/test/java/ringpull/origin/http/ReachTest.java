package ringpull.origin.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.InetAddress;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import ringpull.origin.OriginException;

/** Tests the check between DNS and connect by itself, so no address is contacted. */
class ReachTest extends HttpFixture {
    private InetAddress[] resolve(Reach reach, String addresses) throws IOException {
        names.put("registry.test", addresses);
        return new Egress(reach, Proxies.NONE, "[[registry]]", httpEnvironment()).resolve("registry.test");
    }

    @ParameterizedTest
    @ValueSource(strings = {"10.1.2.3", "172.16.0.1", "192.168.1.1", "100.64.0.1", "198.18.0.1", "fd12:3456::1"})
    void privateAddressesBelongToTheSite(String address) throws IOException {
        assertThat(resolve(Reach.SITE, address)).containsExactly(InetAddress.ofLiteral(address));
        assertThatThrownBy(() -> resolve(Reach.PUBLIC, address)).isInstanceOf(Egress.AddressRefused.class);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "127.0.0.1",
                "::1",
                "0.0.0.0",
                "169.254.169.254",
                "169.254.170.2",
                "fe80::1",
                "fd00:ec2::254",
                "fd00:ec2::23",
                "fd20:ce::254",
                "100.100.100.200",
                "168.63.129.16",
                "192.0.0.192",
                "224.0.0.1",
                "64:ff9b::a9fe:a9fe",
                "10.1.2.3 127.0.0.1"
            })
    void theHostAndItsMetadataDoNot(String addresses) {
        assertThatThrownBy(() -> resolve(Reach.SITE, addresses)).isInstanceOf(Egress.AddressRefused.class);
    }

    @Test
    void theSiteNeedsTls() throws IOException {
        Egress egress = new Egress(Reach.SITE, Proxies.NONE, "[[registry]]", httpEnvironment());

        assertThatThrownBy(() -> egress.check(HttpUrl.parse("http://storage.test/")))
                .isInstanceOf(OriginException.Forbidden.class);
    }
}
