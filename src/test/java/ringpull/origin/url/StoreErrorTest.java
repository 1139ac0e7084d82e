package ringpull.origin.url;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class StoreErrorTest {
    private static StoreError parse(int status, String code, String elements) {
        return StoreError.parse(status, "", "<Error><Code>" + code + "</Code>" + elements + "</Error>");
    }

    @Test
    void onlyTheCodeTheMessageAndTheDetailsAreQuoted() {
        assertThat(parse(403, "AccessDenied", "<Message>Denied.</Message><Details>&apos;a&#39; &amp;lt;\n b</Details>")
                        .describe())
                .isEqualTo("403 AccessDenied: Denied. 'a' &lt; b");
        assertThat(parse(403, "A", "<Message>No.\nRequestId:1\nTime:2</Message><StringToSign>s</StringToSign>")
                        .describe())
                .isEqualTo("403 A: No");
        assertThat(StoreError.parse(403, "InHeader", "<html>").describe()).isEqualTo("403 InHeader");
        assertThat(parse(400, "not a code", "<Message>" + "long ".repeat(1_000) + "</Message>")
                        .describe())
                .startsWith("400 long long")
                .hasSizeLessThan(500);
    }

    @Test
    void aMessageThatQuotesTheRequestHasNoSecret() {
        String body = StoreError.withoutSecrets(
                "<Message>sig=short, a%2Bsignature-of-the-url, a+signature-of-the-url, the-token-in-the-header,"
                        + " the-signature-in-the-header and ya29.cut are not for r</Message>",
                "?sp=r&sig=short&Signature=a%2Bsignature-of-the-url&odd=%",
                Map.of(
                        "X-Amz-Security-Token",
                        "the-token-in-the-header",
                        "Authorization",
                        "AWS4 Credential=a,Signature=the-signature-in-the-header"));

        assertThat(StoreError.parse(403, "", body).message())
                .isEqualTo("***, ***, ***, ***, *** and *** are not for r");
    }

    @ParameterizedTest
    @CsvSource({
        "403, AccessDenied, Access Denied., rights",
        "403, AccessDenied, no kms:Decrypt, ''",
        "403, AuthorizationPermissionMismatch, not authorized, rights",
        "403, AuthorizationFailure, not authorized, .*firewall.*",
        "403, InvalidObjectState, not in this storage class, restore.*",
        "409, BlobArchived, archived, restore.*",
        "403, SecurityPolicyViolated, outside of the perimeter, ''",
        "412, PreconditionFailed, needs uniform access, ''",
        "400, ExpiredToken, expired, .*expired",
        "404, '', '', ''"
    })
    void adviceFollowsFromTheAnswer(int status, String code, String message, String remedy) {
        assertThat(new StoreError(status, code, message).remedy("rights")).matches(remedy);
    }
}
