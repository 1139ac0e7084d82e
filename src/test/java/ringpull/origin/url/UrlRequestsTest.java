package ringpull.origin.url;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import ringpull.origin.http.HttpUrl;

class UrlRequestsTest {
    private static String caller(String url, String bearer) {
        return UrlRequests.caller(HttpUrl.typed("https://" + url), bearer);
    }

    @ParameterizedTest
    @CsvSource({
        "h/a, h/b, true",
        "h/a, h/a?token=1, false",
        "h/a?token=1, h/b?token=1, true",
        "h/a?token=1, h/a?token=2, false",
        "ann:x@h/a, bob:x@h/a, false",
        "h/a?X-Amz-Credential=K%2F20260101%2Fs3&X-Amz-Signature=1, h/b?X-Amz-Credential=K%2F20260102%2Fs3, true",
        "h/a?X-Amz-Credential=K1%2F20260101%2Fs3, h/a?X-Amz-Credential=K2%2F20260101%2Fs3, false",
        "h/a?Signature=1&Key-Pair-Id=K, h/b?Signature=2&Key-Pair-Id=K, true"
    })
    void linksShareAPauseOnlyIfTheyHaveOneCredential(String one, String other, boolean isSame) {
        assertThat(caller(one, "").equals(caller(other, ""))).isEqualTo(isSame);
    }

    @Test
    void aTokenIdentifiesTheCallerAndAPasswordDoesNot() {
        assertThat(caller("h/a", "one")).isNotEqualTo(caller("h/a", "other"));
        assertThat(caller("ann:secret@h/a", "")).doesNotContain("secret");
    }
}
