package ringpull.host.os;

import java.nio.ByteBuffer;
import jnr.ffi.LibraryLoader;
import jnr.ffi.Pointer;
import jnr.ffi.annotations.In;
import jnr.ffi.annotations.Out;
import org.jspecify.annotations.Nullable;

/**
 * The functions of libc that jnr-ffi binds, and the constants that several classes need. glibc 2.28 has all functions, and the constants
 * are the same on x86_64, aarch64 and riscv64. A path is a C string. {@link Errno} has the cause of a failure.
 */
public interface Libc {
    /**
     * The first use links all functions, which takes about 100 ms. The constants below do not cause that. With the name "c", jnr-ffi
     * would also search all folders of libraries.
     */
    Libc LIBC = LibraryLoader.create(Libc.class).load("libc.so.6");

    int O_RDONLY = 0;
    int O_WRONLY = 01;
    int O_RDWR = 02;
    int O_CREAT = 0100;
    int O_EXCL = 0200;
    int O_CLOEXEC = 02000000;
    int AT_FDCWD = -100;
    int SOL_SOCKET = 1;
    int SYNC_FILE_RANGE_WRITE = 2;
    int SYNC_FILE_RANGE_WRITE_AND_WAIT = 7;
    int S_IFMT = 0170000;
    int S_IFIFO = 0010000;
    int S_IFCHR = 0020000;

    // Indexes in struct statfs, as an array of 16 longs.
    int F_BSIZE = 1;
    int F_BLOCKS = 2;
    int F_BAVAIL = 4;
    int F_FILES = 5;
    int F_FFREE = 6;
    int F_FRSIZE = 9;

    int openat(int dirfd, @In byte[] path, int flags, int mode);

    int close(int fd);

    long pread(int fd, @Out ByteBuffer buf, long count, long offset);

    long pwrite(int fd, @In ByteBuffer buf, long count, long offset);

    long lseek(int fd, long offset, int whence);

    long sendfile(int outFd, int inFd, @In long[] offset, long count);

    int fallocate(int fd, int mode, long offset, long size);

    int ftruncate(int fd, long length);

    int fsync(int fd);

    int syncfs(int fd);

    int sync_file_range(int fd, long offset, long nbytes, int flags);

    int posix_fadvise(int fd, long offset, long size, int advice);

    int fcntl(int fd, int op, long arg);

    int ioctl(int fd, long op, Pointer arg);

    int flock(int fd, int op);

    int memfd_create(String name, int flags);

    int mkdirat(int dirfd, @In byte[] path, int mode);

    int symlinkat(@In byte[] target, int newdirfd, @In byte[] linkpath);

    int linkat(int olddirfd, @In byte[] oldpath, int newdirfd, @In byte[] newpath, int flags);

    int unlinkat(int dirfd, @In byte[] path, int flags);

    int fchownat(int dirfd, @In byte[] path, int owner, int group, int flags);

    int fchmodat(int dirfd, @In byte[] path, int mode, int flags);

    int utimensat(int dirfd, @In byte[] path, @In long[] times, int flags);

    int futimens(int fd, @In long[] times);

    int statx(int dirfd, @In byte[] path, int flags, int mask, @Out byte[] buf);

    int statfs(@In byte[] path, @Out long[] buf);

    int fstatfs(int fd, @Out long[] buf);

    long fgetxattr(int fd, String name, @Out byte[] value, long size);

    long lgetxattr(@In byte[] path, @In byte[] name, @Out byte[] value, long size);

    int lsetxattr(@In byte[] path, @In byte[] name, @In byte[] value, long size, int flags);

    long llistxattr(@In byte[] path, @Out byte[] list, long size);

    int mount(@In byte[] source, @In byte[] target, String type, long flags, String data);

    int umount2(@In byte[] target, int flags);

    int unshare(int flags);

    int setns(int fd, int nstype);

    int socket(int domain, int type, int protocol);

    int bind(int sockfd, Pointer addr, int addrlen);

    int listen(int sockfd, int backlog);

    int connect(int sockfd, Pointer addr, int addrlen);

    int accept4(int sockfd, @Nullable Pointer addr, @Nullable Pointer addrlen, int flags);

    int getsockopt(int sockfd, int level, int optname, int[] optval, int[] optlen);

    int setsockopt(int sockfd, int level, int optname, Pointer optval, int optlen);

    long sendmsg(int sockfd, Pointer msg, int flags);

    long recvmsg(int sockfd, Pointer msg, int flags);

    int shutdown(int sockfd, int how);

    int geteuid();

    @Nullable
    Pointer getgrnam(String name);

    int umask(int mask);

    int prctl(int op, long arg2, long arg3, long arg4, long arg5);

    int capset(@In int[] hdrp, @In int[] datap);

    int chroot(@In byte[] path);

    int kill(int pid, int sig);

    int waitid(int idtype, int id, @Out byte[] infop, int options);

    int setpriority(int which, int who, int prio);

    /** For mknodat and open_tree, which have functions only since glibc 2.33 and 2.36. */
    long syscall(long number, long dirfd, @In byte[] path, long mode, long dev);

    /** For move_mount. */
    long syscall(long number, long fromDirfd, @In byte[] fromPath, long toDirfd, @In byte[] toPath, long flags);

    /** For seccomp and ioprio_set, which have no function. */
    long syscall(long number, long first, long second, long third);

    String strerror(int errnum);
}
