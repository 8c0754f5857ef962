"""Step 19 of an audit: checks who has agreed to a consortium's study, and puts that into words.

A consortium runs each study on a contract of its own. Its members agree on the study by a proposal and their
answers, from which the charter is made (`protocol.charter`). An approval may have a *stake*: the size, in
rows or examples, that its member declares.

Rules:
1. The study's configuration holds the charter's hash, so all its rounds attest it. The signatures are valid.
2. The contract began with the charter's members, name and task, on the consortium's chain.
3. The configuration has the plan and the privacy mode of the signed settings (`audit.approved`).
4. The members' sizes in the configuration follow from the stakes.
5. The contract began as its own owner, so that no member rules it alone. Until a quorum of the committee
   names another owner, only a quorum changes members or configuration (`protocol.replay.governance`).
6. Later answers, such as a member's leaving, are signed by founders. No round covers them, so whoever exports
   the audit bundle can leave one out.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, Final

from ledgerfed.audit.approved import require_as_approved
from ledgerfed.audit.history import FederationHistory
from ledgerfed.audit.round_checks import blob, same
from ledgerfed.errors import VerificationError
from ledgerfed.protocol.charter import Answer, Charter, SignedAnswer, Stance, StudyProposal
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.document import plain
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.network.sizes import founding_sizes
from ledgerfed.protocol.replay import FederationState
from ledgerfed.protocol.replay.events import MemberRegistered, OwnershipTransferred
from ledgerfed.protocol.versions import rules_of

_PAST_TENSE: Final = {
    Stance.APPROVE: "approved",
    Stance.DECLINE: "left",  # a founding member can only have declined after its approval
    Stance.LEAVE: "left",
    Stance.CLOSE: "voted to close",
}
_PROPOSAL_KEYS: Final = (
    "name",
    "purpose",
    "task",
    "predecessor",
    "invited",
    "least",
    "time",
    "deadline",
    "settings",
)
"""The fields of a proposal that the report's JSON repeats as they are."""


@dataclass(frozen=True, slots=True)
class Act:
    """One line in the story of a study's agreement.

    Attributes:
        member: who acted, by its index in the contract's registry of keys. The proposer has index 0.
        did: what it did, such as "approved".
        time: when, in Unix seconds by the member's own clock.
        detail: its conditions or its reason; may be empty.
    """

    member: int
    did: str
    time: int
    detail: str = ""


@dataclass(frozen=True, slots=True, kw_only=True)
class CharterSummary:
    """Who has agreed to a study, and what has changed since.

    Attributes:
        charter: the verified proposal and approvals; its `members` are the founders' addresses by index.
        later: the founders' answers since their approvals.
        deployed: the time of the block that deployed the study's contract, in Unix seconds.
        unsigned: the events that registered a key after the founding, which has not signed the charter.
        owner: the account to which a quorum has handed the contract; None while it is its own owner.
    """

    charter: Charter
    later: tuple[Answer, ...]
    deployed: int
    unsigned: tuple[MemberRegistered, ...]
    owner: bytes | None

    @property
    def acts(self) -> tuple[Act, ...]:
        """The proposal, the approvals by registry index, and the later answers by their times."""
        proposal, members = self.charter.proposal, self.charter.members
        proposed = Act(0, "proposed", proposal.time, f"for {proposal.least} members or more")
        approvals = [signed.answer for signed in self.charter.approvals]
        acts = [proposed]
        for answer in approvals + sorted(self.later, key=lambda answer: answer.time):
            member = members.index(answer.author)
            detail = _describe_answer(answer, proposal)
            acts.append(Act(member, _PAST_TENSE[answer.stance], answer.time, detail))
        return tuple(acts)

    def remarks(self, name: Callable[[int], str]) -> Iterator[str]:
        """Yield what differs from a study of all who were invited, as sentences without a full stop.

        `name` gives a member's name for its index, here and below.
        """
        founder_count = len(self.charter.members)
        # A founder may be a guest, whom the approvals have invited and the proposal has not.
        invited_count = len({*self.charter.proposal.invited, *self.charter.members})
        if invited_count > founder_count:
            yield f"{founder_count} of the {invited_count} invited members founded the study"
        for event in self.unsigned:
            how = "got a new key" if event.index < founder_count else "joined"
            yield f"{name(event.index)} {how} in epoch {event.epoch}; that key has not signed the charter"
        if self.owner is not None:
            yield f"a quorum has handed the contract to the owner {to_hex(self.owner)}"

    def document(self) -> dict[str, Any]:
        """Return the JSON object; times are Unix seconds."""
        proposal, members = self.charter.proposal, self.charter.members

        def encode_answer(answer: Answer) -> dict[str, Any]:
            same_in_all = ("kind", "proposal")
            fields = {key: value for key, value in answer.document().items() if key not in same_in_all}
            return {"member": members.index(answer.author), **fields}

        return {
            "hash": to_hex(self.charter.hash()),
            "proposal": to_hex(proposal.hash()),
            "consortium": proposal.federation.document(),
            "proposer": to_hex(proposal.author),
            **{key: plain(getattr(proposal, key)) for key in _PROPOSAL_KEYS},
            "approvals": [encode_answer(signed.answer) for signed in self.charter.approvals],
            "later_answers": [encode_answer(answer) for answer in self.later],
            "deployed": self.deployed,
            "unsigned": [
                {"member": event.index, "address": to_hex(event.member), "epoch": event.epoch}
                for event in self.unsigned
            ],
            "owner": plain(self.owner),
        }

    def lines(self, name: Callable[[int], str]) -> Iterator[str]:
        """Yield the study's purpose, the acts and the remarks as plain text."""
        proposal = self.charter.proposal
        yield f"study {proposal.name} of the consortium {to_hex(proposal.federation.contract)}"
        yield f"purpose: {proposal.purpose}"
        if proposal.predecessor is not None:
            yield f"it succeeds the study {to_hex(proposal.predecessor)}"
        for act in self.acts:
            line = f"{name(act.member)} {act.did} at {in_utc(act.time)}"
            yield f"{line}: {act.detail}" if act.detail else line
        yield from self.remarks(name)


