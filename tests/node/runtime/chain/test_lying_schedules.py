"""Real agents, each with its executed copy and its guard, against a host that lies (ADR 81)."""

import pytest
import rlp
from support.faults.lies import FAILURES, SEND, forge_force, imitate_certificate, invented_dispute
from support.faults.lying_branches import two_leaves
from support.faults.lying_invariants import BrokenInvariantError, Invariants
from support.faults.lying_members import HostValidator, key
from support.faults.lying_seeds import GIVEN_UP, Outcome, go_on, play_seed
from support.faults.lying_world import HOST, WINDOWS, World, foundings_in

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.audit.trust import TrustInputs
from ledgerfed.audit.verify import verify_bundle
from ledgerfed.ledger.rpc import data
from ledgerfed.node.runtime.storage.audit_export import read_held
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.transcript import Phase
from ledgerfed.store.final_rounds import InvalidBlock

pytestmark = [pytest.mark.integration, pytest.mark.threat("C9")]
HONEST = (1, 2, 3)


@pytest.fixture(scope="module")
def foundings(tmp_path_factory):
    return foundings_in(tmp_path_factory.mktemp("foundings"))


@pytest.fixture
def world(foundings, tmp_path):
    """Four members; the invariants are checked after each of their steps."""
    with World(foundings(4), tmp_path) as world:
        world.after_step = Invariants().check_step
        yield world


def result(member, number=1):
    certified = member.view.certificate(number)
    return None if certified is None else certified.manifest


def certify(world):
    """Run until all have read the certificate of round 1; return its manifest."""
    world.last_round = 1
    world.run(lambda: all(result(world.members[index]) for index in world.running))
    (manifest,) = {result(world.members[index]) for index in world.running}
    return manifest


def refuse_transactions(method, _params, respond):
    return {"error": {"code": -32000, "message": "no"}} if method == SEND else respond()


def take_turns(world, count=4):
    """So many that the guards' grace for the host is over."""
    for _ in range(count):
        world.turn()


def assert_host_is_named(members, block):
    for member in members:
        assert member.service is None
        assert member.final.invalid_block == InvalidBlock(block, key(HOST).address)
        assert len(member.opened_copy()) == block
        (said,) = [event.detail for event in member.told if event.name == "invalid block"]
        assert f"The host north has handed out an invalid block {block}" in said


def assert_round_is_kept(members, manifest):
    for member in members:
        exported = member.export()
        assert [newest.certificate.manifest for newest in member.final.newest] == [manifest]
        assert result(member) == exported.certificate(1).manifest == manifest
        assert not member.view.removed
        assert not exported.removed


@pytest.mark.slow_after_first
@pytest.mark.parametrize("has_stream", [True, False])
def test_challenges_without_proof_take_no_round_back(world, tmp_path, has_stream):
    for member in world.honest:
        member.has_stream = has_stream
    manifest = certify(world)
    forged = world.branch.newest + 1
    assert world.challenge(world.branch, 1, accused=2)
    assert world.challenge(world.branch, 1, accused=3)
    assert not world.state(world.branch).certified
    take_turns(world)

    assert_host_is_named(world.honest, forged)
    assert_round_is_kept(world.honest, manifest)
    history, _ = read_held(world.members[1].home, None)
    write_bundle(history, tmp_path / "south.zip")
    assert verify_bundle(tmp_path / "south.zip", TrustInputs(block_hash=history.head.hash)).passed
    assert history.head.number == forged - 1


@pytest.mark.ci
def test_a_false_conviction_gives_a_round_no_second_result(world):
    """West sees the window end. The others are shown a branch on which west is convicted in it."""
    manifest = certify(world)
    rival = world.fork(world.branch)
    world.branch.mine(2 * WINDOWS.challenge)
    world.step(3)
    assert world.members[3].final.newest[0].is_settled

    assert world.challenge(rival, 1, accused=3)
    forged = rival.newest
    world.show(rival, (HOST, 1, 2))
    take_turns(world, 12)
    assert_host_is_named(world.honest[:2], forged)
    assert_round_is_kept(world.honest, manifest)
    assert not world.state(rival).certified


