package ringpull.e2e.comparison;

import com.sun.jdi.Bootstrap;
import com.sun.jdi.LongValue;
import com.sun.jdi.ObjectReference;
import com.sun.jdi.ReferenceType;
import com.sun.jdi.ThreadReference;
import com.sun.jdi.VirtualMachine;
import com.sun.jdi.connect.AttachingConnector;
import com.sun.jdi.event.BreakpointEvent;
import com.sun.jdi.event.ClassPrepareEvent;
import com.sun.jdi.event.EventSet;
import com.sun.jdi.request.EventRequest;
import java.io.Closeable;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Future;
import ringpull.core.blob.Digest;
import ringpull.core.limits.Tasks;
import ringpull.demo.NodeProcess;

/** Delays the verification of some blobs in a daemon with a breakpoint. A file that really takes as long has tens of gigabytes. */
final class HeldVerification implements Closeable {
    /** A virtual thread at a breakpoint occupies its carrier. */
    static final List<String> JVM_FLAGS = List.of(
            "-Djdk.virtualThreadScheduler.parallelism=32",
            "-agentlib:jdwp=transport=dt_socket,server=y,suspend=n,address=127.0.0.1:0");

    private static final String CLASS = "ringpull.fetch.Download";

    private final Set<Digest> held = ConcurrentHashMap.newKeySet();
    private final VirtualMachine daemon;
    private final Future<?> debugger;

    HeldVerification(NodeProcess node, List<Digest> blobs) throws Exception {
        AttachingConnector connector = Bootstrap.virtualMachineManager().attachingConnectors().stream()
                .filter(one -> one.name().equals("com.sun.jdi.ProcessAttach"))
                .findFirst()
                .orElseThrow();
        var arguments = connector.defaultArguments();
        Objects.requireNonNull(arguments.get("pid")).setValue(String.valueOf(node.pid()));
        daemon = connector.attach(arguments);
        var loading = daemon.eventRequestManager().createClassPrepareRequest();
        loading.addClassFilter(CLASS);
        loading.enable();
        daemon.classesByName(CLASS).forEach(this::setBreakpoint);
        debugger = Tasks.start("debugger", () -> {
            while (true) { // until the debugger disconnects
                handle(daemon.eventQueue().remove(), blobs);
            }
        });
    }

    private void setBreakpoint(ReferenceType download) {
        var request = daemon.eventRequestManager()
                .createBreakpointRequest(
                        download.methodsByName("verifyAndStore").getFirst().location());
        request.setSuspendPolicy(EventRequest.SUSPEND_EVENT_THREAD);
        request.enable();
    }

    private void handle(EventSet events, List<Digest> blobs) throws Exception {
        for (var event : events) {
            if (event instanceof ClassPrepareEvent loaded) {
                setBreakpoint(loaded.referenceType());
            } else if (event instanceof BreakpointEvent stop) {
                Digest blob = blobOf(stop.thread());
                if (blobs.contains(blob)) {
                    held.add(blob);
                    return;
                }
            }
        }
        events.resume();
    }

    /** Reads fields, because the daemon may collect the result of a method call before the debugger has read it. */
    private static Digest blobOf(ThreadReference thread) throws Exception {
        ObjectReference download = thread.frame(0).thisObject();
        var digest =
                (ObjectReference) download.getValue(download.referenceType().fieldByName("digest"));
        ByteBuffer bytes = ByteBuffer.allocate(Digest.SIZE_BYTES);
        for (String field : List.of("a", "b", "c", "d")) {
            bytes.putLong(((LongValue) digest.getValue(digest.referenceType().fieldByName(field))).value());
        }
        return Digest.ofBytes(bytes.array());
    }

    Set<Digest> held() {
        if (debugger.isDone()) {
            throw new AssertionError(debugger.exceptionNow());
        }
        return held;
    }

    /** Lets all verifications finish. */
    @Override
    public void close() {
        daemon.dispose();
    }
}
