package ringpull.api.mirror.hub;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.api.mirror.RawClient;

/** The response to a loader's HEAD names the commit, and never a scheme or a host that the node has guessed. */
class DownloadLocationTest extends XetFixture {
    private static final String FIXED = "team/model/resolve/" + COMMIT + "/weights.bin";
    private static final String MARKED = FIXED + "?download=true";

    /** @param headers separated by plus signs. PORT stands for the node's port */
    private RawClient.Head head(String path, String version, String headers) throws IOException {
        try (RawClient client = mirror.connect()) {
            return client.send("HEAD " + path + " HTTP/1.1\r\nUser-Agent: unknown/None; hf_hub/" + version
                            + "\r\nAccept-Encoding: identity\r\nConnection: keep-alive\r\n"
                            + withPort(headers).replace(" + ", "\r\n") + "\r\n\r\n")
                    .readHead();
        }
    }

    private String withPort(String text) {
        return text.replace("PORT", "" + mirror.address().getPort());
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "2.6.0 | Host: hub | 200 | ../../../../" + MARKED,
                "2.9.0 | Host: hub + Via: 1.1 proxy | 200 | ../../../../" + MARKED,
                "2.5.0 | Host: hub.svc:PORT | 200 | http://hub.svc:PORT/hf/" + MARKED,
                "0.36.2 | Host: [::1]:PORT | 200 | http://[::1]:PORT/hf/" + MARKED,
                "0.36.2 | Host: hub | 307 | /hf/" + FIXED,
                "0.36.2 | Host: hub:1 | 307 | /hf/" + FIXED,
                "0.36.2 | Host: hub:PORT + X-Forwarded-For: 192.0.2.1 | 307 | /hf/" + FIXED,
                "0.36.2 | Host: hub:PORT + X-Forwarded-Proto: https | 307 | /hf/" + FIXED,
                "0.36.2 | Host: hub:PORT + X-Forwarded-Host: outer | 307 | /hf/" + FIXED,
                "0.36.2 | Host: hub + X-Forwarded-Proto: https + X-Forwarded-Host: a@b | 307 | /hf/" + FIXED,
                "0.36.2 | Host: hub + X-Forwarded-Proto: http + X-Forwarded-Host: outer | 307 | /hf/" + FIXED,
                "0.36.2 | Host: hub + X-Forwarded-Proto: https + X-Forwarded-Host: outer:8443 | 307 | /hf/" + FIXED,
                "2.5.0 | Host: hub:PORT + Forwarded: proto=https;host=outer | 307 | /hf/" + FIXED,
                "0.36.2 | Host: hub + Via: 1.1 proxy + X-Forwarded-Prefix: /a/ | 307 | /a/hf/" + FIXED,
                "0.36.2 | Host: hub + Via: 1.1 proxy + X-Forwarded-Prefix: //other | 200 | ''",
                "0.36.2 | Host: hub + X-Ringpull-Url: https://outer/a/ | 200 | https://outer/a/hf/" + MARKED,
                "0.36.2 | Host: hub + X-Ringpull-Url: outer | 307 | /hf/" + FIXED
            })
    void theLocationDependsOnWhatTheRequestStates(String version, String headers, int status, String location)
            throws IOException {
        RawClient.Head head = head(FILE, version, headers);

        assertThat(head.status()).isEqualTo(status);
        assertThat(head.header("location")).isEqualTo(withPort(location));
    }

    @Test
    void aRedirectIsNotRepeated() throws IOException {
        RawClient.Head head = head("/hf/" + FIXED, "0.36.2", "Host: hub");

        assertThat(head.status()).isEqualTo(200);
        assertThat(head.header("location")).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "2.9.0 | Host: hub:PORT + Accept: application/vnd.xet-fileinfo+json | true",
                "2.9.0 | Host: hub:PORT + Accept: */* | false",
                "2.5.0 | Host: hub:PORT + Accept: */* | true",
                "2.5.0; origin/no-xet | Host: hub:PORT | false",
                "2.5.0 | Host: hub | false",
                "2.5.0 | Host: hub:PORT + Via: 1.1 proxy | false"
            })
    void xetIsNotOfferedIfTheRequestShowsThatItIsOfNoUse(String version, String headers, boolean isOffered)
            throws IOException {
        store();

        assertThat(head("/hf/" + FIXED, version, headers).header("x-xet-hash").isEmpty())
                .isNotEqualTo(isOffered);
        assertThat(head("/hf/datasets/" + FIXED, version, headers).header("x-xet-hash"))
                .isEmpty();
    }
}
