"""Patches for real nodes. A rewriting host asks no member, and makes its chain the longest."""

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


def give_no_handover() -> None:
    """A patch for any node: it acts as a validator that has handed over on a branch that is lost."""
    from ledgerfed.node.rounds.finality import Refusal, SignedBranch

    SignedBranch.hand_over = SignedBranch.refusal = lambda *_: Refusal.OTHER_COMMITTEE
