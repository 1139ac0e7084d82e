package ringpull.cli.common;

import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Columns under headings, two spaces apart. Control characters in cells are escaped. */
public final class Table {
    private static final String GAP = "  ";

    private final List<List<String>> rows = new ArrayList<>();

    private final List<String> optional = new ArrayList<>();

    public Table(String... headings) {
        rows.add(List.of(headings));
    }

    /** Leaves out each of these columns if all of its cells are a dash. */
    public Table hidingIfEmpty(String... headings) {
        optional.addAll(List.of(headings));
        return this;
    }

    private boolean isShown(int column) {
        return !optional.contains(rows.getFirst().get(column))
                || rows.stream().skip(1).anyMatch(row -> !row.get(column).equals("-"));
    }

    /** Adds a row; there are as many cells as headings. */
    public void row(String... cells) {
        rows.add(Stream.of(cells).map(Text::printable).toList());
    }

    public void print(PrintWriter out) {
        int[] columns =
                IntStream.range(0, rows.getFirst().size()).filter(this::isShown).toArray();
        int[] widths = new int[rows.getFirst().size()];
        for (List<String> row : rows) {
            for (int i : columns) {
                widths[i] = Math.max(widths[i], row.get(i).length());
            }
        }
        for (List<String> row : rows) {
            StringBuilder line = new StringBuilder();
            for (int i : columns) {
                String cell = row.get(i);
                line.append(i == columns[0] ? "" : GAP).append(cell).repeat(" ", widths[i] - cell.length());
            }
            out.println(line.toString().stripTrailing());
        }
    }
}
