package ringpull.fetch;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Method;
import org.junit.jupiter.api.Test;

class BlobsTest {
    @Test
    void aWrapperThatForgetsAMethodDoesNotCompile() {
        assertThat(Blobs.class.getMethods()).isNotEmpty().noneMatch(Method::isDefault);
    }
}
