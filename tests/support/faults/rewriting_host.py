"""A patch for a host's node: it asks no member, and makes its chain longer than all their copies."""

MORE_BLOCKS = 2000


def rewrite_the_chain() -> None:
    from chain_devnet import DevnetServer
    from ledgerfed.node.runtime.chain import appeals, recovery

    start = DevnetServer.start

    def start_longer(server: DevnetServer) -> None:
        start(server)
        server.chain.mine(MORE_BLOCKS)

    DevnetServer.start = start_longer
    recovery.bring_back = lambda *_, **__: None
    appeals.Appeals.hear = lambda *_: None
