package ringpull.host.os;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.util.Optional;

/** Allocates memory in transparent huge pages, which the kernel copies into and pins for direct I/O at less cost. */
public final class HugePages {
    /** The size of a huge page if ordinary pages have 4 KiB. */
    private static final long PAGE_BYTES = 2 << 20;

    // Linux constants, the same on x86_64, aarch64 and riscv64.
    private static final int PROT_READ = 1;
    private static final int PROT_WRITE = 2;
    private static final int MAP_PRIVATE = 0x02;
    private static final int MAP_ANONYMOUS = 0x20;
    private static final int MADV_HUGEPAGE = 14;
    private static final long MAP_FAILED = -1;

    // Bound with Java's linker, because a valid call of mmap through jnr-ffi fails with EINVAL.
    private static final MethodHandle MMAP = bind(
            "mmap", FunctionDescriptor.of(JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_INT, JAVA_INT, JAVA_INT, JAVA_LONG));
    private static final MethodHandle MADVISE =
            bind("madvise", FunctionDescriptor.ofVoid(JAVA_LONG, JAVA_LONG, JAVA_INT));
    private static final MethodHandle MUNMAP = bind("munmap", FunctionDescriptor.ofVoid(JAVA_LONG, JAVA_LONG));

    private HugePages() {}

    private static MethodHandle bind(String name, FunctionDescriptor signature) {
        Linker linker = Linker.nativeLinker();
        return linker.downcallHandle(linker.defaultLookup().findOrThrow(name), signature);
    }

    /**
     * Maps memory that begins at a multiple of 2 MiB, and returns it to the kernel when the arena closes. It has ordinary pages if
     * huge pages are disabled or none is free. Returns empty if the kernel refuses the mapping.
     */
    public static Optional<MemorySegment> allocate(long bytes, Arena arena) {
        long mappedBytes = bytes + PAGE_BYTES; // the padding is never touched, so it takes no memory
        try {
            long mapped = (long)
                    MMAP.invokeExact(0L, mappedBytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0L);
            if (mapped == MAP_FAILED) {
                return Optional.empty();
            }
            long start = Math.ceilDiv(mapped, PAGE_BYTES) * PAGE_BYTES;
            MADVISE.invokeExact(start, bytes, MADV_HUGEPAGE);
            return Optional.of(
                    MemorySegment.ofAddress(start).reinterpret(bytes, arena, _ -> unmap(mapped, mappedBytes)));
        } catch (Throwable e) {
            throw new IllegalStateException("cannot call mmap", e);
        }
    }

    private static void unmap(long address, long bytes) {
        try {
            MUNMAP.invokeExact(address, bytes);
        } catch (Throwable e) {
            throw new IllegalStateException("cannot call munmap", e);
        }
    }
}
