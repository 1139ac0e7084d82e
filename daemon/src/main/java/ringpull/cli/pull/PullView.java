package ringpull.cli.pull;

import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import ringpull.api.client.CommandFailed;
import ringpull.cli.common.Text;
import ringpull.v1.Contents;
import ringpull.v1.ImagePullEvent;

/** The progress of a pull: moving bars on a terminal, elsewhere a line for each event. Thread-safe. */
public final class PullView {
    /** Interval between progress lines of one blob when the output is not a terminal. */
    private static final long LINE_EVERY_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** A bar and its longest figures fit into 80 columns. A wrapped line could not be erased. */
    private static final int BAR_CHARS = 10;

    /** Lines that have scrolled off the screen could not be erased either. */
    private static final int BARS_MAX = 16;

    private static final int ROLE_CHARS = 8;
    private static final int BRIEF_CHARS = 12;

    /** The width of a path before a bar: that of a role and a short digest. */
    private static final int PATH_CHARS = 19;

    /** Placeholder for a digest that is not known yet. The download of such a file stops when the command ends. */
    private static final String UNKNOWN = "";

    /** Of more files or blobs than this, only those that fail get a line. */
    static final int LINES_MAX = 1_000;

    private final PrintWriter out;
    private final boolean terminal;
    private final LongSupplier nanoTime;
    private final Map<String, ImagePullEvent.Blob> running = new LinkedHashMap<>();
    private final Map<String, TransferRate> rates = new LinkedHashMap<>();
    private final Map<String, Long> lineAt = new LinkedHashMap<>();

    /** The paths of listed files by digest. Files with the same content share one blob. */
    private final Map<String, List<String>> listed = new HashMap<>();

    private final Set<String> reported = new HashSet<>();
    private int barsOnScreen;
    private boolean ended;
    private int lines;

    /** Present if there are too many files for a line each. */
    private Optional<FileCount> count = Optional.empty();

    /** Whether the count is that of written files, and not of downloads. */
    private boolean countsFiles;

    private OptionalLong queuedLineAt = OptionalLong.empty();

    public PullView(PrintWriter out, boolean terminal, LongSupplier nanoTime) {
        this.out = out;
        this.terminal = terminal;
        this.nanoTime = nanoTime;
    }

    /**
     * Returns a listener for the daemon's events.
     *
     * @param err receives reports that the pull is queued
     * @param isVisible selects the states of blobs to show
     */
    Consumer<ImagePullEvent> listener(PrintWriter err, Predicate<ImagePullEvent.State> isVisible) {
        return event -> {
            if (event.hasQueued()) {
                waits(event.getQueued(), err);
            } else if (event.hasContents() && isVisible.test(ImagePullEvent.State.FAILED)) {
                list(event.getContents());
            } else if (event.hasBlob() && isVisible.test(event.getBlob().getState())) {
                show(event.getBlob());
            }
        };
    }

    /** Learns the paths of the blobs, and reports the files that cannot be downloaded. */
    public synchronized void list(Contents contents) {
        if (contents.getFilesCount() > LINES_MAX) {
            count = Optional.of(new FileCount(0, "downloads", nanoTime));
        }
        for (Contents.File file : contents.getFilesList()) {
            if (!file.getReason().isEmpty()) {
                redraw(() -> line(endLine(file.getPath(), file.getSizeBytes(), "failed", file.getNote())));
            } else if (!file.getPath().isEmpty()) {
                listed.computeIfAbsent(file.getDigest(), _ -> new ArrayList<>()).add(file.getPath());
            }
        }
    }

    /** Precedes the results of {@link #showWritten}. */
    synchronized void expectWritten(int files) {
        if (files > LINES_MAX) {
            count = Optional.of(new FileCount(files, "files", nanoTime));
            countsFiles = true;
        }
    }

    /** Like {@link #show}, for a file of {@code --to}. */
    synchronized void showWritten(ImagePullEvent.Blob file) {
        show(file, true);
    }

    public synchronized void show(ImagePullEvent.Blob blob) {
        show(blob, false);
    }

