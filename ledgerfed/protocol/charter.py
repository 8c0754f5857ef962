"""The signed documents by which the members of a consortium agree on a study.

Rules:
- each is signed by its author's node key, in the consortium's domain (EIP-712), over its canonical bytes;
- an answer names the proposal's hash, so it approves exactly that purpose and those settings;
- a charter is a proposal with the approvals of the study's founding members, in registry order. The study's
  configuration has the charter's hash, so every certified round attests who agreed to what;
- an approval holds for as many members as the proposal asks, unless it `lowers` that. A guest, whom the
  proposal does not invite, is in a charter only if every approval `invites` it;
- times are Unix seconds by the author's own clock. Only the block of the deployment is on the chain.
"""

from __future__ import annotations

import re
from dataclasses import dataclass
from enum import StrEnum
from typing import Annotated, ClassVar, Final

from ledgerfed.errors import InvalidValueError, VerificationError
from ledgerfed.protocol.document import Document, Sparse, in_words
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import Address, Hash, Signature, require_range, to_hex
from ledgerfed.protocol.risk.rule import Rule, share_of
from ledgerfed.protocol.signature import recover_address, require_signer
from ledgerfed.protocol.totals import DeclaredSize
from ledgerfed.protocol.typed_data import typed_digest

STUDY_TYPE: Final = b"StudyDocument(bytes32 document)"
FEWEST_IN_STUDY: Final = 2
MOST_INVITED: Final = 1024
MOST_GUESTS: Final = 16
LONGEST_TEXT: Final = 2000
"""The most characters of a purpose or a reason."""
LONGEST_SETTINGS: Final = 1 << 20
LAST_TIME: Final = 32_503_680_000
"""The year 3000: every platform can show a time up to it."""
_NAME: Final = re.compile("[a-z0-9][a-z0-9-]{0,39}")
_DEVICE: Final = re.compile("con|prn|aux|nul|(com|lpt)[0-9]")
"""No folder can have these names on Windows."""
_Time = Annotated[int, 0, LAST_TIME]
_Members = Annotated[int, FEWEST_IN_STUDY, MOST_INVITED]


class Stance(StrEnum):
    """What a member says on a study."""

    APPROVE = "approve"
    DECLINE = "decline"
    LEAVE = "leave"
    CLOSE = "close"


@dataclass(frozen=True, slots=True, kw_only=True)
class StudyProposal(Document):
    """What a member of the consortium `federation` proposes.

    `settings` is the canonical JSON of the `task`'s settings, and `planned` the hash of the configuration
    that they give for all who are `invited`, the proposer first. The study starts with at `least` so many
    members, once all have answered, or after the `deadline`. `block_millis` and `is_embedded` describe the
    chain, from which the windows of a round follow. `predecessor` is the hash of an earlier proposal.
    """

    CONSTANTS: ClassVar = {"kind": "study proposal"}
    federation: Federation
    name: str
    purpose: str
    task: str
    settings: str
    planned: Hash
    invited: tuple[Address, ...]
    least: _Members
    time: _Time
    deadline: _Time
    block_millis: Annotated[int, 1, 3_600_000]
    is_embedded: bool
    predecessor: Hash | None = None

    def __post_init__(self) -> None:
        Document.__post_init__(self)
        require_study_name(self.name)
        if not self.purpose.strip():
            raise InvalidValueError("a study needs a purpose; say in a sentence what it is to find out")
        _require_text("a purpose", self.purpose)
        if not 0 < len(self.task) <= 64 or not self.task.isprintable():
            raise InvalidValueError(f"a task has a name of 1 to 64 characters, got {self.task!r:.80}")
        if len(self.settings) > LONGEST_SETTINGS:
            raise InvalidValueError(
                f"a study's settings have at most {LONGEST_SETTINGS} characters, got {len(self.settings)}"
            )
        if len({*self.invited}) != len(self.invited) or not self.least <= len(self.invited) <= MOST_INVITED:
            raise InvalidValueError(
                f"a study of at least {self.least} members invites so many different ones, got "
                f"{len(self.invited)}; invite more, or ask for fewer"
            )

    @property
    def author(self) -> bytes:
        """The proposer's address."""
        return self.invited[0]


@dataclass(frozen=True, slots=True, kw_only=True)
class Answer(Sparse, Document):
    """What the member `author` says on the proposal with this hash; a higher `number` is a later answer.

    An approval holds for a study of at `least` so many members, and has the `stake` that the scheme `sum`
    needs. The author accepts that the study's difference from an earlier one `exposes` the figures of these
    members, itself or others. If it `lowers` the proposal's least number, its own holds in place of that. It
    `invites` guests; a guest's answers name itself. It may add its share of `rules` to a risk model that has
    some. A document has these four keys only if they are set.
    """

    CONSTANTS: ClassVar = {"kind": "study answer"}
    ALWAYS: ClassVar = ("reason", "least", "stake")
    proposal: Hash
    author: Address
    number: int
    stance: Stance
    time: _Time
    reason: str = ""
    least: _Members = FEWEST_IN_STUDY
    stake: DeclaredSize | None = None
    exposes: tuple[Address, ...] = ()
    lowers: bool = False
    invites: tuple[Address, ...] = ()
    rules: tuple[Rule, ...] = ()

    def __post_init__(self) -> None:
        Document.__post_init__(self)
        _require_text("a reason", self.reason)
        require_range("the number of exposed members", len(self.exposes), 0, MOST_INVITED)
        require_range("the number of guests", len(self.invites), 0, MOST_GUESTS)
        for rule in self.rules:
            _require_text("a rule", f"{rule.modality}: {rule.label}")

    def fewest(self, proposal: StudyProposal) -> int:
        """Return the fewest members for which this approval holds."""
        return self.least if self.lowers else max(self.least, proposal.least)


