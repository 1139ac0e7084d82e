package ringpull.transport.tcp;

import ringpull.core.config.Config;

class NioContractTest extends TcpContract {
    @Override
    protected Config.Io io() {
        return Config.Io.NIO;
    }
}
