"""A study of a consortium without a chain: a real charter, and rounds that can be audited."""

from dataclasses import replace

from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.charter import (
    Answer,
    Charter,
    SignedAnswer,
    SignedProposal,
    Stance,
    StudyProposal,
    study_digest,
)
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import keccak, word
from ledgerfed.protocol.signature import address_of, sign_digest
from support.histories.audited_federation import Walk, make_config

KEYS = tuple(keccak(b"simulated node" + word(index)) for index in range(6))
"""A walk has the first four. The fifth member is invited and never answers; the sixth is a stranger."""
ADDRESSES = tuple(map(address_of, KEYS))
CONTRACT = keccak(b"demo")[-20:]
BASIS = canonical_json(
    {"target": {"lags": [1], "name": "riders"}, "channels": [{"channels": ["weekend", "rain"]}]}
)
TIME = 1_749_990_000
PROPOSAL = StudyProposal(
    federation=Federation(31337, b"\x01" * 20),
    name="stations",
    purpose="To forecast the riders at four stations.",
    task="forecast",
    settings='{"columns":["rain"],"flags":["weekend"],"min_series":1,"target":"riders"}',
    planned=keccak(b"planned"),
    invited=ADDRESSES[:5],
    least=3,
    time=TIME,
    deadline=TIME + 86_400,
    block_millis=12_000,
    is_embedded=False,
)


def signed_proposal(proposal=PROPOSAL, key=KEYS[0]):
    return SignedProposal(proposal, sign_digest(key, study_digest(proposal.federation, proposal)))


def answer(member, stance=Stance.APPROVE, proposal=PROPOSAL, key=None, **fields):
    """Return a member's signed answer; an approval has the number 1, any other the number 2."""
    number = 1 if stance is Stance.APPROVE else 2
    usual = {"number": number, "time": TIME + 600 * member + 86_400 * (number - 1)}
    said = Answer(proposal=proposal.hash(), author=ADDRESSES[member], stance=stance, **usual | fields)
    return SignedAnswer(said, sign_digest(key or KEYS[member], study_digest(proposal.federation, said)))


def charter_of(proposal=PROPOSAL, members=range(4)):
    return Charter(signed_proposal(proposal), tuple(answer(index, proposal=proposal) for index in members))


class StudyWalk(Walk):
    """A walk whose configuration names a charter; `answers` are its members' later ones."""

    answers = ()

    def __init__(self, charter=None, config=None, owner=CONTRACT):
        self.charter = charter or charter_of()
        config = config or replace(make_config(), name=PROPOSAL.name, basis=BASIS, rules=7)
        super().__init__(replace(config, charter=self.charter.hash()), owner=owner)

    def history(self):
        told = super().history()
        blobs = {**told.blobs, self.charter.hash(): self.charter.to_bytes()}
        return replace(told, blobs=blobs, answers=tuple(self.answers))
