"""On a chain behind --rpc, a node stops for a final round that is gone, and for no shallow reorganisation."""

from random import Random

import pytest
from support.harness.node_processes import called

from ledgerfed.ledger.gateway import LedgerGateway
from ledgerfed.node.rounds.history import History
from ledgerfed.node.runtime.chain import move
from ledgerfed.node.runtime.chain.differences import ChainDiffersError
from ledgerfed.node.runtime.chain.finality import FinalityGuard
from ledgerfed.node.runtime.health.concerns import concerns_in
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.node.runtime.storage.directory import PASSWORD
from ledgerfed.protocol.replay import FederationState
from ledgerfed.store.final_rounds import read_final_rounds

pytestmark = [pytest.mark.integration, pytest.mark.threat("C1")]
DEPTH = 5


class Node:
    def __init__(self, host, home):
        self.host, self.home, self.said = host, host.directory(home), []
        self.restart()

    def restart(self):
        self.guard = FinalityGuard(self.home, CallbackReporter(self.said.append), fork_depth=DEPTH)
        self.guard.admits(self.host.rpc)

    def acts(self):
        file = self.host.file
        unread = FederationState(file.federation, block=file.deployed_in - 1)
        view, _ = History(unread).read(LedgerGateway(self.host.rpc, file.federation))
        if self.guard.is_in_doubt:
            self.guard.look_again(self.host.rpc)
        try:
            self.guard.require(view)
        except ChainDiffersError:
            assert not self.guard.look_again(self.host.rpc)
            return False
        return True


@pytest.fixture
def south(host, tmp_path):
    """It has seen round 2 become final."""
    host.serve("true")
    host.server.chain.mine(DEPTH)
    node = Node(host, tmp_path)
    assert node.acts()
    return node


@pytest.mark.slow_after_first
@pytest.mark.parametrize("seed", range(8))
def test_a_node_stops_exactly_when_a_round_that_it_saw_final_is_gone(host, tmp_path, seed):
    rng, final, contract = Random(seed), set(), host.file.federation.contract
    host.serve("early", host.founded)
    node = Node(host, tmp_path)
    for _ in range(10):
        name = rng.choice(sorted(host.branches))
        length = rng.randint(host.founded, len(host.branches[name]))
        host.serve(name, length)
        if rng.random() < 0.3:
            node.restart()
        own = [
            (block, (number, made)) for block, at, number, made in host.certificates[name] if at == contract
        ]
        has_all = final <= {outcome for block, outcome in own if block < length}

        assert node.acts() == has_all, (name, length)
        if has_all:
            final |= {outcome for block, outcome in own if block + DEPTH < length}


@pytest.mark.parametrize(("depth", "goes_on"), [(DEPTH, True), (DEPTH + 1, False)])
def test_a_reorganisation_within_the_depth_may_take_a_certificate(host, tmp_path, depth, goes_on):
    (block, *_), *_ = host.certificates["empty"]
    host.serve("empty", block + depth)
    node = Node(host, tmp_path)
    assert node.acts()
    host.serve("empty", block)
    host.server.chain.mine(2 * DEPTH)
    assert node.acts() == goes_on


def test_status_names_the_round_also_if_no_agent_reads_it_and_the_node_goes_on_when_it_is_back(host, south):
    host.serve("early")
    assert not south.guard.look_again(host.rpc)
    concern = next(one for one in concerns_in(south.home) if one.kind == "rounds-lacking")
    assert (concern.stops, concern.rounds) == (True, (2,))
    assert concern.what.startswith("The chain at this node's endpoint lacks round 2 of 'trial'")
    assert "`ledgerfed chain move south --without south`" in concern.remedy

    host.serve("true")
    south.restart()
    assert south.acts()
    assert not read_final_rounds(south.home).lacking


def test_only_the_sites_people_give_the_round_up(host, south, monkeypatch):
    (south.home / PASSWORD).touch()
    monkeypatch.setattr(move, "own_signer", lambda _: host.file.members[1])
    host.serve("rewritten")
    assert not south.acts()
    assert not south.acts()
    given = called("chain", "move", "south", "--without", "south", "--dir", str(south.home))
    assert "gives up its certified rounds" in given.out
    assert south.acts()
    (recorded,) = read_final_rounds(south.home).given_up
    assert recorded.what == "gave up round 2 of 'trial', which the chain lacks"
