package ringpull.node;

import io.netty.channel.Channel;
import io.netty.channel.ChannelDuplexHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import io.netty.channel.group.ChannelGroup;
import java.lang.reflect.Field;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;

/**
 * Delays the bytes on all connections to a daemon's control port, in both directions and in their order. Members announce the address
 * at which they listen, so no relay can be put between them, and gRPC offers no access to its connections except by reflection.
 */
public final class SlowLinks {
    private final Random random;
    private final Duration max;
    private final AtomicLong delays = new AtomicLong();

    public SlowLinks(long seed, Duration max) {
        this.random = new Random(seed);
        this.max = max;
    }

    /** The number of reads and writes that were delayed. */
    public long delays() {
        return delays.get();
    }

    void install(MemberSide members) {
        Object server = field(field(members, "control"), "server");
        for (Channel listener : (ChannelGroup) field(field(server, "transportServer"), "channelGroup")) {
            listener.pipeline().addFirst(new ChannelInboundHandlerAdapter() {
                @Override
                public void channelRead(ChannelHandlerContext context, Object connection) {
                    delay((Channel) connection);
                    context.fireChannelRead(connection);
                }
            });
        }
        List<?> open;
        synchronized (field(server, "lock")) {
            open = List.copyOf((Set<?>) field(server, "transports"));
        }
        open.forEach(transport -> delay((Channel) field(transport, "channel")));
    }

    private synchronized void delay(Channel connection) {
        if (connection.pipeline().get(Link.class) == null) {
            connection.pipeline().addFirst(new Link());
        }
    }

    private static Object field(Object owner, String name) {
        try {
            Field field = owner.getClass().getDeclaredField(name);
            field.setAccessible(true);
            return Objects.requireNonNull(field.get(owner));
        } catch (ReflectiveOperationException e) {
            throw new LinkageError(owner.getClass() + " has changed", e);
        }
    }

    private final class Link extends ChannelDuplexHandler {
        private final Direction in = new Direction();
        private final Direction out = new Direction();

        @Override
        public void channelRead(ChannelHandlerContext context, Object bytes) {
            in.later(context, () -> context.fireChannelRead(bytes).fireChannelReadComplete());
        }

        @Override
        public void write(ChannelHandlerContext context, Object bytes, ChannelPromise promise) {
            out.later(context, () -> {
                var _ = context.writeAndFlush(bytes, promise);
            });
        }
    }

    /** Used only on its connection's event loop. */
    private final class Direction {
        private final Queue<Runnable> waiting = new ArrayDeque<>();
        private long lastDueNanos = System.nanoTime();

        void later(ChannelHandlerContext context, Runnable pass) {
            long now = System.nanoTime();
            long nanos = Math.max(lastDueNanos - now, random.nextLong(max.toNanos()));
            lastDueNanos = now + nanos;
            waiting.add(pass);
            delays.incrementAndGet();
            var _ = context.executor().schedule(() -> waiting.remove().run(), nanos, TimeUnit.NANOSECONDS);
        }
    }
}
