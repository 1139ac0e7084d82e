package ringpull.host.extract;

import static ringpull.host.os.Libc.AT_FDCWD;

/**
 * The system calls that the confined process may make. Nothing here reaches a socket, another process or a mount. No call accepts a
 * descriptor for a folder, or changes the owner, mode or attributes of a descriptor's file.
 */
enum SystemCall {
    // For the JVM and the C library.
    READ(0, 63),
    WRITE(1, 64),
    CLOSE(3, 57),
    LSEEK(8, 62),
    MMAP(9, 222),
    MPROTECT(10, 226),
    MUNMAP(11, 215),
    BRK(12, 214),
    RT_SIGACTION(13, 134),
    RT_SIGPROCMASK(14, 135),
    RT_SIGRETURN(15, 139),
    SCHED_YIELD(24, 124),
    MREMAP(25, 216),
    MADVISE(28, 233),
    NANOSLEEP(35, 101),
    GETPID(39, 172),
    EXIT(60, 93),
    GETTIMEOFDAY(96, 169),
    SYSINFO(99, 179),
    GETTID(186, 178),
    FUTEX(202, 98),
    SCHED_GETAFFINITY(204, 123),
    RESTART_SYSCALL(219, 128),
    CLOCK_GETTIME(228, 113),
    CLOCK_NANOSLEEP(230, 115),
    EXIT_GROUP(231, 94),
    SET_ROBUST_LIST(273, 99),
    MEMBARRIER(324, 283),
    RSEQ(334, 293),
    RISCV_FLUSH_ICACHE(-1, 259),
    /** Only with the flags of pthread_create. glibc falls back to it from clone3, whose flags no filter can read. */
    CLONE(56, 220, 0x3d0f00, 0),

    // For layers.
    PREAD64(17, 67),
    PWRITE64(18, 68),
    RECVMSG(47, 212),
    STATFS(137, 43),
    LSETXATTR(189, 6),
    OPENAT(257, 56, AT_FDCWD, 0),
    MKDIRAT(258, 34, AT_FDCWD, 0),
    MKNODAT(259, 33, AT_FDCWD, 0),
    FCHOWNAT(260, 54, AT_FDCWD, 0),
    UNLINKAT(263, 35, AT_FDCWD, 0),
    LINKAT(265, 37, AT_FDCWD, 0, 2),
    SYMLINKAT(266, 36, AT_FDCWD, 1),
    FCHMODAT(268, 53, AT_FDCWD, 0),
    UTIMENSAT(280, 88, AT_FDCWD, 0);

    static final boolean IS_AMD64 = System.getProperty("os.arch").equals("amd64");

    private final int amd64;
    private final int generic;
    private final int required;

    /** A bit for each argument that must have the required value. */
    private final int restricted;

    SystemCall(int amd64, int generic) {
        this(amd64, generic, 0);
    }

    /** @param generic the number on arm64 and riscv64 */
    SystemCall(int amd64, int generic, int required, int... arguments) {
        this.amd64 = amd64;
        this.generic = generic;
        this.required = required;
        int bits = 0;
        for (int argument : arguments) {
            bits |= 1 << argument;
        }
        restricted = bits;
    }

    /** Negative if this processor has no such call. */
    int number() {
        return IS_AMD64 ? amd64 : generic;
    }

    int required() {
        return required;
    }

    int restricted() {
        return restricted;
    }
}
