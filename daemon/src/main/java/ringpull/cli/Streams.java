package ringpull.cli;

import java.io.PrintWriter;

/**
 * A command's output streams, and where they are read.
 *
 * @param terminal whether {@code out} is a terminal
 * @param pod whether the command runs in a Kubernetes Pod, where advice for a host does not apply
 */
public record Streams(PrintWriter out, PrintWriter err, boolean terminal, boolean pod) {}
