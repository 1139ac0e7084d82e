package ringpull.transport.tcp;

import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import java.util.concurrent.RejectedExecutionException;

/**
 * Stops reading from a socket, so that TCP stops the sender. Switching off automatic reads is not enough: Netty's decoders then request
 * further bytes until they have a message, and a body yields none. The gate is first in the pipeline, and drops those requests.
 */
final class ReadGate extends ChannelOutboundHandlerAdapter implements HolderQueue.Pausable {
    private final Channel channel;

    ReadGate(Channel channel) {
        this.channel = channel;
    }

    @Override
    public void setPaused(boolean isPaused) {
        try {
            channel.eventLoop().execute(() -> channel.config().setAutoRead(!isPaused));
        } catch (RejectedExecutionException e) {
            // The transport was closed.
        }
    }

    @Override
    public void read(ChannelHandlerContext context) {
        if (channel.config().isAutoRead()) {
            context.read();
        }
    }
}
