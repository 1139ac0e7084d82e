package ringpull.volume.csi;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.catchThrowable;

import java.net.URI;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class AllowListTest {
    @ParameterizedTest
    @CsvSource({
        "a=https://h/m/*, https://h/m/x?sig=%25/../, true",
        "*=https://h/m/x, https://h/m/x, true",
        "a=https://h*, https://h/x, true",
        "a=sha256:*, sha256:00, true",
        "a=https://hf.co/org/*, https://hf.co/org/model?next=/../, true",
        "a=s3://models/a/*, s3://models/a/x?/../../b, false",
        "a=HTTPS://h/m/*, HTTPS://h/m/x?sig=%25, false",
        "a=ring://team*, ring://team-b, true",
        "a=hf://org*, hf://org-b/model, true",
        "a=https://*, https://h/x, true",
        "a=http://h:80*, http://h:8080/x, false",
        "b=*, https://h/m/x, false",
        "a=https://h/m/x, https://h/m/xy, false",
        "a=https://h*, https://h.other/x, false",
        "a=https://h*, https://h@other/x, false",
        "a=s3://models*, s3://models-of-b/x, false",
        "a=s3://models/a/*, s3://models/a/../b/x, false",
        "a=https://h/m/*, https://h/m/../x, false",
        "a=https://h/m/*, https://h/m/.%2E%2Fx, false",
        "a=https://h/m/*, https://h/m/y%2f..%2f..%2fx, false",
        "a=https://h/m/*, https://h/m/%252e%252e/x, false"
    })
    void aPatternAllowsOnlyWhatIsBelowIt(String entry, String source, boolean isAllowed) {
        Throwable refusal = catchThrowable(() -> AllowList.parse(List.of(entry)).check("a", source));

        assertThat(refusal == null).isEqualTo(isAllowed);
    }

    @ParameterizedTest
    @ValueSource(strings = {"a", "a=", "=x", "a=https://*.example/", "team-*=x"})
    void aMalformedEntryIsRejected(String entry) {
        assertThatIllegalArgumentException().isThrownBy(() -> AllowList.parse(List.of(entry)));
    }

    @ParameterizedTest
    @CsvSource({
        "a=https://h:9, true",
        "*=https://h:9*, true",
        "b=https://h:9, false",
        "a=*, false",
        "a=https://*, false"
    })
    void aWildcardOpensNoPrivateServer(String entry, boolean isNamed) {
        assertThat(AllowList.parse(List.of(entry)).namesServer("a", URI.create("https://h:9")))
                .isEqualTo(isNamed);
    }
}
