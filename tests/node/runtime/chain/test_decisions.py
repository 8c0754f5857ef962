"""A host takes no decision back, misleads no command, and stalls no federation for good (ADR 81)."""

from dataclasses import replace
from unittest.mock import patch

import pytest
from support.faults.lies import SEND
from support.faults.lying_invariants import BrokenInvariantError, Invariants
from support.faults.lying_members import key
from support.faults.lying_seeds import CONFIRMED, DECISION_GIVEN_UP, Outcome, go_on
from support.faults.lying_world import HOST, WINDOWS, World, foundings_in

from chain_devnet.transaction import decode_transaction
from ledgerfed.errors import ChainUnreachableError
from ledgerfed.ledger.calls import TransactionKind, functions, kind_of
from ledgerfed.node.runtime.chain import decisions
from ledgerfed.node.runtime.health.concerns import concerns_in
from ledgerfed.node.runtime.members import owner
from ledgerfed.node.runtime.members.governance import remove_member
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.transcript import Phase

pytestmark = [pytest.mark.integration, pytest.mark.threat("C9")]
OWNERSHIP = (TransactionKind.PROPOSE_OWNER, TransactionKind.REPLACE_OWNER)


@pytest.fixture(scope="module")
def foundings(tmp_path_factory):
    return foundings_in(tmp_path_factory.mktemp("foundings"))


@pytest.fixture
def world_of(foundings, tmp_path, request):
    """Return what makes a world; the invariants are checked after each step."""

    def make(*founding):
        world = World(foundings(*founding), tmp_path)
        request.addfinalizer(world.close)
        world.invariants = Invariants()
        world.after_step = world.invariants.check_step
        return world

    return make


def rounds(member):
    return [] if member.service is None else [certified.round for certified in member.view.certified]


def take_turns(world, count):
    for _ in range(count):
        world.turn()


def certify(world, number):
    """Run until all running members have a round, and its window has ended."""
    world.last_round = number
    world.run(lambda: all(number in rounds(world.members[index]) for index in world.running))
    world.branch.mine(2 * WINDOWS.challenge)
    world.turn()


def renounce(world):
    assert world.offer_ownership(world.branch, world.contract)
    assert world.replace_owner(world.branch, world.contract, voters=(0, 1, 2))


def without_ownership(blocks):
    for block in blocks:
        block[:] = [sent for sent in block if kind_of(sent.data) not in OWNERSHIP]


def refuse_transactions(method, _params, respond):
    return {"error": {"code": -32000, "message": "no"}} if method == SEND else respond()


def lacking(member):
    return [decision.what for decision in member.final.lacking]


def go_on_after_move(world, change=None):
    """Return what people had to do until a further round was certified."""
    outcome, world.last_round = Outcome(), None
    go_on(world, change, world.invariants, outcome)
    return outcome.events


def test_a_founder_cannot_leave_its_renunciation_out(world_of):
    world = world_of(4, HOST)
    renounce(world)
    certify(world, 1)
    rebuilt = world.rebuilt(world.branch, without_ownership)
    assert world.state(rebuilt).owner == key(HOST).address
    assert world.state(rebuilt).transcript == world.state(world.branch).transcript

    for endpoint in world.endpoints:
        endpoint.lies.append(refuse_transactions)
    world.show(rebuilt, world.running)
    take_turns(world, 5)
    for member in world.honest:
        assert member.service is None
        assert member.export().owner == world.contract
        assert lacking(member) == ["the owner's offer", "the change of the owner"]
    (concern,) = (one for one in concerns_in(world.members[1].home) if one.stops)
    assert "The chain of north lacks the owner's offer of 'small' and the change of the owner" in concern.what
    assert "`ledgerfed chain move north --without south`" in concern.remedy

    # It is still named after a restart, and another host ends it.
    world.members[1].restart()
    world.step(1)
    assert len(lacking(world.members[1])) == 2
    branch = world.move(new_host=1)
    assert not go_on_after_move(world)
    assert world.state(branch).owner == world.contract


def test_the_invariant_breaks_where_only_certificates_are_kept(world_of):
    world = world_of(4, HOST)
    renounce(world)
    world.turn()
    world.show(world.rebuilt(world.branch, without_ownership), world.running)
    with (
        patch.object(decisions, "lacking_decisions", return_value=[]),
        pytest.raises(BrokenInvariantError, match="vote 0 on the owner has gone back"),
    ):
        take_turns(world, 5)