@dataclass(frozen=True, slots=True)
class SignedProposal(Document):
    """A proposal with its author's signature."""

    proposal: StudyProposal
    signature: Signature

    def require_authentic(self) -> None:
        """Raise VerificationError unless the proposer has signed it."""
        _require_signed(self.proposal.federation, self.proposal, self.signature, self.proposal.author)


@dataclass(frozen=True, slots=True)
class SignedAnswer(Document):
    """An answer with its author's signature."""

    answer: Answer
    signature: Signature

    def require_authentic(self, proposal: StudyProposal) -> None:
        """Raise VerificationError unless an invitee or a guest has signed it, for this proposal."""
        answer = self.answer
        if answer.proposal != proposal.hash():
            raise VerificationError(f"the answer of {to_hex(answer.author)} is to another proposal")
        if answer.author not in (*proposal.invited, *answer.invites):
            raise VerificationError(f"{to_hex(answer.author)} is not invited to the study {proposal.name!r}")
        if len(answer.rules) > share_of(len(proposal.invited)):
            raise VerificationError(f"{to_hex(answer.author)} proposes more than its share of the rules")
        _require_signed(proposal.federation, answer, self.signature, answer.author)


@dataclass(frozen=True, slots=True)
class Charter(Document):
    """A proposal, and the approvals of the study's founding members by registry index."""

    CONSTANTS: ClassVar = {"kind": "study charter"}
    signed: SignedProposal
    approvals: tuple[SignedAnswer, ...]

    @property
    def proposal(self) -> StudyProposal:
        return self.signed.proposal

    @property
    def members(self) -> tuple[bytes, ...]:
        """The founding members' addresses by registry index."""
        return tuple(one.answer.author for one in self.approvals)

    @property
    def rules(self) -> tuple[tuple[Rule, ...], ...]:
        """The rules that each approval proposes."""
        return tuple(one.answer.rules for one in self.approvals)

    def require_authentic(self) -> None:
        """Raise VerificationError unless every member has approved the study with so many members."""
        proposal, members = self.proposal, self.members
        self.signed.require_authentic()
        guests = {*members} - {*proposal.invited}
        in_order = *(address for address in proposal.invited if address in members), *sorted(guests)
        if members != in_order or proposal.author not in members:
            raise VerificationError("a charter has the proposer and other invited members once, in order")
        for one in self.approvals:
            one.require_authentic(proposal)
            if one.answer.stance is not Stance.APPROVE:
                raise VerificationError(f"{to_hex(one.answer.author)} has not approved {proposal.name!r}")
            for guest in guests.difference(one.answer.invites):
                raise VerificationError(f"{to_hex(one.answer.author)} has not invited {to_hex(guest)}")
        least = max(one.answer.fewest(proposal) for one in self.approvals)
        if len(members) < least:
            raise VerificationError(
                f"{proposal.name!r} was approved for {least} members or more, and has {len(members)}"
            )


@dataclass(frozen=True, slots=True, kw_only=True)
class Start(Document):
    """An approver's word that the study with these `approvals` has this `contract`, since this `block`."""

    CONSTANTS: ClassVar = {"kind": "study start"}
    proposal: Hash
    approvals: tuple[SignedAnswer, ...]
    contract: Address
    block: int
    time: _Time


@dataclass(frozen=True, slots=True)
class SignedStart(Document):
    """A start with the signature of the founding member that has deployed the contract."""

    start: Start
    signature: Signature

    def author(self, proposal: StudyProposal) -> bytes:
        """Return the address that has signed it; VerificationError: the signature is malformed."""
        return recover_address(study_digest(proposal.federation, self.start), self.signature)

    def require_authentic(self, signed: SignedProposal) -> None:
        """Raise VerificationError unless its charter is authentic, and one of its members has signed it."""
        proposal = signed.proposal
        if self.start.proposal != proposal.hash():
            raise VerificationError(f"this is the start of another study than {proposal.name!r}")
        charter = Charter(signed, self.start.approvals)
        if (author := self.author(proposal)) not in charter.members:
            raise VerificationError(f"the start: signed by {to_hex(author)}, who has not approved the study")
        charter.require_authentic()


def study_digest(consortium: Federation, document: StudyProposal | Answer | Start) -> bytes:
    """Return the digest that the author of a document signs."""
    return typed_digest(consortium, STUDY_TYPE, document.hash())


def require_study_name(name: str) -> str:
    """Return a name that a study, and its folder, may have; InvalidValueError: it is none."""
    if not _NAME.fullmatch(name) or _DEVICE.fullmatch(name):
        raise InvalidValueError(
            f"a study's name has up to 40 small letters, digits and -, such as sepsis-2, and is no device's "
            f"such as nul; got {name!r:.80}"
        )
    return name


def _require_signed(
    consortium: Federation, document: StudyProposal | Answer, signature: bytes, author: bytes
) -> None:
    kind: type = type(document)
    require_signer(study_digest(consortium, document), signature, author, f"the {in_words(kind)}")


def _require_text(what: str, text: str) -> None:
    if len(text) > LONGEST_TEXT or not text.isprintable():
        raise InvalidValueError(
            f"{what} is one line of up to {LONGEST_TEXT} printable characters, got {text!r:.80}; rewrite it"
        )
