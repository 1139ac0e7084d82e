package ringpull.host.os;

import java.io.IOException;
import jnr.ffi.Runtime;

/** The errno of this thread's last libc call. The constants are Linux's. */
public final class Errno {
    public static final int EPERM = 1;
    public static final int ENOENT = 2;
    public static final int EINTR = 4;
    static final int EAGAIN = 11;
    static final int EBUSY = 16;
    public static final int EEXIST = 17;
    static final int EINVAL = 22;
    static final int ENOSPC = 28;
    public static final int ENOSYS = 38;
    static final int ENODATA = 61;
    public static final int ENOTSUP = 95;
    static final int EDQUOT = 122;

    private Errno() {}

    public static int last() {
        return Runtime.getSystemRuntime().getLastError();
    }

    public static boolean isNoSpace(int errno) {
        return errno == ENOSPC || errno == EDQUOT;
    }

    /** @param what the failed operation, which starts the message */
    static IOException failure(String what) {
        int errno = last(); // before another call overwrites it
        return new IOException(what + ": " + Libc.LIBC.strerror(errno));
    }
}