def test_a_true_challenge_still_overturns_a_certificate(world):
    """West has really signed two leaves."""
    manifest = certify(world)
    world.after_step = lambda _: None  # west is not honest here
    assert world.challenge(world.branch, 1, accused=3, signer=3)
    world.only(HOST, 1, 2)
    world.run(lambda: all(result(member) not in (None, manifest) for member in world.honest[:2]))
    for member in world.honest[:2]:
        assert member.view.removed == {3}
        assert member.view.certificate(1).attempt == 1
        assert member.final.newest[0].certificate.manifest == result(member)
        assert member.final.invalid_block is None


@pytest.mark.ci
def test_a_true_fault_may_be_proved_through_another_contract(world):
    """No call of the federation's contract shows the proof: a constructor passes it on."""
    certify(world)
    world.after_step = lambda _: None
    proof = two_leaves(world.file.federation, 1, 3, key(3))[0].calldata()
    size = f"61{len(proof):04x}"
    code = bytes.fromhex(
        f"{size}60265f395f5f{size}5f5f73{world.contract.hex()}5af100"
    )  # CODECOPY, CALL, STOP
    assert world.branch.send(key(HOST), None, code + proof)
    for member in world.honest[:2]:
        world.step(member.index)
        assert member.view.removed == {3}
        assert result(member) is None
        assert member.final.invalid_block is None


@pytest.mark.ci
def test_a_host_that_convicts_itself_within_the_window_takes_the_round_back(world):
    """Nothing is forged: a round is final only after its window."""
    certify(world)
    assert world.challenge(world.branch, 1, accused=HOST)
    world.branch.mine(WINDOWS.certify + 1)
    world.only(*HONEST)
    world.run(lambda: all(member.view.removed and member.view.round > 1 for member in world.honest))
    for member in world.honest:
        assert member.view.removed == {HOST}
        assert not member.view.certified
        assert not member.final.newest
        assert not member.final.lacking


@pytest.mark.ci
def test_a_host_cannot_seat_itself_alone_without_votes(world):
    manifest = certify(world)
    world.branch.mine(2 * WINDOWS.challenge)
    assert world.propose_without_votes(world.branch, world.change((HOST,)))
    forged, world.last_round = world.branch.newest, None
    world.only(*HONEST)
    take_turns(world)
    assert_host_is_named(world.honest, forged)
    assert_round_is_kept(world.honest, manifest)
    for member in world.honest:
        assert member.export().next_epoch is None


@pytest.mark.ci
def test_true_headers_without_their_transactions_are_refused_at_once(world):
    def hollow(method, _params, respond):
        if method != "debug_getRawBlock":
            return respond()
        header, _, *rest = rlp.decode(data(respond()["result"]))
        return {"result": to_hex(rlp.encode([header, [], *rest]))}

    world.turn()
    world.endpoints[3].lies.append(hollow)
    world.run(lambda: world.members[3].final.invalid_block)
    take_turns(world, 1)
    assert_host_is_named([world.members[3]], world.state(world.branch).seal.at.block_number)


@pytest.mark.ci
def test_an_invented_log_beside_true_blocks_reaches_nobody(world):
    manifest = certify(world)
    log = invented_dispute(world.state(world.branch), accused=3)
    world.branch.mine()
    place = {"blockNumber": hex(world.branch.newest), "blockHash": to_hex(world.branch.head.hash)}
    invented = place | {"address": to_hex(log.address), "topics": [*map(to_hex, log.topics)]}
    invented |= {"data": to_hex(log.data), "transactionHash": place["blockHash"], "logIndex": "0x0"}

    def false_logs(method, params, respond):
        response = respond()
        if method == "eth_getLogs" and params[0].get("blockHash") == place["blockHash"]:
            return {"result": [invented]}
        if method.startswith("eth_getBlockBy"):  # else nobody would ask for the logs
            return {"result": response["result"] | {"logsBloom": "0x" + 512 * "f"}}
        return response

    for index in (HOST, *HONEST):
        world.endpoints[index].lies.append(false_logs)
        world.step(index)
    assert world.members[HOST].view.removed == {3}  # its own validator believes the endpoint
    assert_round_is_kept(world.honest, manifest)
    assert {member.view.block for member in world.honest} == {world.branch.newest}


