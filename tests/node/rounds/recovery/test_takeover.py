"""A node knows when the others take over from a relayer that it does not hear."""

from ledgerfed.node.runtime.health.takeover import awaited_takeover
from ledgerfed.protocol.transcript import Phase


def test_only_an_unheard_relayer_is_awaited_and_only_for_half_the_window(world) -> None:
    node = world.agents[0].node
    node.follow()
    assert awaited_takeover(node, {world.relayer()}, 2.0) is None  # there is nothing to seal yet
    world.run(1, until=lambda: node.chain.view.phase is Phase.SEALED)
    view = node.chain.view
    relayer, other = view.turns[:2]
    for away in ((), {other}, {relayer, other}):
        assert awaited_takeover(node, away, 2.0) is None
    takeover = awaited_takeover(node, {relayer}, 2.0)
    assert (takeover.relayer, takeover.block) == (relayer, view.end + view.window // 2)
    assert takeover.seconds == 2 * (takeover.block - node.chain.head)
