"""Members run the federation's chain together, so that no machine is needed for rounds or for their past."""

from __future__ import annotations

from contextlib import ExitStack

import pytest
from node.rounds.conftest import NODES, key
from support.harness.ports import reserved_port
from support.harness.waiting import until

from chain_devnet import DevnetServer, dev_accounts
from chain_devnet.authority import Authority
from chain_devnet.producer import Sealing
from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.ledger.rpc import JsonRpc
from ledgerfed.protocol.configuration import Windows

SIGNERS = sorted((account.address, account.key) for account in dev_accounts()[:3])


@pytest.mark.slow
def test_a_chain_of_three_loses_one_machine_with_its_disk_and_no_round(new_world) -> None:
    ports = [reserved_port() for _ in SIGNERS]
    rich = {f"0x{key(index).address.hex()}": 10**21 for index in range(NODES + 1)}
    authority = Authority(tuple(address for address, _ in SIGNERS))
    with ExitStack() as others:
        servers = []
        for (_, secret), port in zip(SIGNERS, ports, strict=True):
            peers = tuple(f"http://127.0.0.1:{other}" for other in ports if other != port)
            servers.append(DevnetServer(port=port, fund=rich, sealing=Sealing(authority, secret, peers)))
        lost = servers.pop(0)
        others.enter_context(lost)
        for server in servers:
            others.enter_context(server)
        # blocks come by the clock here, however slowly the nodes get on
        world = new_world(url=lost.url, config={"windows": Windows(60, 3, 60, 60, 0)})
        world.gateway = lambda store=None: LedgerGateway(
            world.rpc, world.federation, store.outbox if store else None
        )
        founded = ("eth_getCode", f"0x{world.federation.contract.hex()}", "latest")
        chains = [JsonRpc(server.url) for server in (lost, *servers)]
        # the first blocks of three signers that start together may contradict each other
        until(lambda: all(chain.call(*founded) != "0x" for chain in chains))
        world.start()
        world.run(1)
        before, certified_in = world.view().certified, world.view().block
        world.rpc = JsonRpc(servers[0].url)
        world.gateway().wait_for_block(certified_in)  # a block that nobody else has is lost with its signer
        lost.stop()
        world.start()
        world.run(2)
        assert [done.round for done in world.view().certified] == [1, 2]
        assert world.view().certified[:1] == before