@pytest.mark.ci
def test_a_forged_sender_makes_nobody_challenge_an_honest_member(world):
    world.run(lambda: all(member.view.phase is Phase.SEALED for member in world.honest))
    assert forge_force(world, world.branch, world.state(world.branch), accused=3)
    forged = world.branch.newest
    world.only(*HONEST)
    take_turns(world, 8)
    assert_host_is_named(world.honest, forged)
    assert not world.branch.transactions_after(forged)


@pytest.mark.parametrize("seed", [1, 2, *(pytest.param(seed, marks=pytest.mark.ci) for seed in range(3, 19))])
def test_a_host_that_lies_by_seed_changes_nothing(foundings, tmp_path, seed):
    outcome = Outcome()
    play_seed(seed, foundings, tmp_path, outcome)
    assert outcome.lies.total()


@pytest.mark.ci
@pytest.mark.parametrize("lie", [*FAILURES, "execution reverted"])
def test_no_answer_about_a_waiting_transaction_ends_a_node_that_starts(world, lie):
    def withhold(method, _params, respond):
        return {"result": None} if method == SEND else respond()

    def refuse(method, _params, respond):
        if method != SEND:
            return respond()
        if isinstance(lie, str):
            return {"error": {"code": 3, "message": lie}}
        raise lie("no answer")

    def senders():
        chain_id = world.file.federation.chain_id
        return [one for one in world.honest if one.store.outbox.in_flight(chain_id, key(one.index).address)]

    for endpoint in world.endpoints:
        endpoint.lies = [withhold]
    world.run(senders)
    member = senders()[0]
    member.endpoint.lies = [refuse]
    member.restart()
    world.step(member.index)
    assert member.service is None

    member.endpoint.lies = []
    world.step(member.index)
    assert world.state(world.branch).phase is Phase.SEALED


@pytest.mark.ci
@pytest.mark.parametrize("number", [1, 2])
def test_a_round_that_only_an_export_has_seen_settled_does_not_go_back(world, number):
    """West's agent reads only the rounds before; then its copy gets the certificate and the window's end."""
    west, world.last_round = world.members[3], number
    world.run(lambda: west.view.round == number and west.view.contestable(west.view.block + 1) is None)
    world.only(HOST, 1, 2)
    world.run(lambda: result(world.members[1], number))
    manifest, rival = result(world.members[1], number), world.fork(world.branch)
    world.branch.mine(WINDOWS.challenge)
    assert west.export().contestable(world.branch.newest + 1) is None

    assert world.challenge(rival, number, accused=HOST)
    world.show(rival, [3])
    world.only(3)
    take_turns(world, 8)
    assert [certificate.manifest for certificate in west.final.lacking] == [manifest]
    assert west.export().certificate(number).manifest == manifest


def test_the_invariants_break_at_members_that_believe_the_host(foundings, tmp_path):
    with World(foundings(4), tmp_path, believe=True) as world:
        world.after_step = Invariants().check_step
        certify(world)
        assert world.challenge(world.branch, 1, accused=3)
        with pytest.raises(BrokenInvariantError, match="west is removed in the view of south"):
            world.turn()


@pytest.mark.ci
def test_a_seed_fails_if_the_members_believe_the_host(foundings, tmp_path):
    with pytest.raises(BrokenInvariantError, match="is removed in the view of"):
        play_seed(11, foundings, tmp_path, Outcome(), believe=True)