def check_charter(
    history: FederationHistory, config: FederationConfig, founded: FederationState
) -> CharterSummary:
    """Check rules 1 to 6, and return who has agreed to the study.

    Args:
        history: the study's events, its documents by hash, and the later answers.
        config: its first configuration.
        founded: the state of its contract right after the deployment.

    Raises:
        VerificationError, InvalidValueError: a rule is broken, or a signature is false.
    """
    # Rule 1. `same` raises unless two values are equal.
    assert config.charter is not None
    charter = Charter.from_bytes(blob("the charter", config.charter, history.blobs))
    charter.require_authentic()

    # Rules 2 and 3. The proposal's `federation` is the consortium; the history's is the study.
    proposal, study = charter.proposal, history.federation
    same("the chain of the proposal", proposal.federation.chain_id, study.chain_id)
    same("the name in the configuration", config.name, proposal.name)
    same("the task in the configuration", config.task_name, proposal.task)
    require_as_approved(proposal, config, charter.rules)
    if founded.members != charter.members:
        raise VerificationError(
            f"the contract began with {_join_addresses(founded.members)}, and the study was approved by "
            f"{_join_addresses(charter.members)}"
        )

    # Rule 4. A study of statistics or messages lists the stakes themselves, as its `roster`. A network
    # (`training`) and some risk models (`bounds_cases`) list sizes, of which older versions of the protocol
    # leave out those that are far above the others.
    stakes = tuple(signed.answer.stake for signed in charter.approvals)
    if config.roster and config.roster != stakes:
        raise VerificationError("the roster has other stakes than the members signed with their approvals")
    if config.training is not None or config.bounds_cases:
        configured_sizes = config.sizes if config.training is None else config.training.sizes
        approved_sizes = founding_sizes(stakes, rules_of(config))
        same("the first agreed sizes, which follow from the approvals,", configured_sizes, approved_sizes)

    # Rule 5, at the deployment; step 6 has replayed the later events.
    if not founded.contract.quorum_governs:
        raise VerificationError(f"no quorum can govern a study on contract {founded.contract.version}")
    same("the first owner, which must be the contract itself,", founded.owner, study.contract)

    # Rule 6.
    answers = history.answers or ()
    if answers != later_answers(charter, answers):
        raise VerificationError("the later answers are not founding members', once each and in their order")
    for signed in answers:
        signed.require_authentic(proposal)

    # An epoch is a run of rounds with the same members; the founders' keys are those of epoch 0.
    later_keys = (event for event in history.events if isinstance(event, MemberRegistered) and event.epoch)
    owners = [event.owner for event in history.events if isinstance(event, OwnershipTransferred)]
    return CharterSummary(
        charter=charter,
        later=tuple(signed.answer for signed in answers),
        deployed=history.events[0].at.timestamp,
        unsigned=tuple(later_keys),
        owner=None if owners[-1] == study.contract else owners[-1],
    )


def later_answers(charter: Charter, answers: Iterable[SignedAnswer]) -> tuple[SignedAnswer, ...]:
    """Select what founding members have said since their approvals, once each, in a bundle's order.

    A member numbers its answers as it gives them. The order is by member's index, that number, and hash.
    """
    founders = {
        signed.answer.author: (index, signed.answer) for index, signed in enumerate(charter.approvals)
    }
    selected = {}
    for signed in answers:
        answer = signed.answer
        if answer.author not in founders:
            continue
        index, approval = founders[answer.author]
        if answer != approval and answer.number >= approval.number:
            selected[index, answer.number, answer.hash()] = signed
    return tuple(selected[key] for key in sorted(selected))


def in_utc(seconds: int) -> str:
    """Return a Unix time to the minute."""
    return datetime.fromtimestamp(seconds, UTC).strftime("%Y-%m-%d %H:%M UTC")


def _describe_answer(answer: Answer, proposal: StudyProposal) -> str:
    """Return the conditions of an approval in words, or the reason of any other answer."""
    if answer.stance is not Stance.APPROVE:
        return answer.reason
    size = "" if answer.stake is None else f", with the size {answer.stake.size}"
    clauses = [f"for {answer.fewest(proposal)} members or more{size}"]
    if answer.invites:
        clauses.append(f"it invites {_join_addresses(answer.invites)}")
    if answer.rules:
        clauses.append(f"it proposes {len(answer.rules)} of the model's rules")
    if answer.reason:
        clauses.append(answer.reason)
    if answer.exposes:
        exposed = _join_addresses(answer.exposes)
        clauses.append(f"it accepts that the difference from an earlier study shows the figures of {exposed}")
    return "; ".join(clauses)


def _join_addresses(members: Sequence[bytes]) -> str:
    return ", ".join(map(to_hex, members))