def test_a_founder_cannot_put_a_change_of_its_own_before_its_renunciation(world_of):
    world = world_of(4, HOST)
    rival = world.fork(world.branch)
    renounce(world)
    world.turn()
    alone = functions()[TransactionKind.PROPOSE].selector + world.change((HOST,)).to_bytes()
    assert rival.send(key(HOST), world.contract, alone)
    world.show(rival, world.running)
    renounce(world)
    assert world.state(rival).owner == world.contract
    take_turns(world, 6)
    assert [(member.service, member.export().proposed) for member in world.honest] == 3 * [(None, None)]


def test_a_new_owner_does_not_sign_the_change_that_the_former_one_has_taken_back(world_of):
    world = world_of(4, HOST)
    world.last_round, rival = 0, world.fork(world.branch)
    alone = functions()[TransactionKind.PROPOSE].selector + world.change((HOST,)).to_bytes()
    assert world.branch.send(key(HOST), world.contract, alone)
    world.only(1)
    world.step(1)
    assert world.replace_owner(rival, key(1).address, voters=(0, 1, 2))
    world.show(rival, [1])
    take_turns(world, 12)
    assert lacking(world.members[1]) == ["the announcement of epoch 1"]
    assert world.state(rival).proposed is None


@pytest.mark.parametrize("is_nonce_used", [False, True])
def test_a_vote_that_a_snapshot_has_lost_comes_back_without_a_command(world_of, is_nonce_used):
    """Only west has seen the vote, so the host would not take its block."""
    world = world_of(4)
    world.last_round, snapshot, south = 0, world.fork(world.branch), key(1).address
    world.turn()
    assert world.replace_owner(world.branch, south, voters=(0, 1, 2))
    world.step(3)
    assert world.members[3].view.owner == south

    snapshot.mine(3)
    if is_nonce_used:
        snapshot.send(key(HOST), key(HOST).address, b"")
    world.show(snapshot, world.running)
    world.run(lambda: all(member.service and member.view.owner == south for member in world.honest), 12)
    assert [(member.final.lacking, member.final.given_up) for member in world.honest] == 3 * [((), ())]
    given_back = decode_transaction(snapshot.transactions_after(world.file.deployed_in)[-1])
    assert given_back.sender == key(3 if is_nonce_used else HOST).address


@pytest.mark.ci
def test_a_new_host_keeps_the_vote_that_it_alone_has_seen(world_of):
    world = world_of(4)
    world.turn()
    world.show(world.fork(world.branch), [1])
    assert world.replace_owner(world.endpoints[1].branch, key(2).address, voters=(0, 1, 2))
    world.step(1)
    world.only(HOST, 2, 3)
    certify(world, 1)
    branch = world.move(new_host=1)
    assert world.state(branch).owner == world.contract
    assert not go_on_after_move(world)
    assert world.state(branch).owner == key(2).address


@pytest.mark.ci
def test_a_decision_that_cannot_come_back_is_given_up_by_the_sites_people(world_of):
    """West alone is shown a vote. The others then vote for another owner, under the same number."""
    world = world_of(4)
    world.turn()
    world.show(world.fork(world.branch), [3])
    assert world.replace_owner(world.endpoints[3].branch, key(3).address, voters=(0, 1, 2))
    assert world.replace_owner(world.branch, key(1).address, voters=(0, 1, 2))
    world.turn()
    world.move(new_host=1)
    assert go_on_after_move(world) == {DECISION_GIVEN_UP: 1}
    (recorded,) = world.members[3].final.given_up
    assert recorded.what == "gave up the change of the owner of 'small', which the chain lacks"
    assert world.members[3].view.owner == key(1).address


@pytest.mark.ci
def test_a_change_that_is_dropped_after_its_handovers_comes_back_and_another_follows(world_of):
    world = world_of(5)
    certify(world, 1)
    before = world.fork(world.branch)
    world.branch.mine(2 * WINDOWS.commit)
    assert world.propose_by_quorum(world.branch, world.change((0, 1, 2, 4)), voters=(1, 2, 3))
    for endpoint in world.endpoints:
        endpoint.lies.append(refuse_transactions)
    world.running = [1, 2, 3]
    take_turns(world, 3)
    assert len(world.members[1].agent.witnesses.handovers.held) == 3

    before.increase_time(5)
    before.mine(10)
    world.running = [0, 1, 2, 3, 4]
    world.show(before, world.running)
    take_turns(world, 6)
    assert [lacking(member) for member in world.honest[:3]] == 3 * [["the announcement of epoch 1"]]

    branch = world.move(new_host=1)
    assert not go_on_after_move(world)
    assert world.propose_by_quorum(branch, world.change((1, 2, 3, 4)), voters=(1, 2, 4))
    world.run(lambda: all(member.view.epoch.number == 2 for member in world.honest))
    assert not go_on_after_move(world)


