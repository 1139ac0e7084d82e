package ringpull.api.admin;

import io.grpc.Status;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import ringpull.cluster.ring.Membership;
import ringpull.cluster.ring.wire.ControlPort;
import ringpull.core.limits.FoldedLog;
import ringpull.core.text.SafeText;

/** Admits the commands of other members, if they have a certificate and the configuration allows it. */
public final class RemoteCommands {
    private static final FoldedLog log = FoldedLog.of(RemoteCommands.class);

    /** Unlike refusals, changes are never folded. */
    private static final Logger audit = LoggerFactory.getLogger(RemoteCommands.class);

    private static final int NAME_CHARS_MAX = 500;
    private static final int NAMES_MAX = 2_000;

    private final Membership membership;
    private final boolean isEnabled;

    /** @param isEnabled {@code [ring] remote_commands} */
    public RemoteCommands(Membership membership, boolean isEnabled) {
        this.membership = membership;
        this.isEnabled = isEnabled;
    }

    /**
     * Returns the caller's description for the log, or throws {@code PERMISSION_DENIED}.
     *
     * @param id from {@link ControlPort#caller}, on the thread that has received the call
     */
    public String admit(String command, Optional<String> id) {
        if (id.isPresent() && isEnabled) {
            return describe(id.get());
        }
        String why = id.isEmpty() ? "its ring has no secret or certificates" : "it has [ring] remote_commands = false";
        log.warn(
                "this node refused {} from {}, because {}",
                command,
                id.map(this::describe).orElse("a caller without a certificate"),
                why);
        throw Status.PERMISSION_DENIED.withDescription(why).asRuntimeException();
    }

    /**
     * Like {@link #admit}, for a command that changes this node. It is logged before it runs, because one that fails may have changed
     * something too.
     */
    public String admitChange(String command, List<String> names, Optional<String> id) {
        String caller = admit(command, id);
        audit.info(
                "{} {}, requested by {}",
                command,
                names.stream()
                        .limit(NAMES_MAX)
                        .map(name -> name.contains("://") ? SafeText.withoutQuery(name) : name)
                        .map(name -> SafeText.line(SafeText.shorten(name, NAME_CHARS_MAX, "...")))
                        .toList(),
                caller);
        return caller;
    }

    private String describe(String id) {
        return membership.members().stream()
                        .map(Membership.MemberState::member)
                        .filter(member -> member.id().hex().equals(id))
                        .map(member -> "node " + member.name())
                        .findAny()
                        .orElse("a node")
                + " (" + id + ")";
    }
}
