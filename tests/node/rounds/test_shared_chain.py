"""A chain lives on several machines, so that no single one is needed for rounds or for their past."""

from __future__ import annotations

from node.rounds.conftest import NODES, key

from chain_devnet import DevnetServer
from ledgerfed.ledger.rpc import JsonRpc


def test_a_chain_loses_one_machine_with_its_disk_and_no_round(new_world) -> None:
    rich = {f"0x{key(index).address.hex()}": 10**21 for index in range(NODES + 1)}
    with DevnetServer(fund=rich) as lost, DevnetServer(fund=rich) as other:
        world = new_world(url=lost.url)
        world.start()
        world.run(1)
        before = world.view().certified

        numbers = range(1, lost.chain.head.header.number + 1)
        other.chain.extend([lost.chain.raw_block(number) for number in numbers])
        lost.stop()

        world.rpc = JsonRpc(other.url)
        world.start()
        world.run(2)
        assert [done.round for done in world.view().certified] == [1, 2]
        assert world.view().certified[:1] == before
