package ringpull.host.extract;

import java.util.OptionalInt;
import java.util.stream.Stream;

/** The character devices that base images have in {@code /dev}. The unpacker creates no others. */
enum StandardDevice {
    NULL(1, 3),
    ZERO(1, 5),
    FULL(1, 7),
    RANDOM(1, 8),
    URANDOM(1, 9),
    TTY0(4, 0),
    TTY(5, 0),
    CONSOLE(5, 1),
    PTMX(5, 2);

    private final int major;
    private final int minor;

    StandardDevice(int major, int minor) {
        this.major = major;
        this.minor = minor;
    }

    /** Returns the number for mknod, which has one byte for each part; empty for any other device. */
    static OptionalInt number(long major, long minor) {
        return Stream.of(values())
                .filter(device -> device.major == major && device.minor == minor)
                .mapToInt(device -> device.major << Byte.SIZE | device.minor)
                .findFirst();
    }
}
