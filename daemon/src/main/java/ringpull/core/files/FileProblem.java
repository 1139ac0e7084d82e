package ringpull.core.files;

import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.DirectoryNotEmptyException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFileAttributes;

/** A file error with its cause and the command that fixes it. Java's own exceptions often contain only the path. */
public final class FileProblem extends IOException {
    private static final long serialVersionUID = 1;

    private FileProblem(String message, IOException cause) {
        super(message, cause);
    }

    /** Explains why a file cannot be read. The message starts with its path. */
    public static IOException reading(Path file, IOException cause) {
        return cause instanceof FileProblem || !isBare(file, cause)
                ? cause
                : new FileProblem(cannotRead(file, cause), cause);
    }

    /** Explains why a directory is not writable. The message starts with its path. */
    public static IOException writing(Path directory, IOException cause) {
        if (cause instanceof AccessDeniedException) {
            String command = Files.exists(directory)
                    ? "chown " + user() + " " + directory
                    : "install -d -o " + user() + " -g " + group() + " " + directory;
            return new FileProblem(
                    directory + " cannot be written: permission denied for " + user() + "; allow it with: " + command,
                    cause);
        }
        String reason = cause instanceof FileSystemException bare ? bare.getReason() : cause.getMessage();
        return new FileProblem(
                directory + " cannot be written: "
                        + (cause instanceof FileAlreadyExistsException ? "a file with that name exists" : reason),
                cause);
    }

    /** Describes a failure without the name of its Java class, such as {@code No space left on device}. */
    public static String describe(Throwable failure) {
        Throwable cause = failure.getCause();
        String message = failure.getMessage();
        if (cause != null && (message == null || message.equals(cause.toString()))) {
            return describe(cause);
        }
        if (failure instanceof FileSystemException bare && bare.getReason() == null) {
            return message + ": "
                    + switch (bare) {
                        case AccessDeniedException _ -> "Permission denied";
                        case NoSuchFileException _ -> "No such file or directory";
                        case FileAlreadyExistsException _ -> "File exists";
                        case DirectoryNotEmptyException _ -> "Directory not empty";
                        case NotDirectoryException _ -> "Not a directory";
                        default -> bare.getClass().getSimpleName();
                    };
        }
        return message == null ? failure.getClass().getSimpleName() : message;
    }

    /** Returns whether the exception's message lacks either the reason or the path. */
    private static boolean isBare(Path file, IOException cause) {
        return cause instanceof FileSystemException || Files.isDirectory(file);
    }

    private static String cannotRead(Path file, IOException cause) {
        if (Files.isDirectory(file)) {
            return file + " is a directory, not a file";
        }
        if (cause instanceof NoSuchFileException) {
            return missing(file);
        }
        if (cause instanceof AccessDeniedException) {
            return closed(file);
        }
        String reason = cause instanceof FileSystemException bare ? bare.getReason() : null;
        return file + " cannot be read: " + (reason == null ? describe(cause) : reason);
    }

    private static String missing(Path file) {
        if (Files.isSymbolicLink(file)) {
            return file + " is a link to a file that does not exist";
        }
        Path directory = file.toAbsolutePath().getParent();
        boolean lost = directory != null && !Files.exists(directory);
        return file + " does not exist" + (lost ? ", nor does its directory" : "");
    }

    private static String closed(Path file) {
        Path whole = file.toAbsolutePath();
        Path closed = null;
        for (Path above = whole.getParent(); above != null; above = above.getParent()) {
            closed = Files.isExecutable(above) ? closed : above;
        }
        if (closed != null) {
            return file + " cannot be read: " + user() + " may not enter " + closed + "; allow it with: chgrp "
                    + group() + " " + closed + " && chmod g+x " + closed + ", or move the file";
        }
        if (Files.notExists(file)) { // the file was being created
            return file + " cannot be created: " + user() + " may not write in " + whole.getParent()
                    + "; name another directory, or run the command as root";
        }
        return file + " cannot be read: permission denied for " + user() + "; allow it with: chown " + user() + " "
                + file + " && chmod u+r " + file;
    }

    /** The name or number of this process's user. */
    public static String user() {
        String name = System.getProperty("user.name", "?");
        try {
            // Java has no name for a user without an entry in passwd.
            return name.equals("?")
                    ? Integer.toUnsignedString((int) Files.getAttribute(Path.of("/proc/self"), "unix:uid"))
                    : name;
        } catch (IOException e) {
            return "this user";
        }
    }

    /** Returns this process's group. */
    private static String group() {
        try {
            return Files.readAttributes(Path.of("/proc/self"), PosixFileAttributes.class)
                    .group()
                    .getName();
        } catch (IOException | UnsupportedOperationException e) {
            return user();
        }
    }
}
