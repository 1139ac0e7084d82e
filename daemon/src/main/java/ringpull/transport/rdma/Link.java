package ringpull.transport.rdma;

import com.ibm.disni.verbs.IbvCQ;
import com.ibm.disni.verbs.IbvCompChannel;
import com.ibm.disni.verbs.IbvContext;
import com.ibm.disni.verbs.IbvMr;
import com.ibm.disni.verbs.IbvPd;
import com.ibm.disni.verbs.IbvQP;
import com.ibm.disni.verbs.IbvQPInitAttr;
import com.ibm.disni.verbs.IbvRecvWR;
import com.ibm.disni.verbs.IbvSendWR;
import com.ibm.disni.verbs.IbvSge;
import com.ibm.disni.verbs.IbvWC;
import com.ibm.disni.verbs.SVCPollCq;
import com.ibm.disni.verbs.SVCPostRecv;
import com.ibm.disni.verbs.SVCPostSend;
import com.ibm.disni.verbs.SVCReqNotify;
import com.ibm.disni.verbs.StatefulVerbCall;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.TimeUnit;

/**
 * A queue pair with its completion queue and registered message buffers. All verb calls are prepared once and then
 * reused. Used by one thread.
 */
final class Link implements AutoCloseable {
    /** The number of posted receives. The other end has to wait if it has more messages in flight. */
    static final int RECEIVES = 64;

    private static final int SENDS = 32;
    private static final int WAITING_MAX = 1024;
    private static final int POLLED_MAX = 16;
    static final long POLL_NANOS_MAX = TimeUnit.MILLISECONDS.toNanos(200);

    /** {@code IBV_WC_SUCCESS}. */
    private static final int SUCCESS = 0;

    /** {@code IBV_WC_RETRY_EXC_ERR}. */
    private static final int UNANSWERED = 12;

    /** Maximum number of posted RDMA READs. The device runs as many of them concurrently as it can. */
    static final int READS = 8;

    private static final long RECEIVE = 0;
    private static final long SEND = 1L << 32;
    private static final long READ = 2L << 32;

    private final CmEndpoint endpoint;
    private final Closing closing = new Closing();
    private final IbvCompChannel completions;
    private final IbvCQ queue;
    private final IbvQP pair;
    private final ByteBuffer room = ByteBuffer.allocateDirect((RECEIVES + SENDS) * RdmaMessage.BYTES_MAX);
    private final int roomKey;
    private final List<SVCPostRecv> receives = new ArrayList<>();
    private final List<SVCPostSend> sends = new ArrayList<>();
    private final List<SVCPostSend> reads = new ArrayList<>();
    private final Deque<Integer> freeSends = new ArrayDeque<>();
    private final Deque<Integer> freeReads = new ArrayDeque<>();
    private final int[] tokens = new int[READS];
    private final Queue<RdmaMessage> waiting = new ArrayDeque<>();

    /** The work requests on the send queue that have not completed yet. The queue processes them in order. */
    private int postedSends;

    private long completedSends;
    private long completedSendsSeen;
    private long polledAtNanos;
    private long stillNanos;
    private boolean postedSeen;

    private final IbvWC[] polled = new IbvWC[POLLED_MAX];
    private final SVCPollCq poll;
    private final SVCReqNotify armForAll;
    private final SVCReqNotify armForMessages;

    /** Receives messages from the other end, and READ completions from the device. */
    interface Listener {
        void received(RdmaMessage message) throws IOException;

        /** Called when the READ that was posted with this token has completed, and its data is in memory. */
        void fetched(int token) throws IOException;
    }

