package ringpull.core.signature;

/** A signature does not satisfy a policy. The message says why. */
public final class SignatureInvalid extends Exception {
    public SignatureInvalid(String why) {
        super(why);
    }
}
