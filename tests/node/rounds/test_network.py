"""A network that loses, repeats, delays and reorders; peers that hand out too little, or too much."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import numpy as np
import pytest
from support.transport.lossy_network import Fault, LossyTransport

from ledgerfed.node.rounds.messages import BLOB, EVIDENCE, PAYLOAD, PROPOSAL, SIGNATURE, WORD, Statement
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.round_limits import Windows
from ledgerfed.protocol.transcript import Phase
from ledgerfed.transport import Message

PATIENT = Windows(commit=24, force=6, score=24, certify=24, challenge=0)


def _weather(seed: int, loss: float, said: list[Message]) -> Fault:
    """A network that drops this share of messages, and doubles or delays many of the others."""
    random = np.random.default_rng(seed)

    def fault(message: Message, _receiver: int) -> Sequence[int]:
        said.append(message)
        if random.random() < loss:
            return ()
        return tuple(int(delay) for delay in random.integers(0, 3, size=random.integers(1, 3)))

    return fault


def _assert_nobody_certified_twice(said: Sequence[Message]) -> None:
    signed: dict[tuple[int, int], set[bytes]] = {}
    for message in said:
        if message.topic == SIGNATURE:
            statement = Statement.from_bytes(message.data)
            signed.setdefault((statement.round, statement.signer), set()).add(statement.subject)
    assert all(len(subjects) == 1 for subjects in signed.values())


@pytest.mark.parametrize("seed", [1, pytest.param(2, marks=pytest.mark.slow)])
def test_with_a_quarter_of_all_messages_lost_every_round_certifies(new_world, seed: int) -> None:
    said: list[Message] = []
    world = new_world(_weather(seed, 0.25, said), config={"windows": PATIENT})
    world.start()
    world.run(2)
    world.assert_one_history()
    assert [done.round for done in world.view().certified] == [1, 2]
    assert sum(reason == "admitted" for n in (1, 2) for reason in world.reasons(n)) >= 7
    _assert_nobody_certified_twice(said)


@pytest.mark.slow
def test_with_most_messages_lost_histories_still_agree(new_world) -> None:
    said: list[Message] = []
    world = new_world(_weather(4, 0.7, said))
    world.start()
    world.run(2)
    world.heal()
    world.run(3)
    world.assert_one_history()
    _assert_nobody_certified_twice(said)
    assert world.view().certified[-1].round == 3


@pytest.mark.ci
@pytest.mark.parametrize("parted_after", ["commit", "reveal"])
def test_parted_halves_certify_nothing_and_agree_within_ten_blocks_of_healing(
    new_world, parted_after: str
) -> None:
    """Both halves see the chain, and neither hears the other."""
    said: list[Message] = []
    is_parted = False

    def fault(message: Message, receiver: int) -> Sequence[int]:
        said.append(message)
        return () if is_parted and message.sender % 2 != receiver % 2 else (0,)

    world = new_world(fault, config={"windows": PATIENT})
    world.start()
    world.run(1, until=lambda: parted_after in world.steps())
    is_parted, block = True, world.view().block
    world.run(1, until=lambda: world.view().block >= block + 20)
    assert not world.view().certified
    is_parted, number, healed = False, world.view().round, world.view().block
    world.run(number)
    world.assert_one_history()
    _assert_nobody_certified_twice(said)
    assert [done.round for done in world.view().certified] == [number]
    assert world.view().block - healed <= 10


@pytest.mark.ci
def test_nobody_has_to_ask_for_a_payload(new_world) -> None:
    """Of n members each would ask n - 1 others n times: a billion questions a round of 1,000 members."""
    asked: list[bytes] = []

    def fault(message: Message, receiver: int) -> Sequence[int]:
        if message.topic == BLOB:
            asked.append(message.data[:32])
        return (0,)

    world = new_world(fault)
    world.start()
    world.run(1)
    (manifest,) = world.agents[2].manifests()
    evidence = RoundEvidence.from_bytes(world.agents[2].fetch(manifest.evidence))
    payloads = [opening.update_hash for opening in evidence.openings]
    assert all(world.store(index).blobs.has(payload) for index in range(4) for payload in payloads)
    assert not set(asked) & set(payloads)


@pytest.mark.ci
def test_a_payload_that_one_peer_has_is_pulled_by_its_hash(new_world) -> None:
    author, confidant = 0, 1

    def fault(message: Message, receiver: int) -> Sequence[int]:
        if message.topic == PAYLOAD:
            return (0,) if receiver == confidant else ()
        refused = message.topic == BLOB and receiver == author and message.sender != confidant
        return () if refused else (0,)

    world = new_world(fault)
    world.start()
    world.run(1)
    assert world.reasons(1) == ["admitted"] * 4
    (manifest,) = world.agents[2].manifests()
    evidence = RoundEvidence.from_bytes(world.agents[2].fetch(manifest.evidence))
    payload = evidence.openings[author].update_hash
    assert all(world.store(index).blobs.has(payload) for index in range(4))


@pytest.mark.ci
@pytest.mark.threat("N6")
def test_an_update_that_its_author_shows_to_nobody_is_withheld_and_the_round_goes_on(new_world) -> None:
    def fault(message: Message, receiver: int) -> Sequence[int]:
        asked = message.topic == BLOB and receiver == 0
        return () if asked or (message.topic == PAYLOAD and message.sender == 0) else (0,)

    world = new_world(fault)
    world.start()
    world.run(1)
    assert world.reasons(1) == ["V3:withheld", "admitted", "admitted", "admitted"]


@pytest.mark.ci
@pytest.mark.threat("N6")
def test_a_validator_waits_for_a_payload_that_others_hold_and_then_signs(new_world) -> None:
    cut_off = [3]

    def fault(message: Message, receiver: int) -> Sequence[int]:
        asks = message.topic == BLOB and message.sender in cut_off
        return () if asks or (message.topic == PAYLOAD and receiver in cut_off) else (0,)

    world = new_world(fault)
    world.start()
    asleep = lambda index: index == 0 and "reveal" in world.steps(0)  # noqa: E731
    world.run(1, asleep=asleep, until=lambda: "wait" in world.steps(3))
    assert "refuse" not in world.steps(3)
    cut_off.clear()
    world.run(1, asleep=asleep)
    assert "certify" in world.steps(3), "three signatures are needed, and node 0 sleeps"
    assert world.view().certified[0].round == 1


@pytest.mark.ci
@pytest.mark.threat("N2")
def test_a_payload_is_shown_to_nobody_before_the_force_window_is_over(new_world) -> None:
    asked: dict[Phase, int] = {}
    said: list[int] = []

    def fault(message: Message, _receiver: int) -> Sequence[int]:
        if message.topic == PAYLOAD:
            view = world.agents[message.sender].view
            assert view.phase is Phase.SCORED or (view.phase is Phase.SEALED and view.block >= view.end)
            said.append(message.sender)
        return (0,)

    world = new_world(fault)
    world.start()

    def ask() -> bool:
        for index, agent in world.agents.items():
            view, committed = agent.view, agent._trainer._load_commitment()
            if view.round != 1 or view.phase is Phase.SCORED or committed is None:
                continue
            shown = world.transport.request(index, BLOB, committed.openings[0].update_hash, 1 - index % 2)
            secret = view.phase is Phase.OPEN or view.block < view.end
            assert not (secret and shown), f"node {index} showed its payload in block {view.block}"
            asked[view.phase] = asked.get(view.phase, 0) + bool(shown)
        return world.phase() is Phase.SCORED

    world.run(1, until=lambda: world.phase() is Phase.SEALED or ask())
    world.start()
    ask()
    world.run(1, until=ask)
    assert asked, "it was asked while it had something to hide"
    assert set(said) == set(range(4))
    assert not asked.get(Phase.OPEN)
    world.run(1)
    (manifest,) = world.agents[0].manifests()
    (opening, *_) = RoundEvidence.from_bytes(world.agents[0].fetch(manifest.evidence)).openings
    assert world.transport.request(opening.index, BLOB, opening.update_hash, 1)


@pytest.mark.ci
@pytest.mark.threat("V3")
def test_a_validator_that_reveals_to_one_other_only_cannot_stall_the_round(new_world) -> None:
    hostile = 3

    def fault(message: Message, receiver: int) -> Sequence[int]:
        if message.topic != EVIDENCE or message.sender != hostile:
            return (0,)
        speakers = [(world.relayer() + turn) % 4 for turn in range(4)]
        confidant = [speaker for speaker in speakers if speaker != hostile][-1]
        reveals = RoundEvidence.from_bytes(message.data).reveals
        return () if reveals and receiver != confidant else (0,)

    world = new_world(fault)
    world.start()
    asleep = lambda index: index == hostile and "reveal" in world.steps(hostile)  # noqa: E731
    world.run(1, asleep=asleep)
    world.run(1)
    assert [done.round for done in world.view().certified] == [1]
    evidence = world.agents[0].fetch(world.agents[0].manifests()[0].evidence)
    assert len(RoundEvidence.from_bytes(evidence).reveals) == 4, "the speaker has asked the confidant"


@pytest.mark.ci
@pytest.mark.threat("B8")
def test_a_proposer_has_as_many_proposals_judged_as_the_committee_has_members(revealed, monkeypatch) -> None:
    world, judged = revealed, []
    first = next(a.node for a in world.agents.values() if a.node.chain.rank() == 0)
    agent = next(a for a in world.agents.values() if a.node.chain.rank() == 1)
    replay = agent._validator._replay
    monkeypatch.setattr(agent._validator, "_replay", lambda given: judged.append(given) or replay(given))
    honest = agent.node.inbox.pool.evidence()
    for number in range(1, 50):
        other = replace(honest.openings[0], n_samples=number)
        proposal = replace(honest, openings=(other, *honest.openings[1:]))
        agent.node.inbox.proposals[first.index] = proposal.hash(), proposal
        agent._validator.while_scored()
    assert len(judged) == len(world.config.committee)
    world.heal()
    world.run(1)
    world.assert_one_history()


def test_a_proposal_out_of_turn_is_not_judged(revealed) -> None:
    world = revealed
    first, *_, last = sorted((a.node for a in world.agents.values()), key=lambda node: node.chain.rank())
    agent = next(a for a in world.agents.values() if a.node.chain.rank() == 1)
    proposal = agent.node.inbox.pool.evidence()
    agent.node.inbox.proposals[last.index] = proposal.hash(), proposal
    agent._validator.while_scored()
    assert agent._validator.outcome is None
    agent.node.inbox.proposals[first.index] = proposal.hash(), proposal
    agent._validator.while_scored()
    assert agent._validator.outcome is not None


@pytest.mark.ci
def test_what_a_node_said_while_nobody_listened_it_says_again(world) -> None:
    world.transport = LossyTransport(lambda message, _: (0,) if message.topic == WORD else ())
    world.start()
    world.run(1, until=lambda: world.steps().count("commit") == 4)
    world.heal()
    world.run(1)
    assert world.reasons(1) == ["admitted"] * 4


def test_a_proposal_is_large_and_a_larger_one_than_possible_is_not_read(world, monkeypatch) -> None:
    agent = world.agents[0]
    agent.step(1)
    read: list[int] = []
    monkeypatch.setattr(RoundEvidence, "from_bytes", lambda data: read.append(len(data)))
    world.transport.publish(PROPOSAL, 1, b"{" * (agent.node.inbox.max_evidence_bytes() + 1))
    agent.node.listener.listen()
    assert not read


@pytest.mark.parametrize(
    "lie", [lambda question: b"junk", lambda question: question[:32]], ids=["junk", "claim"]
)
def test_a_peer_that_lies_about_what_it_has_keeps_nobody_from_it(world, lie) -> None:
    """A claim is that it has a long document, which it then does not send."""
    short, long = b"a short document", b"a long document" * 1000
    for document in (short, long):
        world.store(3).blobs.put(document)
    for liar in (1, 2):
        world.transport.serve(liar, BLOB, lambda sender, question: lie(question))
    assert [world.agents[0].fetch(keccak(document)) for document in (short, long)] == [short, long]