    /**
     * @param pd the queue pair's protection domain, on the endpoint's device; the caller still owns it
     */
    Link(CmEndpoint endpoint, IbvPd pd) throws IOException {
        this.endpoint = endpoint;
        try {
            IbvContext device = endpoint.id().getVerbs();
            completions = device.createCompChannel();
            closing.add("completion channel", completions::destroyCompChannel);
            queue = device.createCQ(completions, RECEIVES + SENDS + READS + 1, 0);
            closing.add("completion queue", queue::destroyCQ);
            pair = endpoint.id().createQP(pd, attributes());
            closing.add("queue pair", endpoint.id()::destroyQP);
            IbvMr registration = pd.regMr(room, IbvMr.IBV_ACCESS_LOCAL_WRITE)
                    .execute()
                    .free()
                    .getMr();
            closing.step(
                    "message memory", () -> registration.deregMr().execute().free());
            roomKey = registration.getLkey();
            prepare();
            for (int i = 0; i < POLLED_MAX; i++) {
                polled[i] = new IbvWC();
            }
            poll = call(queue.poll(polled, POLLED_MAX));
            armForAll = call(queue.reqNotification(false));
            armForMessages = call(queue.reqNotification(true));
            for (SVCPostRecv receive : receives) {
                receive.execute();
            }
        } catch (IOException | RuntimeException e) {
            closing.close();
            throw e;
        }
    }

    private IbvQPInitAttr attributes() {
        IbvQPInitAttr attributes = new IbvQPInitAttr();
        attributes.cap().setMax_send_wr(SENDS + READS);
        attributes.cap().setMax_recv_wr(RECEIVES);
        attributes.setQp_type(IbvQP.IBV_QPT_RC);
        attributes.setSend_cq(queue);
        attributes.setRecv_cq(queue);
        return attributes;
    }

    private void prepare() throws IOException {
        for (int i = 0; i < RECEIVES; i++) {
            IbvRecvWR request = new IbvRecvWR();
            request.setWr_id(RECEIVE + i);
            request.setSg_list(pieces(SlotMemory.address(room) + (long) i * RdmaMessage.BYTES_MAX, roomKey));
            request.setNum_sge(1);
            receives.add(call(pair.postRecv(List.of(request), List.of())));
        }
        for (int i = 0; i < SENDS; i++) {
            long address = SlotMemory.address(room) + (long) (RECEIVES + i) * RdmaMessage.BYTES_MAX;
            sends.add(request(SEND + i, IbvSendWR.IBV_WR_SEND, IbvSendWR.IBV_SEND_SOLICITED, address, roomKey));
            freeSends.add(i);
        }
        for (int i = 0; i < READS; i++) {
            reads.add(request(READ + i, IbvSendWR.IBV_WR_RDMA_READ, 0, SlotMemory.address(room), roomKey));
            freeReads.add(i);
        }
    }

    private SVCPostSend request(long id, int opcode, int flags, long address, int key) throws IOException {
        IbvSendWR request = new IbvSendWR();
        request.setWr_id(id);
        request.setOpcode(opcode);
        request.setSend_flags(IbvSendWR.IBV_SEND_SIGNALED | flags);
        request.setSg_list(pieces(address, key));
        request.setNum_sge(1);
        return call(pair.postSend(List.of(request), List.of()));
    }

    @SuppressWarnings({"NonApiType", "JdkObsolete"}) // DiSNI requires a LinkedList
    private static LinkedList<IbvSge> pieces(long address, int key) {
        IbvSge piece = new IbvSge();
        piece.setAddr(address);
        piece.setLength(RdmaMessage.BYTES_MAX);
        piece.setLkey(key);
        LinkedList<IbvSge> pieces = new LinkedList<>();
        pieces.add(piece);
        return pieces;
    }

    private <T extends StatefulVerbCall<?>> T call(T prepared) {
        closing.step("prepared call", prepared::free);
        return prepared;
    }

    /** Sends a message, or queues it until a send buffer is free. */
    void send(RdmaMessage message) throws IOException {
        if (freeSends.isEmpty() || !waiting.isEmpty()) {
            if (waiting.size() == WAITING_MAX) {
                throw new IOException("the other end does not accept messages");
            }
            waiting.add(message);
        } else {
            post(message);
        }
    }

    private void post(RdmaMessage message) throws IOException {
        int at = freeSends.removeFirst();
        int start = (RECEIVES + at) * RdmaMessage.BYTES_MAX;
        ByteBuffer out = room.duplicate().position(start);
        message.write(out);
        SVCPostSend send = sends.get(at);
        send.getWrMod(0).getSgeMod(0).setLength(out.position() - start);
        postedSends++;
        send.execute();
    }

    boolean canRead() {
        return !freeReads.isEmpty();
    }

