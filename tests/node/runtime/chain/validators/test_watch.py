"""A node reads the true chain through the members' ports, whichever one of them fails or lies."""

from contextlib import suppress
from random import Random
from types import SimpleNamespace

import pytest
from support.chain.direct_rpc import DirectRpc

from ledgerfed.errors import LedgerFedError, NoMemberError, VerificationError
from ledgerfed.ledger.reader import LedgerReader
from ledgerfed.node.runtime.chain.access import ChainAccess
from ledgerfed.node.runtime.chain.validators import cross_check, watch
from ledgerfed.node.runtime.control import Control
from ledgerfed.node.runtime.health import concerns
from ledgerfed.node.runtime.health.spare_machines import spare_machines
from ledgerfed.node.runtime.progress import CallbackReporter
from ledgerfed.node.runtime.running import Again
from ledgerfed.store.chain_place import remembered_chain
from ledgerfed.store.validator_sight import Health, read_validator_sight

pytestmark = pytest.mark.integration
NORTH, HOSPITAL = 0, 4
COMMITTEE = SimpleNamespace(committee=(0, 1, 2, 3), quorum=3)


@pytest.fixture(autouse=True)
def _no_pauses(monkeypatch):
    monkeypatch.setattr(cross_check, "PAUSES", (0.0,))


def events(members, rpc):
    last = members.server.chain.head.header.number
    return LedgerReader(rpc, members.file.federation).read_events(members.file.deployed_in, last)


def spare(members, index=HOSPITAL, away=()):
    return spare_machines(read_validator_sight(members.homes[index]), members.file, COMMITTEE, away)


def in_use(members, rpc):
    return next(
        index for index in range(4) if rpc.in_use in (members.port(index), members.validators[index].url)
    )


def changed_head(**changes):
    def lie(call, result):
        if call["method"] != "eth_getBlockByNumber" or call["params"][0] != "latest":
            return result
        return result | {key: hex(int(result[key], 16) + by) for key, by in changes.items()}

    return lie


def changed_logs(change):
    return lambda call, result: change(result) if call["method"] == "eth_getLogs" else result


def changed_signatures(call, result):
    is_transaction = call["method"] == "eth_getTransactionByBlockHashAndIndex"
    return result | {"input": result["input"][:-130] + "11" * 65} if is_transaction else result


LIES = {
    "frozen": changed_head(number=-10, timestamp=-20),
    "far ahead": changed_head(number=10**9, timestamp=10**9),
    "other blocks": lambda _, result: (
        result | {"hash": "0x" + "11" * 32} if isinstance(result, dict) else result
    ),
    "no last event": changed_logs(lambda logs: logs[:-1]),
    "no events": changed_logs(lambda _: []),
    "another outcome": changed_logs(lambda logs: [log | {"data": log["data"][:-2] + "ff"} for log in logs]),
    "other signatures": changed_signatures,
    "nonsense": lambda *_: [1],
}


def test_a_member_that_was_told_one_port_learns_all_and_may_lose_a_machine(members):
    listed = remembered_chain(members.homes[HOSPITAL]).split(",")
    assert listed == [members.port(index) for index in range(4)]
    assert (
        spare(members).words
        == "1 machine may fail now: this node sees 4 of 4 validators, and the chain needs 3."
    )


@pytest.mark.parametrize("reader", [NORTH, HOSPITAL])
def test_a_node_goes_on_without_the_validator_that_it_uses_and_says_what_is_missing(members, reader):
    rpc = members.watches[reader].connection(None)
    lost, name = in_use(members, rpc), members.file.names[in_use(members, rpc)]
    members.validators[lost].switch(status=502)
    assert events(members, rpc) == events(members, DirectRpc(members.server))

    members.watches[reader].look()
    assert members.told == [f"the validator of {name} {Health.SILENT}"]
    assert remembered_chain(members.homes[reader]).split(",")[-1] in (
        members.port(lost),
        members.validators[lost].url,
    )
    assert spare(members, reader).words == (
        f"No machine may fail now: this node sees 3 of 4 validators, and the chain needs 3; the validator "
        f"of {name} does not answer, or its node's port does not."
    )


