package ringpull.host.os;

import static ringpull.host.os.Libc.LIBC;
import static ringpull.host.os.Libc.SOL_SOCKET;

import java.io.EOFException;
import java.io.IOException;
import java.net.SocketTimeoutException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import jnr.ffi.Memory;
import jnr.ffi.Pointer;
import jnr.ffi.Runtime;

/**
 * A Unix socket that preserves message boundaries (SOCK_SEQPACKET) and can pass a file descriptor with a message. The
 * JDK's sockets can do neither. Only one thread at a time may send or receive; any thread may call {@link #shutdown}.
 * Calls block in native code, so do not make them on virtual threads.
 */
public final class UnixSocket implements AutoCloseable {
    /** Maximum message size. Both the sender and the receiver reject longer messages. */
    public static final int MESSAGE_BYTES_MAX = 4096;

    // Linux ABI constants.
    private static final int AF_UNIX = 1;
    private static final int SOCK_DGRAM = 2;
    private static final int SOCK_SEQPACKET = 5;
    private static final int SOCK_CLOEXEC = Libc.O_CLOEXEC;
    private static final int SCM_RIGHTS = 1;
    private static final int SO_PEERCRED = 17;
    private static final int SO_RCVTIMEO = 20;
    private static final int SO_SNDTIMEO = 21;
    private static final int MSG_NOSIGNAL = 0x4000;
    private static final int MSG_CMSG_CLOEXEC = 0x40000000;
    private static final int MSG_TRUNC = 0x20;
    private static final int MSG_CTRUNC = 0x8;
    private static final int SHUT_RDWR = 2;

    // Sizes on 64-bit Linux.
    private static final int SOCKADDR_UN_BYTES = 110;
    private static final int PATH_BYTES_MAX = 107;
    private static final int MSGHDR_BYTES = 56;
    private static final int CMSGHDR_BYTES = 16;
    private static final int CONTROL_BYTES = 64;

    private final int number;
    private final Pointer header;
    private final Pointer vector;
    private final Pointer buffer;
    private final Pointer control;
    private boolean closed;

    /** The credentials of the process at the other end, as reported by the kernel (SO_PEERCRED). */
    public record Peer(int pid, int uid, int gid) {}

    /**
     * @param file the descriptor passed with the text; closing the message closes it, so a caller that keeps the
     *     descriptor must close it instead
     */
    public record Message(String text, Optional<Descriptor> file) implements AutoCloseable {
        @Override
        public void close() {
            file.ifPresent(Descriptor::close);
        }
    }

    /** Signals that an invalid message was received and discarded. The socket remains usable. */
    public static final class Unfit extends IOException {
        private static final long serialVersionUID = 1;

        private Unfit() {
            super("a message may have at most " + MESSAGE_BYTES_MAX + " bytes and one file descriptor");
        }
    }

    private UnixSocket(int number) {
        this.number = number;
        Runtime runtime = Runtime.getRuntime(LIBC);
        header = Memory.allocateDirect(runtime, MSGHDR_BYTES);
        vector = Memory.allocateDirect(runtime, 16);
        buffer = Memory.allocateDirect(runtime, MESSAGE_BYTES_MAX);
        control = Memory.allocateDirect(runtime, CONTROL_BYTES);
    }

    /**
     * Connects to the socket at {@code path}.
     *
     * @param wait how long to wait while the listener's backlog is full
     */
    public static UnixSocket connect(Path path, Duration wait) throws IOException {
        UnixSocket socket = socket(SOCK_SEQPACKET);
        try {
            socket.timeout(wait);
            if (LIBC.connect(socket.number, address(path), SOCKADDR_UN_BYTES) != 0) {
                throw Errno.last() == Errno.EAGAIN
                        ? new SocketTimeoutException("timeout while connecting to " + path)
                        : Errno.failure("cannot connect to " + path);
            }
            socket.timeout(Duration.ZERO);
            return socket;
        } catch (IOException e) {
            socket.close();
            throw e;
        }
    }

    /**
     * Listens at {@code path}, replacing any existing file. The umask determines the socket's permissions, and thus who
     * may connect, until the caller changes them.
     */
    public static UnixSocket listen(Path path, int backlog) throws IOException {
        Files.deleteIfExists(path);
        UnixSocket socket = socket(SOCK_SEQPACKET);
        if (LIBC.bind(socket.number, address(path), SOCKADDR_UN_BYTES) != 0
                || LIBC.listen(socket.number, backlog) != 0) {
            IOException failure = Errno.failure("cannot listen on " + path);
            socket.close();
            throw failure;
        }
        return socket;
    }

    /** Sends one datagram with a descriptor. The name is a path, or an abstract name that starts with a zero byte. */
    static void sendDatagram(byte[] name, String text, Descriptor file, Duration wait) throws IOException {
        try (UnixSocket socket = socket(SOCK_DGRAM)) {
            socket.timeout(wait);
            if (LIBC.connect(socket.number, address(name), Short.BYTES + name.length) != 0) {
                throw Errno.failure("cannot connect");
            }
            socket.send(text, Optional.of(file));
        }
    }

    private static UnixSocket socket(int type) throws IOException {
        int number = LIBC.socket(AF_UNIX, type | SOCK_CLOEXEC, 0);
        if (number < 0) {
            throw Errno.failure("cannot create a Unix socket");
        }
        return new UnixSocket(number);
    }

    private static Pointer address(Path path) throws IOException {
        byte[] bytes = path.toAbsolutePath().toString().getBytes(StandardCharsets.UTF_8);
        if (bytes.length > PATH_BYTES_MAX) {
            throw new IOException("a socket's path may have at most " + PATH_BYTES_MAX + " bytes: " + path);
        }
        return address(bytes);
    }

