package ringpull.host.extract;

import static ringpull.host.os.Libc.LIBC;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import ringpull.host.os.Errno;

/**
 * Confines all threads of this process to its working directory, with chroot and a seccomp filter. {@link Capabilities} must have
 * started it. Landlock would not do: it does not restrict chmod and chown, and in Linux 5.15 it forbids hard links between folders.
 */
final class Sandbox {
    // Instructions of classic BPF. BPF_RET_K stands for BPF_RET | BPF_K.
    private static final int BPF_LD_W_ABS = 0x20;
    private static final int BPF_JMP_JEQ_K = 0x15;
    private static final int BPF_RET_K = 0x06;
    private static final int SOCK_FILTER_BYTES = 8;

    // Offsets in struct seccomp_data. All three processors are little-endian, so an int argument is at the start of its
    // field.
    private static final int NR = 0;
    private static final int ARCH = 4;
    private static final int ARGS = 16;

    private static final int SECCOMP_RET_ALLOW = 0x7fff0000;
    private static final int SECCOMP_RET_ERRNO = 0x00050000;
    private static final int REFUSE = SECCOMP_RET_ERRNO | Errno.ENOSYS;
    private static final int SECCOMP_SET_MODE_FILTER = 1;
    private static final int SECCOMP_FILTER_FLAG_TSYNC = 1;

    /** The struct sock_fprog precedes the instructions. */
    private static final int SOCK_FPROG_BYTES = 16;

    private Sandbox() {}

    /** Afterwards the process can load no native library, and classes only from the JDK and from jars. */
    static void enter() throws IOException {
        List<String> status = Files.readAllLines(Path.of("/proc/self/status"));
        if (!status.contains("CapPrm:\t00000000" + Integer.toHexString(Capabilities.KEPT))) {
            throw new IOException(
                    "it does not have exactly the capabilities that it needs, because it does not run as root");
        }
        // The search for a missing resource opens every jar.
        var _ = ClassLoader.getSystemResource("ringpull/missing");
        ByteBuffer filter = filter();
        LIBC.umask(0);
        Kernel.check(LIBC.chroot(Kernel.c(".")), "call", "chroot");
        long seccomp = SystemCall.IS_AMD64 ? 317 : 277;
        long result = LIBC.syscall(
                seccomp,
                SECCOMP_SET_MODE_FILTER,
                SECCOMP_FILTER_FLAG_TSYNC,
                MemorySegment.ofBuffer(filter).address());
        if (Kernel.check(result, "call", "seccomp") != 0) {
            throw new IOException("seccomp cannot confine the thread " + result);
        }
    }

    private static ByteBuffer filter() throws IOException {
        ByteBuffer program =
                Arena.global().allocate(4096, Long.BYTES).asByteBuffer().order(ByteOrder.nativeOrder());
        long address = MemorySegment.ofBuffer(program).address();
        program.position(SOCK_FPROG_BYTES);
        add(program, BPF_LD_W_ABS, ARCH, 0, 0);
        add(program, BPF_JMP_JEQ_K, architecture(), 1, 0);
        add(program, BPF_RET_K, REFUSE, 0, 0);
        add(program, BPF_LD_W_ABS, NR, 0, 0);
        for (SystemCall call : SystemCall.values()) {
            if (call.number() < 0) {
                continue;
            }
            add(program, BPF_JMP_JEQ_K, call.number(), 0, 3 * Integer.bitCount(call.restricted()) + 1);
            for (int argument = 0; call.restricted() >> argument != 0; argument++) {
                if ((call.restricted() >> argument & 1) != 0) {
                    add(program, BPF_LD_W_ABS, ARGS + Long.BYTES * argument, 0, 0);
                    add(program, BPF_JMP_JEQ_K, call.required(), 1, 0);
                    add(program, BPF_RET_K, REFUSE, 0, 0);
                }
            }
            add(program, BPF_RET_K, SECCOMP_RET_ALLOW, 0, 0);
        }
        add(program, BPF_RET_K, REFUSE, 0, 0);
        program.putShort(0, (short) ((program.position() - SOCK_FPROG_BYTES) / SOCK_FILTER_BYTES));
        return program.putLong(Long.BYTES, address + SOCK_FPROG_BYTES).clear();
    }

    private static void add(ByteBuffer program, int code, int operand, int skipIfEqual, int skipOtherwise) {
        program.putShort((short) code)
                .put((byte) skipIfEqual)
                .put((byte) skipOtherwise)
                .putInt(operand);
    }

    /** The kernel's AUDIT_ARCH value. */
    private static int architecture() throws IOException {
        String processor = System.getProperty("os.arch");
        return switch (processor) {
            case "amd64" -> 0xc000003e;
            case "aarch64" -> 0xc00000b7;
            case "riscv64" -> 0xc00000f3;
            default -> throw new IOException("there is no seccomp filter for " + processor);
        };
    }
}