def test_a_node_leaves_its_own_validator_while_that_catches_up_and_then_returns(members):
    rpc = members.watches[NORTH].connection(None)
    members.lies[NORTH] = LIES["frozen"]
    members.watches[NORTH].look()
    assert rpc.in_use == members.port(1)
    assert "north is behind" in spare(members, NORTH).words

    members.lies.clear()
    members.watches[NORTH].look()
    members.validators[1].forget()
    assert events(members, rpc)
    assert rpc.in_use == members.validators[NORTH].url
    assert not members.validators[1].calls(), "its own validator needs no confirmation"


@pytest.mark.parametrize("seed", range(2 * len(LIES)))
def test_one_lying_member_neither_deceives_nor_holds_a_member_without_a_validator(members, seed):
    rng, true = Random(seed), events(members, DirectRpc(members.server))
    node = members.watches[HOSPITAL]
    rpc = node.connection(None)
    for _ in range(rng.randrange(4)):
        node.leave_port()
    is_witness = seed >= len(LIES)
    liar = (in_use(members, rpc) + is_witness * rng.randint(1, 3)) % 4
    members.lies[liar] = [*LIES.values()][seed % len(LIES)]

    with suppress(LedgerFedError):  # before the node has asked the others, it may have to read again
        assert events(members, rpc) == true
    node.look()
    assert events(members, rpc) == true
    assert in_use(members, rpc) != liar


def test_no_port_is_used_for_long(members, monkeypatch):
    node = members.watches[HOSPITAL]
    rpc = node.connection(None)
    first = rpc.in_use
    node.look()
    assert rpc.in_use == first

    monkeypatch.setattr(watch, "TURN_SECONDS", -1)
    used = set()
    for _ in range(4):
        node.look()
        used.add(in_use(members, rpc))
    assert used == {0, 1, 2, 3}


def test_an_error_that_would_end_a_node_does_so_only_after_all_ports_were_tried(members):
    control, tried = Control(CallbackReporter(lambda _: None)), []

    def fail(access, error):
        with access.reached(members.setups[HOSPITAL]):
            tried.append(in_use(members, access.rpc))
            raise error

    with ChainAccess(members.homes[HOSPITAL], control) as access:
        with pytest.raises(NoMemberError):
            fail(access, NoMemberError("removed"))
        for _ in range(4):
            with pytest.raises(Again):
                fail(access, VerificationError("impossible"))
        with pytest.raises(VerificationError):
            fail(access, VerificationError("impossible"))
    assert sorted(tried[1:5]) == [0, 1, 2, 3]


def test_a_silent_member_of_the_committee_leaves_no_machine_to_spare(members):
    assert spare(members, away={2}).words == (
        "No machine may fail now: this node sees 4 of 4 validators, and the chain needs 3; east is not heard."
    )
    assert spare(members, away={HOSPITAL}).may_fail == 1


def test_a_members_client_that_is_no_validator_does_not_count(members):
    sight = read_validator_sight(members.homes[HOSPITAL])
    sight.sealers[members.file.addresses[3]] = bytes(20)
    found = spare_machines(sight, members.file, COMMITTEE, ())
    assert (found.may_fail, found.running, found.missing) == (
        0,
        3,
        ("no member's node offers 1 of the validators",),
    )


@pytest.mark.parametrize(("away", "blames_links"), [((), True), ((1,), True), ((1, 2), False)])
def test_a_chain_that_stands_still_is_put_down_to_missing_validators_or_their_links(
    members, away, blames_links
):
    for index in away:
        members.validators[index].switch(status=502)
    members.watches[HOSPITAL].look()
    still = concerns.Concern(concerns.CHAIN_AWAY, "The chain has made no block.", "")
    told = concerns._with_validators(members.homes[HOSPITAL], still)
    assert ("reach each other" in told.what) is blames_links
    assert [name for name in members.file.names if name in told.what] == [members.file.names[k] for k in away]
    assert "restart all validators" in told.remedy
