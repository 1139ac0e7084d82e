package ringpull.transport.rdma;

import java.io.IOException;

/** An RDMA operation timed out. The other end may be down, or the fabric may be dropping all packets. */
final class RdmaTimeout extends IOException {
    private static final long serialVersionUID = 1;

    RdmaTimeout(String message) {
        super(message);
    }
}