    /**
     * Posts a READ into registered memory. {@link Listener#fetched} is called with the token when it completes.
     * Requires {@link #canRead}.
     */
    void read(long to, int key, RdmaMessage.Piece from, int token) throws IOException {
        int at = freeReads.removeFirst();
        tokens[at] = token;
        SVCPostSend read = reads.get(at);
        SVCPostSend.SgeMod piece = read.getWrMod(0).getSgeMod(0);
        piece.setAddr(to);
        piece.setLength(from.length());
        piece.setLkey(key);
        read.getWrMod(0).getRdmaMod().setRemote_addr(from.address());
        read.getWrMod(0).getRdmaMod().setRkey(from.key());
        postedSends++;
        read.execute();
    }

    /** Handles pending completions, and returns whether there were any. */
    boolean poll(Listener listener) throws IOException {
        poll.execute();
        int count = poll.getPolls();
        for (int i = 0; i < count; i++) {
            IbvWC done = polled[i];
            if (done.getStatus() != SUCCESS) {
                throw failure(done.getStatus());
            }
            int at = (int) done.getWr_id();
            if (done.getWr_id() >= READ) {
                postedSends--;
                completedSends++;
                freeReads.add(at);
                listener.fetched(tokens[at]);
            } else if (done.getWr_id() >= SEND) {
                postedSends--;
                completedSends++;
                freeSends.add(at);
                RdmaMessage next = waiting.poll();
                if (next != null) {
                    post(next);
                }
            } else {
                received(at, done.getByte_len(), listener);
            }
        }
        return count > 0;
    }

    private void received(int at, int length, Listener listener) throws IOException {
        ByteBuffer in = room.slice(at * RdmaMessage.BYTES_MAX, Math.min(length, RdmaMessage.BYTES_MAX));
        RdmaMessage message = RdmaMessage.read(in)
                .orElseThrow(
                        () -> new IOException("the other end sent " + length + " bytes that are not a valid message"));
        receives.get(at).execute();
        listener.received(message);
    }

    private static IOException failure(int status) {
        IbvWC.IbvWcStatus[] all = IbvWC.IbvWcStatus.values();
        String name = status >= 0 && status < all.length ? all[status].name() : "status " + status;
        String message = "a work request failed: " + name;
        return status == UNANSWERED ? new RdmaTimeout(message) : new IOException(message);
    }

    /**
     * Whether the send queue has made no progress for longer than the limit. The time counted between two calls is
     * capped, so that a pause of the whole host does not cause a timeout.
     */
    boolean isOverdue(long nowNanos, long limitNanos) {
        if (postedSends == 0 || !postedSeen || completedSends != completedSendsSeen) {
            stillNanos = 0;
        } else {
            stillNanos += Math.min(nowNanos - polledAtNanos, POLL_NANOS_MAX);
        }
        postedSeen = postedSends > 0;
        completedSendsSeen = completedSends;
        polledAtNanos = nowNanos;
        return stillNanos > limitNanos;
    }

    boolean isQuiet() {
        return postedSends == 0;
    }

    /**
     * Requests a completion notification, which ends {@link #await}. The caller must poll once more afterwards. A
     * completed SEND wakes the thread only if a READ is outstanding or a message is waiting for a send buffer.
     */
    void arm() throws IOException {
        boolean messagesAlone = freeReads.size() == READS && waiting.isEmpty();
        (messagesAlone ? armForMessages : armForAll).execute();
    }

    /** Waits for a completion, a connection event, a wake-up or the timeout. */
    void await(int millis) throws IOException {
        int ready = Native.await(CmEndpoint.number(completions), endpoint.channelNumber(), millis);
        if ((ready & Native.COMPLETION) != 0 && completions.getCqEvent(queue, 0)) {
            queue.ackEvents(1);
        }
        if ((ready & Native.EVENT) != 0) {
            endpoint.refuseEnd();
        }
    }

    /** Returns an action that ends {@link #await}. Any thread may run it, even after the link was closed. */
    Runnable waker() {
        long number = CmEndpoint.number(completions);
        return () -> Native.wakeCompletions(number);
    }

    /** Destroys the queue pair. The device then no longer writes to the buffers of outstanding READs. */
    @Override
    public void close() {
        closing.close();
    }
}
