package ringpull.inprocess;

import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import ringpull.api.client.ControlClient;
import ringpull.core.blob.Digest;
import ringpull.v1.HoldersReply;
import ringpull.v1.MembersReply;

/** What one daemon knows about its ring, read from its control socket. */
public final class RingView implements AutoCloseable {
    private final ControlClient client;

    public RingView(Path socket) throws IOException {
        client = ControlClient.open(socket);
    }

    /** The names of the members that have the whole blob. */
    public Set<String> holders(Digest blob) throws IOException {
        return client.holders(blob.encode(), "").getBlobsList().stream()
                .flatMap(row -> row.getHoldersList().stream())
                .filter(HoldersReply.Holder::getComplete)
                .map(HoldersReply.Holder::getMember)
                .collect(Collectors.toSet());
    }

    /** The bytes of a blob that this node has in complete chunks. */
    public long presentBytes(Digest blob) throws IOException {
        return client.holders(blob.encode(), "").getBlobsList().stream()
                .flatMap(row -> row.getHoldersList().stream())
                .filter(HoldersReply.Holder::getSelf)
                .mapToLong(HoldersReply.Holder::getPresentBytes)
                .sum();
    }

    /** The name of the first member in a digest's order. */
    public String home(Digest digest) throws IOException {
        return client.ringOrder(digest.toString(), 1).getMembers(0).getName();
    }

    public Optional<MembersReply.Entry> member(String name) throws IOException {
        return client.members().getMembersList().stream()
                .filter(member -> member.getName().equals(name))
                .findFirst();
    }

    /** {@code lowered}, {@code quarantined}, or empty for a member without faults. */
    public String standing(String name) throws IOException {
        return member(name).orElseThrow().getStanding();
    }

    public int membersAlive() throws IOException {
        return client.status().getMembersAlive();
    }

    public List<String> problems() throws IOException {
        return client.status().getProblemsList();
    }

    @Override
    public void close() {
        client.close();
    }
}
