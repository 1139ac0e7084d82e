package ringpull.origin;

/**
 * What follows an origin's reply about a name, for registries and the hub. If a client alone would get an answer from the origin, it gets
 * that answer through this node. So a record is used only if every credential and every route has failed. The table is in {@code names.txt}.
 */
public enum NextStep {
    ANSWER,

    /** Repeat the request with the login. */
    TRY_LOGIN,

    /** Send the client a challenge, or else the failure, after which it uses its own login. */
    ASK_CLIENT,

    /** Find out whether the origin answers another member, and decide again. */
    ASK_MEMBERS,

    /** Use the origin's last answer. Fail if there is none, or if that was a refusal. */
    USE_RECORD,

    FAIL;

    /** Where a login is that has not been tried. */
    public enum Login {
        NONE,
        HERE,

        /** A container runtime or a command's credential helper may have one. */
        AT_CLIENT
    }

    /** Whether the origin answers another member with the same endpoints. */
    public enum Members {
        NOT_ASKED,
        REACH,
        FAIL
    }

    /** The kind of record that the caller could use. */
    public enum Recorded {
        NONE,

        /** Of a name that the origin must confirm: a tag, a branch or a manifest's digest. */
        NAME,

        /** Of content that cannot change, such as a model's commit or a layer. */
        FIXED
    }

    /** Decides for a caller that no member can help, because the credential stays on this node, or the home has been asked. */
    public static NextStep after(OriginReply reply, Login login, Recorded recorded) {
        return after(reply, login, Members.FAIL, recorded);
    }

    public static NextStep after(OriginReply reply, Login login, Members members, Recorded recorded) {
        NextStep ifFixed = recorded == Recorded.FIXED ? USE_RECORD : FAIL;
        return switch (reply) {
            case FOUND -> ANSWER;
            case REFUSED -> logIn(login, FAIL);
            case REJECTED -> logIn(login, ifFixed);
            case LIMITED -> logIn(login, recorded == Recorded.NONE ? FAIL : USE_RECORD);
            case DOWN -> inOutage(members, recorded, FAIL);
            case PARTLY_DOWN -> inOutage(members, recorded, logIn(login, FAIL));
            case OWN_FAULT -> ifFixed;
            case INVALID -> FAIL;
        };
    }

    private static NextStep logIn(Login login, NextStep otherwise) {
        return switch (login) {
            case HERE -> TRY_LOGIN;
            case AT_CLIENT -> ASK_CLIENT;
            case NONE -> otherwise;
        };
    }

    private static NextStep inOutage(Members members, Recorded recorded, NextStep otherwise) {
        if (recorded == Recorded.NONE || members == Members.REACH) {
            return otherwise;
        }
        return members == Members.NOT_ASKED ? ASK_MEMBERS : USE_RECORD;
    }
}
