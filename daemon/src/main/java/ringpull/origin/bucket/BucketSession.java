package ringpull.origin.bucket;

import java.io.IOException;
import ringpull.core.blob.Reference;

/** One caller's credentials and connections for one provider. Its objects can make links until it is closed. Thread-safe. */
public interface BucketSession extends AutoCloseable {
    /** The store or a token server refuses the request. */
    final class Refused extends IOException {
        private final String answer;

        public Refused(String message) {
            this(message, message);
        }

        /** @param answer the store's reason, without the name that was requested */
        public Refused(String message, String answer) {
            super(message);
            this.answer = answer;
        }

        boolean hasAnswerOf(Refused other) {
            return answer.equals(other.answer);
        }
    }

    /**
     * Sends no request.
     *
     * @throws IllegalArgumentException if the name is malformed
     */
    BucketStore open(Reference.Bucket name) throws IOException;

    /** For a name that is a URL: whether the daemon should download it like any other, without a listing or credentials. */
    default boolean isPlainUrl(Reference.Bucket name) {
        return false;
    }

    @Override
    void close();
}
