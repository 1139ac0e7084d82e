package ringpull.transport.tcp;

import io.netty.channel.Channel;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.group.ChannelGroup;
import io.netty.channel.group.DefaultChannelGroup;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * An event loop group and its channels. The channels are closed before the loops, because an io_uring loop that is shut
 * down first may exit without closing a socket, and the peer would never notice.
 */
final class EventLoops {
    private final MultiThreadIoEventLoopGroup threads;
    private final ChannelGroup channels;

    EventLoops(MultiThreadIoEventLoopGroup threads) {
        this.threads = threads;
        this.channels = new DefaultChannelGroup(threads.next(), true);
    }

    MultiThreadIoEventLoopGroup threads() {
        return threads;
    }

    /** Registers a channel to be closed with the loops. Closes it immediately if they are already closed. */
    void own(Channel channel) {
        channels.add(channel);
    }

    /**
     * Closes every channel and then stops the threads, with this timeout for each step. Must not be called on one of
     * these event loops.
     */
    void close(Duration wait) throws InterruptedException {
        try {
            channels.close().await(wait.toMillis());
        } finally {
            threads.shutdownGracefully(0, wait.toMillis(), TimeUnit.MILLISECONDS)
                    .await(wait.toMillis());
        }
    }
}