    private static Pointer address(byte[] bytes) {
        Pointer address = Memory.allocateDirect(Runtime.getRuntime(LIBC), SOCKADDR_UN_BYTES, true);
        address.putShort(0, (short) AF_UNIX);
        address.put(2, bytes, 0, bytes.length);
        return address;
    }

    /** Waits for the next connection. {@link #shutdown} ends the wait with an exception. */
    public UnixSocket accept() throws IOException {
        while (true) {
            int accepted = LIBC.accept4(number, null, null, SOCK_CLOEXEC);
            if (accepted >= 0) {
                return new UnixSocket(accepted);
            }
            if (Errno.last() != Errno.EINTR) {
                throw Errno.failure("cannot accept");
            }
        }
    }

    public Peer peer() throws IOException {
        int[] credentials = new int[3]; // struct ucred
        int[] length = {12};
        if (LIBC.getsockopt(number, SOL_SOCKET, SO_PEERCRED, credentials, length) != 0) {
            throw Errno.failure("cannot read the credentials of the client");
        }
        return new Peer(credentials[0], credentials[1], credentials[2]);
    }

    /**
     * Sets the timeout for each later send and receive. A call that exceeds it throws {@link SocketTimeoutException}.
     * Zero disables the timeout.
     */
    public void timeout(Duration wait) throws IOException {
        Pointer time = Memory.allocateDirect(Runtime.getRuntime(LIBC), 16);
        time.putLong(0, wait.toSeconds());
        time.putLong(8, wait.toNanosPart() / 1000);
        if (LIBC.setsockopt(number, SOL_SOCKET, SO_RCVTIMEO, time, 16) != 0
                || LIBC.setsockopt(number, SOL_SOCKET, SO_SNDTIMEO, time, 16) != 0) {
            throw Errno.failure("cannot set a timeout");
        }
    }

    /** @param file a descriptor to pass; the receiver gets a duplicate, and the original stays open */
    public void send(String text, Optional<Descriptor> file) throws IOException {
        byte[] bytes = text.getBytes(StandardCharsets.UTF_8);
        if (bytes.length == 0 || bytes.length > MESSAGE_BYTES_MAX) {
            throw new IOException("cannot send a message of " + bytes.length + " bytes");
        }
        buffer.put(0, bytes, 0, bytes.length);
        int controlBytes = 0;
        if (file.isPresent()) {
            controlBytes = CMSGHDR_BYTES + 8;
            control.putLong(0, CMSGHDR_BYTES + 4);
            control.putInt(8, SOL_SOCKET);
            control.putInt(12, SCM_RIGHTS);
            control.putInt(16, file.get().number());
        }
        prepare(bytes.length, controlBytes);
        while (LIBC.sendmsg(number, header, MSG_NOSIGNAL) < 0) {
            if (Errno.last() != Errno.EINTR) {
                throw Errno.last() == Errno.EAGAIN
                        ? new SocketTimeoutException("no answer")
                        : Errno.failure("cannot send");
            }
        }
    }

    /**
     * Waits for the next message.
     *
     * @throws EOFException if the other end closed the connection
     * @throws Unfit if the message is too long, or carries more than one descriptor
     */
    public Message receive() throws IOException {
        long length;
        do {
            prepare(MESSAGE_BYTES_MAX, CONTROL_BYTES);
            length = LIBC.recvmsg(number, header, MSG_CMSG_CLOEXEC);
        } while (length < 0 && Errno.last() == Errno.EINTR);
        if (length < 0) {
            throw Errno.last() == Errno.EAGAIN
                    ? new SocketTimeoutException("no answer")
                    : Errno.failure("cannot receive");
        }
        int[] files = files();
        boolean whole = (header.getInt(48) & (MSG_TRUNC | MSG_CTRUNC)) == 0;
        if (length == 0 || !whole || files.length > 1) {
            for (int file : files) {
                new Descriptor(file).close();
            }
            throw length == 0 ? new EOFException("the other end closed the connection") : new Unfit();
        }
        byte[] bytes = new byte[(int) length];
        buffer.get(0, bytes, 0, bytes.length);
        return new Message(
                new String(bytes, StandardCharsets.UTF_8),
                files.length == 1 ? Optional.of(new Descriptor(files[0])) : Optional.empty());
    }

    private int[] files() {
        long controlBytes = header.getLong(40);
        if (controlBytes < CMSGHDR_BYTES || control.getInt(8) != SOL_SOCKET || control.getInt(12) != SCM_RIGHTS) {
            return new int[0];
        }
        int count = (int) ((Math.min(control.getLong(0), controlBytes) - CMSGHDR_BYTES) / 4);
        int[] files = new int[Math.max(0, count)];
        for (int i = 0; i < files.length; i++) {
            files[i] = control.getInt(CMSGHDR_BYTES + 4L * i);
        }
        return files;
    }

    private void prepare(int bytes, int controlBytes) {
        vector.putAddress(0, buffer.address());
        vector.putLong(8, bytes);
        header.putLong(0, 0);
        header.putLong(8, 0);
        header.putAddress(16, vector.address());
        header.putLong(24, 1);
        header.putAddress(32, controlBytes == 0 ? 0 : control.address());
        header.putLong(40, controlBytes);
        header.putLong(48, 0);
    }

    /** Shuts down both directions, which wakes any thread that is blocked on this socket. */
    public synchronized void shutdown() {
        if (!closed) {
            LIBC.shutdown(number, SHUT_RDWR);
        }
    }

    /** Closes the socket. If another thread may be using it, call {@link #shutdown} and wait for that thread first. */
    @Override
    public synchronized void close() {
        if (!closed) {
            closed = true;
            LIBC.close(number);
        }
    }
}