    private void show(ImagePullEvent.Blob blob, boolean isWritten) {
        if (ended) {
            return;
        }
        switch (blob.getState()) {
            case WAITING -> {}
            case RUNNING -> {
                long now = nanoTime.getAsLong();
                running.put(blob.getDigest(), blob);
                rates.computeIfAbsent(blob.getDigest(), _ -> new TransferRate(now, blob.getReceivedBytes()))
                        .add(now, blob.getReceivedBytes());
                if (terminal) {
                    redraw(() -> {});
                } else {
                    lineNowAndThen(blob);
                }
            }
            case HERE, DONE, SKIPPED, FAILED, UNRECOGNIZED -> {
                running.remove(UNKNOWN);
                running.remove(blob.getDigest());
                rates.remove(blob.getDigest());
                lineAt.remove(blob.getDigest());
                if (count.isEmpty() && !isWritten && ++lines > LINES_MAX) {
                    count = Optional.of(new FileCount(0, "more downloads", nanoTime));
                }
                if (count.isEmpty()
                        || blob.getState() == ImagePullEvent.State.FAILED
                        || blob.getState() == ImagePullEvent.State.SKIPPED) {
                    redraw(() -> endLines(blob).forEach(this::line));
                } else if (isWritten == countsFiles) {
                    count.get().add().ifPresent(text -> redraw(() -> line(text)));
                }
            }
        }
    }

    /** Reports at intervals that the pull is queued. */
    synchronized void waits(ImagePullEvent.Queued queued, PrintWriter where) {
        long now = nanoTime.getAsLong();
        OptionalLong last = queuedLineAt;
        if (last.isEmpty() || now - last.getAsLong() >= LINE_EVERY_NANOS) {
            queuedLineAt = OptionalLong.of(now);
            int ahead = queued.getAhead();
            String others = ahead == 0 ? "" : "; " + ahead + (ahead == 1 ? " begins" : " begin") + " before this one";
            where.println(
                    queued.getReader().isEmpty()
                            ? "ringpull: waits until another pull has ended" + others
                            : Text.printable("ringpull: waits until " + queued.getReader() + " has read the file"));
            where.flush();
        }
    }

    /** Removes the bars; later events are ignored. */
    public synchronized void end() {
        running.clear();
        redraw(() -> {});
        ended = true;
    }

    /** Like {@link #end}, after Ctrl-C. Returns the message for the user. */
    synchronized String interrupt() {
        boolean isLost = running.containsKey(UNKNOWN);
        int left = running.size();
        end();
        if (isLost) {
            return "interrupted; the next pull starts a URL from the beginning, and can continue a file of a share";
        }
        return left == 0
                ? "interrupted; no download was in progress"
                : "interrupted; the daemon finishes the downloads that it has started (" + left
                        + (left == 1 ? " blob" : " blobs") + "). For the rest, run the command again";
    }

    /** Prints a line that is not erased with the bars. */
    void line(String text) {
        out.println(terminal ? Text.wrapped(text) : text);
    }

    private void lineNowAndThen(ImagePullEvent.Blob blob) {
        long now = nanoTime.getAsLong();
        Long last = lineAt.putIfAbsent(blob.getDigest(), now);
        if (last != null && now - last >= LINE_EVERY_NANOS) {
            lineAt.put(blob.getDigest(), now);
            out.println(path(blob).orElseGet(() -> name(blob, blob.getDigest())) + "  "
                    + Text.bytes(blob.getReceivedBytes()) + " of " + Text.bytes(blob.getSizeBytes()));
        }
    }

    /** Erases the bars, prints lines in their place, and draws the bars below. */
    synchronized void redraw(Runnable lines) {
        if (terminal && barsOnScreen > 0) {
            out.print("\u001b[" + barsOnScreen + "F\u001b[J");
        }
        lines.run();
        if (terminal) {
            running.values().stream().limit(BARS_MAX).forEach(blob -> out.println(bar(blob)));
            barsOnScreen = Math.min(BARS_MAX, running.size());
            out.flush();
        }
    }

    /** Erases the bars for a step that may print. They return with the next event. */
    synchronized void withoutBars(PullLoop.Step step) throws CommandFailed {
        if (terminal && barsOnScreen > 0) {
            out.print("\u001b[" + barsOnScreen + "F\u001b[J");
            out.flush();
            barsOnScreen = 0;
        }
        step.run();
    }

