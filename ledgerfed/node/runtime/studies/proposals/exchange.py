"""Brings the signed documents of all studies to all members of the consortium, also after an absence.

Rules:
- a node publishes an inventory, one hash for each study, and fetches the studies in which another's differs.
  It fetches no state of a study twice, and does not hurry to publish one that another member has published;
- of a study that it knows, a node names the documents that it has, and gets only the others;
- in a crowd, inventories pass through the committee (`inventory_relay`);
- a document counts by its author's signature, whoever brings it;
- a start counts for its author once another member holds it. Until then it gives way to one that is in use,
  or else to the oldest: a node that was away cannot split the study with a contract that nobody has heard of.
  A second start that may still give way is no fault;
- a proposal counts if all whom it names are, or were, members; and of one proposer, MOST_OPEN that have not
  started or been withdrawn;
- of one proposer's studies that this site has not approved, it keeps MOST_KEPT, with MOST_SETTINGS together;
- one member gets MOST_FETCHES and about FETCH_SECONDS in a poll, and MOST_REFUSALS of its faults are told;
- an inventory is worked off once, so two nodes that cannot agree do not keep asking each other.
"""

from __future__ import annotations

import os
import time
from collections import Counter
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Final

from ledgerfed.errors import ConflictError, InvalidValueError, VerificationError, WaitTimeoutError
from ledgerfed.membership.federation_file import FOUNDED
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.record import Stage, StudyRecord
from ledgerfed.node.runtime.repeating import Repeater
from ledgerfed.node.runtime.storage.directory import JOINED, require_founded
from ledgerfed.node.runtime.studies.proposals.inventory_relay import InventoryRelay
from ledgerfed.protocol.charter import SignedAnswer, SignedProposal, SignedStart
from ledgerfed.protocol.document import Document, Record
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import Hash, keccak
from ledgerfed.transport import InProcessTransport

INVENTORY: Final = "study inventory"
DOSSIER: Final = "study dossier"
LONGEST_PAUSE: Final = 120.0
MOST_OPEN: Final = 64
MOST_KEPT: Final = 256
MOST_SETTINGS: Final = 1 << 24
"""Characters."""
MOST_FETCHES: Final = 16
FETCH_SECONDS: Final = 1.0
"""From one member in one poll, so that a long inventory or slow answers hold up no other."""
LONGEST_INVENTORY: Final = 1 << 22
"""Bytes: some 25,000 studies."""
MOST_REFUSALS, LONGEST_REFUSAL = 16, 300
_HASH_BYTES, _MARK_BYTES = 32, 16
"""A question names the proposal by its hash, and each document that the asker has by the start of one."""
_REFUSED: Final = (InvalidValueError, VerificationError, ConflictError)


@dataclass(frozen=True, slots=True)
class _Holding(Record):
    proposal: Hash
    documents: Hash


@dataclass(frozen=True, slots=True)
class _Inventory(Document):
    """The studies that a node holds; `run` is another after each of its starts."""

    run: Hash
    studies: tuple[_Holding, ...]


@dataclass(frozen=True, slots=True)
class _Dossier(Document):
    signed: SignedProposal
    answers: tuple[SignedAnswer, ...]
    start: SignedStart | None


@dataclass(frozen=True, slots=True)
class _Supplement(Document):
    """The part of a dossier that the asker lacks."""

    answers: tuple[SignedAnswer, ...]
    start: SignedStart | None


