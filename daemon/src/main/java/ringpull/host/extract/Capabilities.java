package ringpull.host.extract;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;

import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;

/**
 * A program that gives up all capabilities but those of the extractor, and then executes its arguments. Capabilities belong to a
 * thread, and a JVM has many before it runs any code, so only a new program can have fewer in all of them. It uses no library, because
 * it delays every extraction.
 */
final class Capabilities {
    private static final int CHOWN = 1;
    private static final int DAC_OVERRIDE = 1 << 1;
    private static final int FOWNER = 1 << 3;
    private static final int FSETID = 1 << 4;
    private static final int SYS_CHROOT = 1 << 18;
    private static final int SETFCAP = 1 << 31;

    /** The filter of system calls makes SYS_CHROOT useless after its one use. */
    static final int KEPT = CHOWN | DAC_OVERRIDE | FOWNER | FSETID | SYS_CHROOT | SETFCAP;

    private static final int CAPABILITY_VERSION_3 = 0x20080522;
    private static final int SET_NO_NEW_PRIVS = 38;

    private Capabilities() {}

    public static void main(String[] command) throws Throwable {
        Arena memory = Arena.global();
        MemorySegment header = memory.allocateFrom(JAVA_INT, CAPABILITY_VERSION_3, 0);
        MemorySegment sets = memory.allocateFrom(JAVA_INT, KEPT, KEPT, 0, 0, 0, 0);
        MemorySegment arguments = memory.allocate(ADDRESS, command.length + 1L);
        for (int i = 0; i < command.length; i++) {
            arguments.setAtIndex(ADDRESS, i, memory.allocateFrom(command[i]));
        }
        MethodHandle function = Linker.nativeLinker()
                .downcallHandle(FunctionDescriptor.of(JAVA_INT, JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG, JAVA_LONG));
        // Without no_new_privs, root would get all capabilities back from execv.
        if (call(function, "prctl", SET_NO_NEW_PRIVS, 1)
                && call(function, "capset", header.address(), sets.address())) {
            var _ = call(function, "execv", arguments.get(ADDRESS, 0).address(), arguments.address());
            System.err.println("cannot execute " + command[0]);
        } else {
            System.err.println("it needs the capabilities CHOWN, DAC_OVERRIDE, FOWNER, FSETID, SETFCAP and SYS_CHROOT,"
                    + " and the system call capset");
        }
        System.exit(1);
    }

    private static boolean call(MethodHandle function, String name, long first, long second) throws Throwable {
        MemorySegment address = Linker.nativeLinker().defaultLookup().findOrThrow(name);
        return (int) function.invokeExact(address, first, second, 0L, 0L, 0L) == 0;
    }
}
