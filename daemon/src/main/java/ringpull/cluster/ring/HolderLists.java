package ringpull.cluster.ring;

import java.util.Arrays;

/**
 * The holder lists of all blobs in a {@link BlobTable}, packed into one array. Each list is a count followed by the
 * holders.
 */
final class HolderLists {
    private char[] lists = new char[8];
    private int used = 1; // offset 0 is reserved to mean "no list"
    private int garbage;

    int count(int place) {
        return lists[place];
    }

    /** Returns the holder at a zero-based index in the list. */
    char holder(int place, int index) {
        return lists[place + 1 + index];
    }

    char[] all(int place) {
        char[] now = lists;
        return Arrays.copyOfRange(now, place + 1, place + 1 + now[place]);
    }

    /** Creates the list for a blob that was just put into the table at this index. */
    void begin(BlobTable table, int at, char holder) {
        int place = allocate(table, 1);
        lists[place] = 1;
        lists[place + 1] = holder;
        table.move(at, place);
    }

    /** Adds a holder. Returns false if it is already in the list or the list is full. */
    boolean add(BlobTable table, int at, char holder) {
        int place = table.place(at);
        int count = lists[place];
        if (indexOf(place, holder) >= 0 || count == Character.MAX_VALUE) {
            return false;
        }
        if (count == room(count)) {
            int larger = allocate(table, count + 1);
            place = table.place(at); // compaction may have moved the list
            System.arraycopy(lists, place, lists, larger, count + 1);
            garbage += 1 + room(count);
            place = larger;
            table.move(at, place);
        }
        lists[place] = (char) (count + 1);
        lists[place + count + 1] = holder;
        return true;
    }

    private int indexOf(int place, char holder) {
        for (int i = 0; i < lists[place]; i++) {
            if (lists[place + 1 + i] == holder) {
                return i;
            }
        }
        return -1;
    }

    boolean contains(int place, char holder) {
        return indexOf(place, holder) >= 0;
    }

    /** Removes a holder, which must be in the list. Removing the last holder also removes the blob from the table. */
    void remove(BlobTable table, int at, char holder) {
        int place = table.place(at);
        int count = lists[place];
        garbage += room(count) - (count == 1 ? -1 : room(count - 1));
        lists[place + 1 + indexOf(place, holder)] = lists[place + count];
        lists[place] = (char) (count - 1);
        if (count == 1) {
            table.remove(at);
        }
    }

    /** Returns the capacity allocated for a list with this many holders. */
    private static int room(int count) {
        int step = count <= 16 ? 2 : 8;
        return count == 1 ? 1 : (count + step - 1) / step * step;
    }

    private int allocate(BlobTable table, int count) {
        int size = 1 + room(count);
        if (used + size > lists.length) {
            compact(table, size);
        }
        int place = used;
        used += size;
        return place;
    }

    /** Packs all lists into a new array with space for {@code more} elements and a small reserve. */
    private void compact(BlobTable table, int more) {
        int needed = used - garbage + more;
        char[] moved = new char[needed + needed / 12 + 8];
        int end = 1;
        for (int at = 0; at < table.capacity(); at++) {
            int place = table.place(at);
            if (place != 0) {
                int size = 1 + room(lists[place]);
                System.arraycopy(lists, place, moved, end, size);
                table.move(at, end);
                end += size;
            }
        }
        lists = moved;
        used = end;
        garbage = 0;
    }
}
