"""What a faulty proposer or member can make an honest site do with signed documents: nothing."""

from dataclasses import replace
from pathlib import Path

import pytest
from support.federations.consortium import copied
from support.histories.chartered import ADDRESSES, KEYS, PROPOSAL, answer, charter_of, signed_proposal

from ledgerfed.errors import ConflictError, InvalidValueError
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.genesis import configuration_for
from ledgerfed.membership.studies.record import Stage, StudyRecord
from ledgerfed.node.runtime.storage.directory import JOINED, own_signer
from ledgerfed.node.runtime.studies.proposals import exchange
from ledgerfed.node.runtime.studies.proposals.exchange import DOSSIER, INVENTORY, StudyExchange
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.charter import SignedProposal, SignedStart, Stance, Start, study_digest
from ledgerfed.protocol.signature import sign_digest
from ledgerfed.protocol.totals import DeclaredSize
from ledgerfed.transport import InProcessTransport

TABLES = Path(__file__).parents[4] / "docs" / "tutorial"
SITE = ADDRESSES[1]


def start_of(charter=None, contract=b"\x07" * 20):
    charter = charter or charter_of()
    told = {"approvals": charter.approvals, "contract": contract, "block": 9, "time": 9}
    start = Start(proposal=charter.proposal.hash(), **told)
    return SignedStart(start, sign_digest(KEYS[0], study_digest(PROPOSAL.federation, start)))


def started_with(*later):
    answers = (*charter_of().approvals, *later)
    return StudyRecord(folder=Path("stations"), signed=signed_proposal(), answers=answers, start=start_of())


class Pair:
    """An honest site's exchange, and a member that sends it whatever it likes."""

    def __init__(self, home):
        self.book, self.transport, self.refused, self.dossiers = StudyBook(home), InProcessTransport(), [], {}
        self.honest = StudyExchange(
            self.book,
            self.transport,
            consortium=PROPOSAL.federation,
            index=1,
            on_refused=lambda _, error: self.refused.append(str(error)),
        )
        self.transport.serve(0, DOSSIER, self._answer)

    def _answer(self, _sender, question):
        """Return all of a dossier, also the documents that the asker has listed as its own."""
        proposal, listed = question[:32], question[32:]
        data = self.dossiers.get(proposal, b"")
        if not data or not listed:
            return data
        dossier = exchange._Dossier.from_bytes(data)
        return exchange._Supplement(dossier.answers, dossier.start).to_bytes()

    def send(self, proposal=PROPOSAL, answers=(), start=None):
        data = exchange._Dossier(signed_proposal(proposal), tuple(answers), start).to_bytes()
        return self.offer({proposal.hash(): data})

    def offer(self, dossiers):
        self.dossiers |= dossiers
        holdings = (exchange._Holding(key, exchange.keccak(data)) for key, data in dossiers.items())
        self.transport.publish(INVENTORY, 0, exchange._Inventory(bytes(32), tuple(holdings)).to_bytes())
        return self.honest.look(ADDRESSES)


@pytest.fixture
def pair(founded_on_paper, tmp_path):
    return Pair(copied(founded_on_paper, tmp_path).home("south"))


@pytest.mark.threat("A2")
@pytest.mark.parametrize(
    "later",
    [
        [answer(1, number=2, least=5)],
        [answer(1, number=2, stake=DeclaredSize(8))],
        [answer(1, Stance.DECLINE)],
        [answer(1, Stance.DECLINE), answer(1, number=3)],
        [answer(1, Stance.LEAVE), answer(1, number=3)],
    ],
    ids=["more members", "another stake", "declined", "declined and approved anew", "left and came back"],
)
def test_an_approval_that_was_replaced_starts_nothing_at_its_site(later):
    record = started_with(*later)
    assert record.leavers == (SITE,)
    assert not record.runs_at(SITE)
    assert record.runs_at(ADDRESSES[2])


def test_an_earlier_refusal_or_the_same_approval_again_leaves_a_member_in():
    again = answer(1, number=2, least=4), answer(1, Stance.DECLINE, number=0), answer(1, Stance.CLOSE)
    assert started_with(*again).runs_at(SITE)


@pytest.mark.threat("A3")
def test_a_member_that_has_left_cannot_open_a_closed_study_again():
    closed = (
        answer(0, Stance.CLOSE),
        answer(1, Stance.CLOSE),
        answer(2, Stance.LEAVE),
        answer(3, Stance.LEAVE),
    )
    assert started_with(*closed).stage is Stage.CLOSED
    assert started_with(*closed, answer(2, number=3), answer(3, number=3)).stage is Stage.CLOSED


