package ringpull.transport.rdma;

import java.net.InetAddress;
import java.util.concurrent.ExecutorService;
import java.util.function.ObjLongConsumer;
import ringpull.transport.ChunkSource;
import ringpull.transport.session.Sessions;

/**
 * The resources that all connections of one {@link RdmaServer} share.
 *
 * @param staging the memory that readers read from, divided into one window per reader
 * @param disk runs tasks that may block on disk I/O
 * @param servedBytes called with the local address and the size of each piece that a reader releases
 */
record ServerResources(
        ChunkSource source,
        Sessions sessions,
        SlotMemory staging,
        ExecutorService disk,
        ObjLongConsumer<InetAddress> servedBytes,
        RdmaTimes times) {}
