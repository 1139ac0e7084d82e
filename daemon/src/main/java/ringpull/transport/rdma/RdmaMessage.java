package ringpull.transport.rdma;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Optional;
import ringpull.core.blob.ByteRange;
import ringpull.core.blob.Digest;

/**
 * The messages that the two ends exchange in SENDs, version 1. The encoding is big-endian: one byte for the type, three
 * zero bytes, four bytes for the number of the range request on this connection, and then the type's fields. A
 * malformed message ends the connection.
 */
sealed interface RdmaMessage {
    int BYTES_MAX = 160;
    int AUTH_TAG_BYTES = 32;
    int TEXT_BYTES_MAX = 120;

    /** No blob has this digest, so a holder of any release refuses a request for it, which shows that it is alive. */
    Digest PING = Digest.ofBytes(new byte[Digest.SIZE_BYTES]);

    /** The number of the range request that this message refers to. */
    int number();

    /** From the reader: requests a range, which the holder offers piece by piece, in order. */
    @SuppressWarnings("ArrayRecordComponent") // never compared
    record Ask(int number, Digest blob, ByteRange range, byte[] authTag) implements RdmaMessage {}

    /**
     * From the holder: offers a piece, which can be read until its lease expires. A lease is identified by its slot and
     * its lease number.
     *
     * @param offset the piece's offset in the blob, which is where the previous piece ended
     * @param length 1 MiB, or the rest of the range if that is less
     * @param address the remote address for the RDMA READ; {@code key} is its remote key
     * @param leaseMillis the duration of the lease, counted from the receipt of this message
     */
    record Piece(int number, long offset, int length, long address, int key, int slot, int lease, int leaseMillis)
            implements RdmaMessage {}

    /** From the holder: refuses the range, or the rest of it. */
    record Refuse(int number, Reason reason, String text) implements RdmaMessage {}

    /** From the reader: releases a lease. */
    record Done(int number, int slot, int lease) implements RdmaMessage {}

    /** From the reader: cancels the rest of the range. Leases already granted still need their {@link Done}. */
    record Cancel(int number) implements RdmaMessage {}

    /** Why a range is refused. */
    enum Reason {
        NOT_HELD(0),
        BUSY(1),
        FAILED(2),
        SESSION_OVER(3);

        private final int code;

        Reason(int code) {
            this.code = code;
        }
    }

    /** Encodes this message at the buffer's position. */
    default void write(ByteBuffer out) {
        switch (this) {
            case Ask m -> {
                head(out, 1);
                out.putLong(m.range.offset()).putLong(m.range.length());
                out.put(m.blob.bytes()).put(m.authTag);
            }
            case Piece m -> {
                head(out, 2);
                out.putLong(m.offset).putInt(m.length).putLong(m.address).putInt(m.key);
                out.putInt(m.slot).putInt(m.lease).putInt(m.leaseMillis);
            }
            case Refuse m -> {
                head(out, 3);
                byte[] text = m.text.getBytes(StandardCharsets.UTF_8);
                out.put((byte) m.reason.code).put(text, 0, Math.min(text.length, TEXT_BYTES_MAX));
            }
            case Done m -> {
                head(out, 4);
                out.putInt(m.slot).putInt(m.lease);
            }
            case Cancel m -> head(out, 5);
        }
    }

    private void head(ByteBuffer out, int kind) {
        out.putInt(kind << 24).putInt(number());
    }

    /** Decodes a message. Returns empty if it is malformed. */
    static Optional<RdmaMessage> read(ByteBuffer in) {
        if (in.remaining() < 2 * Integer.BYTES || in.remaining() > BYTES_MAX) {
            return Optional.empty();
        }
        int kind = in.getInt();
        int number = in.getInt();
        return switch (kind) {
            case 1 << 24 ->
                in.remaining() == 16 + Digest.SIZE_BYTES + AUTH_TAG_BYTES ? ask(number, in) : Optional.empty();
            case 2 << 24 -> in.remaining() == 36 ? Optional.of(piece(number, in)) : Optional.empty();
            case 3 << 24 -> in.hasRemaining() ? refuse(number, in) : Optional.empty();
            case 4 << 24 ->
                in.remaining() == 8 ? Optional.of(new Done(number, in.getInt(), in.getInt())) : Optional.empty();
            case 5 << 24 -> in.hasRemaining() ? Optional.empty() : Optional.of(new Cancel(number));
            default -> Optional.empty();
        };
    }

    private static Optional<RdmaMessage> ask(int number, ByteBuffer in) {
        long offset = in.getLong();
        long length = in.getLong();
        if (offset < 0 || length <= 0 || offset > Long.MAX_VALUE - length) {
            return Optional.empty();
        }
        Digest blob = Digest.ofBytes(bytes(in, Digest.SIZE_BYTES));
        return Optional.of(new Ask(number, blob, new ByteRange(offset, length), bytes(in, AUTH_TAG_BYTES)));
    }

    private static Piece piece(int number, ByteBuffer in) {
        return new Piece(
                number, in.getLong(), in.getInt(), in.getLong(), in.getInt(), in.getInt(), in.getInt(), in.getInt());
    }

    private static Optional<RdmaMessage> refuse(int number, ByteBuffer in) {
        int code = in.get();
        if (in.remaining() > TEXT_BYTES_MAX) {
            return Optional.empty();
        }
        String text = printable(bytes(in, in.remaining()));
        return Arrays.stream(Reason.values())
                .filter(reason -> reason.code == code)
                .findFirst()
                .map(reason -> new Refuse(number, reason, text));
    }

    /** Replaces control characters, because the text comes from the other end and is logged. */
    private static String printable(byte[] text) {
        return new String(text, StandardCharsets.UTF_8).replaceAll("\\p{Cntrl}", "?");
    }

    private static byte[] bytes(ByteBuffer in, int length) {
        byte[] bytes = new byte[length];
        in.get(bytes);
        return bytes;
    }
}