@pytest.mark.threat("A3")
def test_a_proposal_that_was_withdrawn_never_starts_at_a_site_that_has_seen_that(pair):
    approvals = charter_of().approvals
    (record,) = pair.send(answers=(*approvals, answer(0, Stance.DECLINE)))
    assert record.stage is Stage.WITHDRAWN
    (record,) = pair.send(answers=[answer(0, number=3)])
    assert record.stage is Stage.WITHDRAWN
    (record,) = pair.send(start=start_of())
    assert (record.stage, record.runs_at(SITE)) == (Stage.CLOSED, False)


def test_a_proposers_later_vote_or_leave_is_no_withdrawal_if_the_start_is_held_back(pair):
    later = answer(0, Stance.CLOSE), answer(0, Stance.LEAVE, number=3)
    (record,) = pair.send(answers=(*charter_of().approvals, *later))
    assert record.due_charter(ADDRESSES, record.proposal.deadline) is None
    (record,) = pair.send(start=start_of())
    assert record.runs_at(SITE)


@pytest.mark.threat("A3")
def test_a_second_start_runs_nothing_and_is_told(pair):
    pair.send(start=start_of())
    (record,) = pair.send(start=start_of(charter_of(members=range(3)), contract=b"\x08" * 20))
    assert (record.federation.contract, len(record.founders)) == (b"\x07" * 20, 4)
    (said,) = pair.refused
    assert "has two starts" in said


@pytest.mark.threat("A4")
@pytest.mark.parametrize("chain", [{"is_embedded": False}, {"block_millis": 3_600_000}])
def test_a_proposal_that_misstates_the_chain_to_shorten_the_windows_is_not_approved(sites, chain):
    honest = sites.propose("south", "visits", TABLES / "south.csv", target="visits").proposal
    false = replace(honest, **chain)
    false = replace(false, planned=configuration_for(false, 5).hash())
    assert configuration_for(false, 5).windows != configuration_for(honest, 5).windows
    signature = own_signer(sites.home("south")).sign_digest(study_digest(false.federation, false))
    book = StudyBook(sites.home("north"))
    with book.draft() as draft:
        book.add_proposal(SignedProposal(false, signature), draft)
    with pytest.raises(InvalidValueError, match="another chain or block time"):
        sites.approve("north", "visits", TABLES / "north.csv")
    assert book.named("visits").waits_for(sites.address("north"))


@pytest.mark.threat("A5")
@pytest.mark.parametrize(
    ("limit", "value"), [("MOST_KEPT", 3), ("MOST_SETTINGS", 3 * len(PROPOSAL.settings))]
)
def test_a_proposer_cannot_fill_the_disk_by_withdrawing_or_starting_its_proposals(
    pair, monkeypatch, limit, value
):
    monkeypatch.setattr(exchange, limit, value)
    proposals = [replace(PROPOSAL, name=f"s{number}") for number in range(5)]
    for proposal in proposals[:2]:
        pair.send(proposal, [answer(0, Stance.DECLINE, proposal)])
    for proposal in proposals[2:]:
        records = pair.send(proposal, start=start_of(charter_of(proposal)))
    assert [record.name for record in records] == ["s0", "s1", "s2"]
    assert "takes no more" in pair.refused[0]
    (records[2].folder / JOINED).touch()  # what this site has approved does not count
    assert len(pair.send(proposals[4])) == 4


@pytest.mark.threat("A5")
def test_a_member_cannot_fill_the_log_with_its_own_words(pair):
    for number in range(40):
        data = canonical_json({"signed": {"proposal": [f"{number}" * 10_000]}, "answers": [], "start": None})
        pair.offer({bytes([number]) * 32: data})
        pair.transport.publish(INVENTORY, 0, canonical_json({"run": f"{number}" * 10_000, "studies": []}))
    pair.transport.publish(INVENTORY, 0, b" " * (exchange.LONGEST_INVENTORY + 1))
    assert len(pair.send()) == 1
    assert 0 < len(pair.refused) <= exchange.MOST_REFUSALS
    assert max(map(len, pair.refused)) <= exchange.LONGEST_REFUSAL


@pytest.mark.threat("A5")
def test_a_member_that_answers_slowly_gets_one_fetch_in_a_look(pair, monkeypatch):
    asked = []
    pair.transport.serve(0, DOSSIER, lambda _, proposal: asked.append(proposal) or b"")
    monkeypatch.setattr(exchange, "time", type("Clock", (), {"monotonic": lambda: 4.9 * len(asked)}))
    pair.offer({bytes([number]) * 32: b"" for number in range(exchange.MOST_FETCHES)})
    assert len(asked) == 1


@pytest.mark.threat("A5")
def test_a_member_that_has_said_too_much_silences_nobody(pair):
    chatter = [answer(2, Stance.CLOSE, number=number) for number in range(2, 40)]
    (record,) = pair.send(answers=(*chatter, answer(1, Stance.LEAVE)), start=start_of())
    assert (len(record.answers), record.leavers) == (4 + 32 + 1, (SITE,))
    with pytest.raises(ConflictError, match="32 times at most"):
        pair.book.add_answer(record, chatter[-1])