@pytest.mark.ci
def test_the_invariants_see_a_lost_round_and_a_second_result_at_members_without_a_guard(world):
    rival, invariants = world.fork(world.branch), Invariants()
    certify(world)
    invariants.check_state(3, world.members[3].view, "view")
    with pytest.raises(BrokenInvariantError, match="round 1 has gone back in the export of west"):
        invariants.check_state(3, world.state(rival), "export")

    world.only(HOST, 1, 2)
    world.after_step = lambda _: None
    for index in world.running:
        world.members[index].close()
        world.members[index] = HostValidator(world, index)
        world.callback(world.members[index].close)
        world.members[index].forget()
    world.show(rival, world.running)
    certify(world)
    with pytest.raises(BrokenInvariantError, match="round 1 has a second result in the view of south"):
        invariants.check_step(world.members[1])


@pytest.mark.ci
def test_a_log_that_imitates_a_certificate_stops_nobody_after_a_move(world):
    """Each member is shown a true branch with another such log, from a contract of the host's own."""
    for member in world.honest:
        branch = world.fork(world.branch)
        assert imitate_certificate(branch, member.index)
        world.show(branch, [member.index])
        world.step(member.index)
        assert member.opened_copy().certificates_from(0)
    world.move(new_host=1)
    take_turns(world)
    assert [member.final.lacking for member in world.honest] == [(), (), ()]
    assert certify(world)


@pytest.mark.ci
def test_a_member_that_alone_was_shown_a_certificate_stops_until_its_people_give_it_up(world):
    """The limit of ADR 81. West sends the certificate; the others see round 1 abort, and certify round 2."""

    invariants, outcome, west = Invariants(), Outcome(), world.members[3]
    world.after_step = invariants.check_step
    world.run(lambda: world.state(world.branch).phase is Phase.SCORED)
    world.show(world.fork(world.branch), [3])
    for endpoint in world.endpoints[:3]:
        endpoint.lies = [refuse_transactions]
    world.run(lambda: result(west))
    world.only(HOST, 1, 2)
    world.branch.mine(WINDOWS.certify)
    for endpoint in world.endpoints:
        endpoint.lies = []
    world.run(lambda: all(result(member, 2) for member in world.honest[:2]))

    world.move(new_host=1)
    go_on(world, None, invariants, outcome)
    assert outcome.events == {GIVEN_UP: 1}
    assert [lost.round for lost in west.final.given_up[0].certificates] == [1]
    assert [result(member) for member in world.honest] == [None, None, None]


@pytest.mark.ci
def test_two_committees_do_not_certify_one_round(foundings, tmp_path):
    """Nothing is forged. A quorum votes centre into west's seat, and west is shown a branch without that."""

    with World(foundings(5), tmp_path) as world:
        world.after_step = Invariants().check_step
        south, west, rival = world.members[1], world.members[3], world.fork(world.branch)

        # South signs round 1 in the old committee, and only west reads the certificate.
        world.only(HOST, 1, 3)
        world.run(lambda: world.state(world.branch).phase is Phase.SCORED)
        assert not world.state(world.branch).certified
        world.show(world.fork(world.branch), [1])
        south.endpoint.lies = [refuse_transactions]
        world.run(lambda: result(west))
        assert west.view.certificate(1).signers == (HOST, 1, 3)
        assert result(south) is None

        # The others get the change before round 1, and the host signs again.
        rival.mine(2 * WINDOWS.commit)
        assert world.propose_by_quorum(rival, world.change((HOST, 1, 2, 4)), voters=(HOST, 1, 2))
        world.only(HOST, 1, 2, 4)
        world.show(rival, world.running)
        south.endpoint.lies = []
        world.members[HOST].forget()
        others = [world.members[index] for index in (1, 2, 4)]
        world.run(lambda: all(member.service and member.view.certified for member in others))
        for member in others:
            assert result(member) is None
            assert member.view.committee == (HOST, 1, 2, 4)