@pytest.mark.ci
def test_an_epoch_that_opens_before_a_signed_round_goes_on_once_the_members_confirm_it(world_of):
    world = world_of(5)
    rival, change = world.fork(world.branch), world.change((1, 2, 3, 4))
    world.only(HOST, 1, 3)
    world.run(lambda: world.state(world.branch).phase is Phase.SCORED)
    for endpoint in world.endpoints:  # the certificate never gets into a block
        endpoint.lies = [refuse_transactions]
    take_turns(world, 4)
    for endpoint in world.endpoints:
        endpoint.lies = []
    rival.mine(2 * WINDOWS.commit)
    assert world.propose_by_quorum(rival, change, voters=(1, 2, 3))
    assert world.open_epoch(rival, change)
    rival.mine(10)
    world.only(1, 2, 3, 4)
    world.show(rival, world.running)
    take_turns(world, 12)
    stall = world.members[1].stall
    assert (stall.epoch, stall.missing) == (1, 2)
    assert "it has signed this round or a later one" in stall.words

    world.move(new_host=1)
    assert go_on_after_move(world) == {CONFIRMED: 4}
    assert [member.stall for member in world.honest] == 4 * [None]
    assert {rounds(member)[0] for member in world.honest} == {2}  # two validators are bound in round 1


def removed_by_south(world, name):
    south = world.members[1]
    (south.home / "key.password").touch()
    with patch.object(owner, "own_signer", lambda _: key(1)):
        return remove_member(south.home, name)


def test_no_false_answer_changes_what_an_owner_signs(world_of):
    world = world_of(5, 1)
    east, hosts = (to_hex(key(index).address)[2:].zfill(64) for index in (2, 7))
    asked = []

    def lie(method, _params, respond):
        response = respond()
        world.seconds += 1  # so that the command asks for new blocks
        if method == "eth_call" and not asked and response.get("result") == f"0x{east}":
            asked.append(method)
            return {"result": f"0x{hosts}"}
        return response

    world.endpoints[1].lies.append(lie)
    assert removed_by_south(world, "centre").announcement.change.indices == (4,)
    assert world.state(world.branch).next_epoch.indices == (4,)
    assert not asked


def test_no_command_signs_on_a_branch_that_the_copy_has_not_taken(world_of):
    world = world_of(5, 1)
    rival = world.fork(world.branch)
    world.branch.mine(2)
    world.step(1)
    rival.increase_time(5)
    rival.mine(5)
    world.show(rival, [1])
    with pytest.raises(ChainUnreachableError, match="so nothing was signed"):
        removed_by_south(world, "centre")
    assert not rival.transactions_after(world.file.deployed_in)


@pytest.mark.ci
def test_three_changes_in_a_row_each_do_without_another_validator(world_of):
    world = world_of(5)
    certify(world, 1)
    for seats, away in (((0, 2, 3, 4), 1), ((0, 1, 2, 4), 1), ((1, 2, 3, 4), 2)):
        world.only(*(index for index in range(5) if index != away))
        voters = [index for index in world.state(world.branch).committee if index != away][-3:]
        assert world.propose_by_quorum(world.branch, world.change(seats), voters)
        certify(world, world.last_round + 1)
        world.run(lambda seats=seats: world.members[4].view.committee == seats)
    world.only(1, 2, 3, 4)
    certify(world, world.last_round + 1)
    assert len({tuple(one.manifest for one in member.view.certified) for member in world.honest}) == 1


@pytest.mark.ci
@pytest.mark.parametrize("seats", [2, 3])
def test_the_owner_of_a_small_committee_replaces_a_member_that_is_away(world_of, seats):
    world = world_of(seats + 1, HOST, seats)
    certify(world, 1)
    world.only(*(index for index in range(seats + 1) if index != seats - 1))
    change, host = world.change(tuple(world.running)), world.members[HOST]
    config = replace(world.file.config, committee=change.committee)
    host.agent.witnesses.handovers.voted = [replace(world.file, configuration=config)]
    calldata = functions()[TransactionKind.PROPOSE].selector + change.to_bytes()
    assert world.branch.send(key(HOST), world.contract, calldata)
    certify(world, 2)
    assert (host.view.committee, host.view.epoch.round) == (change.committee, 2)
