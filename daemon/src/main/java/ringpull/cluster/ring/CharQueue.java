package ringpull.cluster.ring;

/** A FIFO queue of member numbers. Releases its array when it becomes empty. */
final class CharQueue {
    private static final char[] NONE = {};

    private char[] values = NONE;
    private int head;
    private int size;

    int size() {
        return size;
    }

    void add(int value) {
        if (size == values.length) {
            char[] more = new char[Math.max(8, 2 * size)];
            for (int i = 0; i < size; i++) {
                more[i] = values[(head + i) % size];
            }
            values = more;
            head = 0;
        }
        values[(head + size) % values.length] = (char) value;
        size++;
    }

    int peek() {
        return values[head];
    }

    void remove() {
        head = (head + 1) % values.length;
        size--;
        if (size == 0) {
            values = NONE;
            head = 0;
        }
    }
}