class StudyExchange:
    """Exchanges the `book` of the consortium's member `index`; `on_refused` gets a sender and its fault."""

    def __init__(
        self,
        book: StudyBook,
        transport: InProcessTransport,
        *,
        consortium: Federation,
        index: int,
        on_refused: Callable[[int, Exception], None],
    ) -> None:
        self._book, self._transport = book, transport
        self._consortium, self._index, self._on_refused = consortium, index, on_refused
        self._run = os.urandom(32)
        self._repeater = Repeater(transport, INVENTORY, index, LONGEST_PAUSE)
        self._relay = InventoryRelay(transport, INVENTORY, index)
        self.committee: Collection[int] = ()
        """The consortium's validators."""
        self._records: list[StudyRecord] | None = None
        self._held: Mapping[bytes, tuple[_Holding, StudyRecord]] = {}
        self._inventory = b""
        self._heard: dict[int, _Inventory] = {}
        self._wanted: dict[int, list[_Holding]] = {}
        self._had: set[_Holding] = set()
        self._members: Collection[bytes] = ()
        self._refusals, self._turn = Counter[int](), 0
        self._told: set[tuple[int, str]] = set()
        transport.subscribe(INVENTORY, index)
        transport.serve(index, DOSSIER, self._serve)

    def look(self, members: Collection[bytes]) -> list[StudyRecord]:
        """Publish, listen and fetch once, and return all studies; `members` are all that ever were."""
        if members != self._members:  # a proposal may have named one that was not known yet
            self._members, self._had = members, set()
            self._wanted = {sender: [*heard.studies] for sender, heard in self._heard.items()}
        self._take_stock()
        self._announce()
        for message in self._transport.receive(INVENTORY, self._index):
            self._hear(message.sender, message.data)
        for sender in [*self._wanted]:
            with suppress(WaitTimeoutError):  # the next poll asks again
                self._fetch(sender)
        records = self._take_stock()
        self._announce()
        return records

    @property
    def is_fetching(self) -> bool:
        """Whether another member has listed documents that the next `look` asks for."""
        return bool(self._wanted)

    def pause(self) -> float:
        """Return the seconds until this node repeats its inventory."""
        return self._repeater.pause() if self._transport.crowd_factor == 1 else LONGEST_PAUSE

    def _announce(self) -> None:
        if self._transport.crowd_factor > 1:
            self._relay.say(self._inventory, self._records or (), self.committee)
            return
        heard = {holding for inventory in self._heard.values() for holding in inventory.studies}
        self._repeater.say(self._inventory, is_known=all(one in heard for one, _ in self._held.values()))

    def caught_up(self) -> set[int]:
        """Return the members whose documents this node has, as their last inventories list them."""
        return self._heard.keys() - self._wanted.keys()

    def is_shared(self, record: StudyRecord, own: bytes, members: Sequence[bytes]) -> bool:
        """Ask one more member whether it holds the start that `own` has signed; `members` are by index."""
        heard = sorted(index for index in self._heard if index < len(members) and members[index] != own)
        if record.start is None or not heard:
            return False
        self._turn += 1
        asked = heard[self._turn % len(heard)]
        ours, theirs = record.start, self._start_at(asked, record)
        if theirs is None or theirs.start == ours.start:
            return theirs is not None
        held = {members[index]: self._start_at(index, record) for index in heard if index != asked}
        starts = {holder: one for holder, one in (held | {members[asked]: theirs, own: ours}).items() if one}
        in_use = [one for holder, one in starts.items() if one.author(record.proposal) != holder]
        if (first := min(in_use or starts.values(), key=_age)).start != ours.start:
            self._book.add_start(self._book.drop_start(record), first)
        return False

    def _start_at(self, member: int, record: StudyRecord) -> SignedStart | None:
        """Return the start that a member holds; None also if it does not answer, or not soundly."""
        try:
            data = self._transport.request(member, DOSSIER, record.proposal.hash(), self._index)
            if (start := _Dossier.from_bytes(data).start if data else None) is not None:
                start.require_authentic(record.signed)
        except WaitTimeoutError:
            return None
        except _REFUSED as error:
            self._refuse(member, error)
            return None
        return start

    def _take_stock(self) -> list[StudyRecord]:
        records = [*self._book.read().values()]
        if records != self._records:
            holdings = [_holding(record) for record in records]
            self._records = records
            self._had = {one for one in self._had if one.proposal in self._held} | {*holdings}
            self._held = {one.proposal: (one, record) for one, record in zip(holdings, records, strict=True)}
            self._inventory = _Inventory(self._run, tuple(holdings)).to_bytes()
        return records

    def _hear(self, sender: int, data: bytes) -> None:
        try:
            if len(data) > LONGEST_INVENTORY:
                raise InvalidValueError(f"an inventory has at most {LONGEST_INVENTORY} bytes")
            theirs = _Inventory.from_bytes(data)
        except InvalidValueError as error:
            self._refuse(sender, error)
            return
        if theirs == self._heard.get(sender):
            return
        has_started = sender not in self._heard or self._heard[sender].run != theirs.run
        if has_started and self._transport.crowd_factor > 1:
            self._relay.welcome(sender, self._inventory, self.committee, has_studies=bool(theirs.studies))
        self._heard[sender], self._wanted[sender] = theirs, [*theirs.studies]
        if not {holding for holding, _ in self._held.values()} <= {*theirs.studies}:
            self._repeater.again()

    def _fetch(self, sender: int) -> None:
        wanted, fetches, due = self._wanted[sender], 0, time.monotonic() + FETCH_SECONDS
        while wanted and fetches < MOST_FETCHES and time.monotonic() < due:
            holding = wanted[-1]
            held = self._held.get(holding.proposal)
            if held is None or not (holding == held[0] or holding in self._had):
                fetches += 1
                try:
                    if (dossier := self._request(sender, holding.proposal)) is not None:
                        self._keep(dossier, sender)
                except _REFUSED as error:
                    self._refuse(sender, error)
                self._take_stock()
            wanted.pop()
        if not wanted:
            del self._wanted[sender]

    def _request(self, member: int, proposal: bytes) -> _Dossier | None:
        """Return a member's dossier, or what this node lacks of it.

        Return None if the member has just started again and has none yet; it then sends a new inventory.
        """
        held = self._held.get(proposal)
        if held is None:
            data = self._transport.request(member, DOSSIER, proposal, self._index)
            return _Dossier.from_bytes(data) if data else None
        record = held[1]
        marks = b"".join(digest[:_MARK_BYTES] for digest in (proposal, *_hashes(record)))
        data = self._transport.request(member, DOSSIER, proposal + marks, self._index)
        if not data:
            return None
        lacking = _Supplement.from_bytes(data)
        return _Dossier(record.signed, lacking.answers, lacking.start)

    def _refuse(self, sender: int, error: Exception) -> None:
        """Tell a fault; its sender chooses part of the words, and must not fill the log with them."""
        said = str(error)[:LONGEST_REFUSAL]
        if (sender, said) not in self._told and self._refusals[sender] < MOST_REFUSALS:
            self._told.add((sender, said))
            self._refusals[sender] += 1
            self._on_refused(sender, InvalidValueError(said))

    def _keep(self, dossier: _Dossier, sender: int) -> None:
        book, proposal = self._book, dossier.signed.proposal
        if (held := self._held.get(proposal.hash())) is not None:
            folder = held[1].folder
        elif any(name == proposal.name for name in book.damaged):  # a second folder would hide the first
            return
        else:
            self._require_welcome(dossier)
            with book.draft() as draft:
                folder = book.add_proposal(dossier.signed, draft).folder
        before = record = book.record_in(folder)
        hosts_first = sorted(dossier.answers, key=lambda one: one.answer.author not in proposal.invited)
        known = {one.answer.hash() for one in record.answers}
        if before.start is None and dossier.start is not None:
            # The start's own file will hold its approvals. Those that name guests let the guests answer.
            known |= {one.answer.hash() for one in dossier.start.start.approvals if not one.answer.invites}
        for answer in hosts_first:  # before the start: one who has left must not look like a member meanwhile
            if answer.answer.hash() not in known and answer.answer.author in self._members:
                with suppress(ConflictError):  # its author has said too much, which must not silence others
                    book.add_answer(record, answer)
                    record = replace(record, answers=(*record.answers, answer))
        if dossier.start is not None and not self._may_heal(before, dossier.start, sender):
            book.add_start(before, dossier.start)  # only a withdrawal that was known before counts against it

    def _may_heal(self, record: StudyRecord, theirs: SignedStart, sender: int) -> bool:
        """Return whether two members have signed a start each, and this one or the sender can give way."""
        if record.start is None or record.start.start == theirs.start:
            return False
        theirs.require_authentic(record.signed)
        addresses = dict(enumerate(require_founded(self._book.home).addresses))
        first, second = record.start.author(record.proposal), theirs.author(record.proposal)
        is_unused = first == addresses.get(self._index) and not (record.folder / FOUNDED).exists()
        return first != second and (is_unused or second == addresses.get(sender))

    def _require_welcome(self, dossier: _Dossier) -> None:
        proposal = dossier.signed.proposal
        if proposal.federation != self._consortium or not {*proposal.invited} <= {*self._members}:
            raise VerificationError(f"the proposal {proposal.name!r} is not among this consortium's members")
        own = [record for _, record in self._held.values() if record.proposal.author == proposal.author]
        if dossier.start is None and sum(record.stage is Stage.PROPOSED for record in own) >= MOST_OPEN:
            raise ConflictError(f"the proposer of {proposal.name!r} has {MOST_OPEN} open proposals already")
        idle = [one.proposal for one in own if not (one.is_erased or (one.folder / JOINED).exists())]
        if len(idle) >= MOST_KEPT or sum(len(one.settings) for one in (*idle, proposal)) > MOST_SETTINGS:
            raise ConflictError(
                f"this site keeps {len(idle)} studies by the proposer of {proposal.name!r} that it has not "
                "approved, and takes no more; let another member propose it"
            )

    def _serve(self, _sender: int, question: bytes) -> bytes:
        if (held := self._held.get(question[:_HASH_BYTES])) is None:
            return b""
        record = held[1]
        if len(question) == _HASH_BYTES:
            return _Dossier(record.signed, record.answers, record.start).to_bytes()
        has = {question[at : at + _MARK_BYTES] for at in range(_HASH_BYTES, len(question), _MARK_BYTES)}
        answers = tuple(one for one in record.answers if one.answer.hash()[:_MARK_BYTES] not in has)
        lacks_start = record.start is not None and record.start.start.hash()[:_MARK_BYTES] not in has
        return _Supplement(answers, record.start if lacks_start else None).to_bytes()


def _age(signed: SignedStart) -> tuple[int, bytes]:
    return signed.start.block, signed.start.contract


def _hashes(record: StudyRecord) -> list[bytes]:
    """Return the hashes of a study's answers, and of its start."""
    hashes = [one.answer.hash() for one in record.answers]
    if record.start is not None:
        hashes.append(record.start.start.hash())
    return hashes


def _holding(record: StudyRecord) -> _Holding:
    return _Holding(record.proposal.hash(), keccak(b"".join(_hashes(record))))
