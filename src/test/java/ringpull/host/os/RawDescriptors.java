package ringpull.host.os;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;

/** Opens descriptors that the product never opens. */
public final class RawDescriptors {
    public static final int O_WRONLY = 1;

    /** Linux's access mode that allows neither reads nor writes. */
    public static final int NO_ACCESS = 3;

    public static final int O_PATH = 010000000;

    private RawDescriptors() {}

    public static Descriptor open(Path file, int flags) {
        int number = Descriptor.openat(file, flags, 0);
        assertThat(number).isNotNegative();
        return new Descriptor(number);
    }
}
