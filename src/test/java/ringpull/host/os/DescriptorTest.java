package ringpull.host.os;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DescriptorTest {
    /** As the kernel's headers have it for each: {@code asm/fcntl.h}. */
    @ParameterizedTest
    @CsvSource({"amd64,0x4000", "riscv64,0x4000", "aarch64,0x10000"})
    void readsPastThePageCacheHaveAnotherNumberOnArm(String processor, int flag) {
        assertThat(Descriptor.direct(processor)).isEqualTo(flag);
    }
}
