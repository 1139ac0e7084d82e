package ringpull.transport.tcp;

import io.netty.channel.Channel;
import io.netty.channel.ChannelOption;
import io.netty.channel.epoll.EpollSocketChannel;
import io.netty.channel.unix.IntegerUnixChannelOption;
import io.netty.handler.ssl.SslHandler;

/**
 * Lets the kernel gather the bytes of an answer before it wakes the reader. A wake-up costs more than the few packets that a link
 * brings between two. Used on the connection's event loop.
 */
final class LowWaterMark {
    /** SOL_SOCKET and SO_RCVLOWAT, the same on x86_64, aarch64 and riscv64. */
    private static final ChannelOption<Integer> OPTION = new IntegerUnixChannelOption("SO_RCVLOWAT", 1, 18);

    private static final int BYTES_MAX = 384 << 10;

    /** More than one record: TLS keeps what it has read of one until that is whole. */
    private static final int TLS_KEEPS_BYTES = 17 << 10;

    private final Channel channel;
    private final int keptBytes;
    private int bytes = 1;

    LowWaterMark(Channel channel) {
        this.channel = channel;
        this.keptBytes = channel.pipeline().get(SslHandler.class) == null ? 0 : TLS_KEEPS_BYTES;
    }

    /** At least so many bytes are still to come; with 0 any byte wakes the reader. */
    void expect(long comingBytes) {
        int wanted = Math.clamp(comingBytes - keptBytes, 1, BYTES_MAX);
        if (wanted != bytes && channel instanceof EpollSocketChannel && channel.isActive()) {
            channel.config().setOption(OPTION, wanted);
            bytes = wanted;
        }
    }
}
