package ringpull.origin.url;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class FileLinkTest {
    @ParameterizedTest
    @ValueSource(
            strings = {
                "http://storage.googleapis.com/b/k",
                "https://storage.googleapis.com:444/b/k",
                "https://storage.googleapis.com.example/b/k",
                "https://team.blob.core.windows.net@other.example/c/k"
            })
    void aTokenGoesToNoOtherServer(String url) {
        FileLink link = new FileLink(url, "secret", false);

        assertThatIllegalArgumentException().isThrownBy(link::headers);
        assertThat(link.isPrivate()).isTrue();
        assertThat(link.toString()).doesNotContain("secret");
    }
}
