package ringpull.cli.common;

import java.io.PrintWriter;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import ringpull.core.text.SafeText;

/**
 * The writer that commands print to. It applies {@link SafeText} to everything, so only {@link #println()} starts a new
 * line.
 */
public final class CommandOutput extends PrintWriter {
    /** Moves the cursor up and erases the progress bars. It passes only if it is printed on its own. */
    private static final Pattern ERASE = Pattern.compile("\\e\\[\\d+F\\e\\[J");

    private final PrintWriter target;

    public CommandOutput(PrintWriter target) {
        super(target, true);
        this.target = target;
    }

    /** Returns the writer behind {@code out}, for text that is already safe and that redaction would corrupt. */
    public static PrintWriter unfiltered(PrintWriter out) {
        return out instanceof CommandOutput output ? output.target : out;
    }

    @Override
    public void write(String text, int offset, int length) {
        target.write(SafeText.line(text.substring(offset, offset + length)));
    }

    @Override
    public void write(char[] text, int offset, int length) {
        write(new String(text, offset, length));
    }

    @Override
    public void write(int character) {
        write(String.valueOf((char) character));
    }

    @Override
    public void print(@Nullable String text) {
        if (text != null && ERASE.matcher(text).matches()) {
            target.write(text);
        } else {
            super.print(text);
        }
    }

    @Override
    public void println(@Nullable String text) {
        target.println(SafeText.line(String.valueOf(text)));
        target.flush();
    }

    @Override
    public void println(@Nullable Object value) {
        if (value instanceof Text.Wrapped wrapped) {
            target.println(wrapped);
            target.flush();
        } else {
            println(String.valueOf(value));
        }
    }
}
