package ringpull.transport.tcp;

import ringpull.core.config.Config;

class EpollContractTest extends TcpContract {
    @Override
    protected Config.Io io() {
        return Config.Io.EPOLL;
    }
}