    private String bar(ImagePullEvent.Blob blob) {
        double share = blob.getSizeBytes() == 0 ? 1 : (double) blob.getReceivedBytes() / blob.getSizeBytes();
        int full = (int) Math.clamp(share * BAR_CHARS, 0, BAR_CHARS);
        TransferRate rate = rates.get(blob.getDigest());
        String figures = String.format(
                Locale.ROOT,
                " %3d %% of %s  %s",
                (int) Math.clamp(share * 100, 0, 100),
                Text.bytes(blob.getSizeBytes()),
                rate == null ? "" : rate.text(blob.getSizeBytes()));
        return path(blob).map(PullView::shortened).orElseGet(() -> brief(blob)) + " [" + "#".repeat(full)
                + ".".repeat(BAR_CHARS - full) + "]" + figures.stripTrailing();
    }

    private List<String> paths(ImagePullEvent.Blob blob) {
        return listed.getOrDefault(blob.getDigest(), List.of());
    }

    private Optional<String> path(ImagePullEvent.Blob blob) {
        return paths(blob).stream().findFirst().map(Text::printable);
    }

    /** Keeps the end of a path, which tells a model's shards apart. */
    private static String shortened(String path) {
        int excess = path.codePointCount(0, path.length()) - PATH_CHARS;
        return excess <= 0 ? path + " ".repeat(-excess) : "…" + path.substring(path.offsetByCodePoints(0, excess + 1));
    }

    /** The role and the short digest, which all commands accept. */
    private static String brief(ImagePullEvent.Blob blob) {
        String digits = blob.getDigest().substring(blob.getDigest().indexOf(':') + 1);
        return String.format(
                Locale.ROOT, "%-6s %s", blob.getRole(), digits.substring(0, Math.min(BRIEF_CHARS, digits.length())));
    }

    private List<String> endLines(ImagePullEvent.Blob blob) {
        List<String> paths = paths(blob);
        if (!paths.isEmpty() && blob.getRole().equals("file")) {
            return List.of(Text.printable(blob.getNote())); // from --to, and begins with the path
        }
        // With --to, each of several files with the same content is requested.
        if (!paths.isEmpty() && blob.getState() != ImagePullEvent.State.FAILED && !reported.add(blob.getDigest())) {
            return List.of();
        }
        return paths.isEmpty()
                ? List.of(endLine(
                        terminal ? brief(blob) : name(blob, blob.getDigest()),
                        blob.getSizeBytes(),
                        outcome(blob),
                        blob.getNote()))
                : paths.stream().map(path -> fileLine(path, blob)).toList();
    }

    private static String fileLine(String path, ImagePullEvent.Blob blob) {
        boolean hasSource = blob.getState() == ImagePullEvent.State.DONE
                && !blob.getSource().isEmpty();
        String outcome = hasSource ? "from " + hosts(source(blob)) : outcome(blob);
        return endLine(path, blob.getSizeBytes(), outcome, blob.getNote());
    }

    /** The journal calls a blob's home "home", without its name. */
    private static String source(ImagePullEvent.Blob blob) {
        return blob.getSource().equals("home") ? "another node" : blob.getSource();
    }

    /** Shortens {@code https://huggingface.co:443} to the host. Other endpoints keep what sets them apart. */
    private static String hosts(String sources) {
        return sources.replaceAll("https://([^ ,]+):443\\b", "$1");
    }

    private static String outcome(ImagePullEvent.Blob blob) {
        return switch (blob.getState()) {
            case HERE -> "already here";
            case DONE -> "done" + (blob.getSource().isEmpty() ? "" : ", from " + source(blob));
            case SKIPPED -> "skipped";
            case FAILED -> "failed";
            case WAITING, RUNNING, UNRECOGNIZED -> "";
        };
    }

    private static String endLine(String name, long sizeBytes, String outcome, String note) {
        return Text.printable(
                name + "  " + Text.bytes(sizeBytes) + "  " + outcome + (note.isEmpty() ? "" : ": " + note));
    }

    private static String name(ImagePullEvent.Blob blob, String digest) {
        String role = blob.getRole();
        return role + " ".repeat(Math.max(1, ROLE_CHARS + 1 - role.length())) + digest;
    }
}
