"""The opener of a committee member: it signs the roster, publishes its share of the sum, and opens the sum.

Rules:
- the roster follows from the receipts under the anchored root, so honest holders find the same one;
- a holder signs one roster for a batch, ever. The journal keeps it by the batch's terms, not by the
  transcript: on another branch of the chain, a second roster would open a second sum;
- its share of the sum leaves only once a quorum of different holders has signed that roster. Two quorums have
  an honest holder in common, so no other sum over these entries can be opened;
- if the signatures are split, the round runs out, and the batch is given up.
"""

from __future__ import annotations

from collections import defaultdict, deque
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from typing import Final

from ledgerfed.consensus.secagg import open_sum, valid_parts
from ledgerfed.consensus.secure.roster import roster_of
from ledgerfed.errors import InvalidValueError, VerificationError
from ledgerfed.node.rounds.context import NodeContext
from ledgerfed.node.rounds.messages import PART, VOTE
from ledgerfed.node.rounds.secure.batches import Batch, Batches
from ledgerfed.node.rounds.secure.holder import Holder
from ledgerfed.node.rounds.secure.spending import Spendings
from ledgerfed.protocol.document import Document
from ledgerfed.protocol.entry import decode_entry
from ledgerfed.protocol.hashing import Hash
from ledgerfed.protocol.opened_sum import OpenedSum, Part, RosterVote, part_digest, roster_digest, roster_hash
from ledgerfed.protocol.quorum import quorum
from ledgerfed.protocol.signature import recover_address
from ledgerfed.store.shares import ShareStore

ROSTER: Final = "roster"
OWN_PART: Final = "part"


@dataclass(frozen=True, slots=True)
class _Roster(Document):
    """Members, ascending, and the hashes of their entries."""

    members: tuple[int, ...]
    entries: tuple[Hash, ...]

    @property
    def by_member(self) -> dict[int, bytes]:
        return dict(zip(self.members, self.entries, strict=True))

    @property
    def name(self) -> bytes:
        return roster_hash([*self.by_member.items()])


@dataclass(slots=True, eq=False)
class _Checked:
    """The signed parts of one batch, by holder: those that are `right`, and those that are `false`."""

    batch: bytes = b""
    right: dict[int, Part] = field(default_factory=dict)
    false: dict[int, Part] = field(default_factory=dict)


class Opener:
    """Leads from the anchored receipts to the opened sum, which it puts into the evidence pool."""

    def __init__(
        self, node: NodeContext, shares: ShareStore, batches: Batches, spendings: Spendings, holder: Holder
    ) -> None:
        self._node = node
        self._chain = node.chain
        self._signing = node.signing
        self._shares = shares
        self._batches = batches
        self._spendings = spendings
        self._holder = holder
        self._votes: defaultdict[int, deque[RosterVote]] = defaultdict(partial(deque, maxlen=2))
        self._parts: dict[int, Part] = {}
        self._checked = _Checked()
        self._awaited: tuple[Batch, _Roster] | None = None  # the roster that lacked votes at the last step
        for topic in (VOTE, PART):
            node.ports.transport.subscribe(topic, node.index)

    def listen(self) -> None:
        """Keep each holder's newest votes and part; their signatures are checked when they are used."""
        node = self._node
        most = self._node.inbox.max_evidence_bytes()
        for topic, kind in ((VOTE, RosterVote), (PART, Part)):
            for message in node.ports.transport.receive(topic, node.index):
                wanted = self._chain.is_validator and message.sender in self._chain.config.committee
                if wanted and len(message.data) <= most:
                    with suppress(InvalidValueError):
                        self._take(message.sender, kind.from_bytes(message.data))

    def while_scored(self) -> None:
        """Take the next step that is possible."""
        batch = self._batches.current()
        pool = self._node.inbox.pool
        roster = self._roster(batch)
        if roster is None:
            return
        self._vote(batch, roster)
        votes = self._signed(batch)
        if not _has_quorum(batch, roster, votes):
            self._awaited = batch, roster
            return
        self._awaited = None
        self._publish_part(batch, roster)
        if pool.opened is None and self._node.timing.may_propose():
            pool.opened = self._open(batch, roster, votes)

    def has_awaited_votes(self) -> bool:
        """Return whether the votes have come that this holder's part was waiting for."""
        if self._awaited is None:
            return False
        batch, roster = self._awaited
        return _has_quorum(batch, roster, self._signed(batch))

    def forget(self, before: int) -> None:
        """Erase this holder's parts, but for the last batch's: its certificate can still be overturned."""
        self._awaited = None
        self._shares.erase(OWN_PART, before - 1)

    def _take(self, sender: int, item: RosterVote | Part) -> None:
        if item.index != sender:
            return
        if isinstance(item, Part):
            self._parts[sender] = item
        elif item not in self._votes[sender]:
            self._votes[sender].append(item)

    def _roster(self, batch: Batch) -> _Roster | None:
        """Return the roster that this holder has signed, or signs now; None if there is none yet."""
        data = self._signing.recalled(ROSTER, batch.name, batch.number)
        if data is None:
            found = self._anchored() if self._spendings.knows_votes(batch.number) else None
            if found is None:
                return None
            data = self._signing.remembered(ROSTER, batch.name, found.to_bytes, batch.number)
        return _Roster.from_bytes(data)

    def _anchored(self) -> _Roster | None:
        pool = self._node.inbox.pool
        due = {item.index for item in pool.scored or ()} - self._chain.view.discredited
        if pool.scored is not None and due <= pool.reveals.keys():
            members = roster_of(self._chain.config, pool.reveals.values())
            if members and pool.openings.keys() >= set(members):
                return _Roster(members, tuple(pool.openings[index].update_hash for index in members))
        self._node.listener.find_missing("question for the receipts")
        return None

    def _vote(self, batch: Batch, roster: _Roster) -> None:
        key = f"vote in {batch.name.hex()}"
        if self._node.publisher.is_due(key):
            digest = roster_digest(self._chain.view.federation, batch.name, roster.name)
            vote = RosterVote(self._chain.index, roster.name, self._signing.signer.sign_digest(digest))
            self._take(vote.index, vote)
            if self._node.publisher.publish_with_backoff(VOTE, key, vote.to_bytes()):
                self._node.reporter.report("roster", f"{len(roster.members)} members in batch {batch.number}")

    def _signed(self, batch: Batch) -> list[RosterVote]:
        """Return the votes that their holders have signed for this batch, by ascending index.

        A holder can have two among them, also for one roster.
        """
        digest = partial(roster_digest, self._chain.view.federation, batch.name)
        votes = (vote for index in sorted(self._votes) for vote in self._votes[index])
        return [vote for vote in votes if _is_by(batch, vote.index, digest(vote.roster), vote.signature)]

    def _publish_part(self, batch: Batch, roster: _Roster) -> None:
        key = f"part in {batch.name.hex()}"
        if not self._node.publisher.is_due(key):
            return
        share = self._shares.get(OWN_PART, batch.number, batch.name + roster.name)
        if share is None and (share := self._holder.share_of_sum(batch, roster.by_member)):
            self._shares.put(OWN_PART, batch.number, batch.name + roster.name, share)
        if share:
            digest = part_digest(self._chain.view.federation, batch.name, roster.name, share)
            part = Part(self._chain.index, share, self._signing.signer.sign_digest(digest))
            self._take(part.index, part)
            relayer = self._chain.view.turns[0]  # the others open the sum only after a quarter of the window
            if self._node.publisher.publish_with_backoff(PART, key, part.to_bytes(), relayer):
                self._node.reporter.report("part")

    def _open(self, batch: Batch, roster: _Roster, votes: list[RosterVote]) -> OpenedSum | None:
        """Return the sum once enough right parts are here."""
        checked = self._check_parts(batch, roster)
        if not batch.openers.is_met(checked.right):
            return None
        total, blinding = open_sum(batch.terms, {batch.seat(i): p.share for i, p in checked.right.items()})
        signers = {vote.index: vote for vote in votes if vote.roster == roster.name}
        second = {vote.index: vote for vote in votes if vote.index in signers and vote.roster != roster.name}
        false = tuple(part for _, part in sorted(checked.false.items()))
        return OpenedSum(
            roster=roster.members,
            votes=tuple(signers.values()),
            total=total,
            blinding=blinding,
            double_votes=tuple(second.values()),
            false_parts=false,
        )

    def _check_parts(self, batch: Batch, roster: _Roster) -> _Checked:
        if self._checked.batch != batch.name:
            self._checked = _Checked(batch.name)
        checked = self._checked
        digest = partial(part_digest, self._chain.view.federation, batch.name, roster.name)
        new = {
            batch.seat(index): part
            for index, part in self._parts.items()
            if index not in checked.right | checked.false
            and len(part.share) == batch.terms.share_bytes
            and _is_by(batch, index, digest(part.share), part.signature)
        }
        may_open = batch.openers.is_met([*checked.right, *(part.index for part in new.values())])
        if may_open and new and (publics := self._publics(roster)):
            right = valid_parts(batch.terms, publics, {seat: part.share for seat, part in new.items()})
            for seat, part in new.items():
                judged = checked.right if seat in right else checked.false
                judged[part.index] = part
        return checked

    def _publics(self, roster: _Roster) -> dict[int, bytes]:
        """Return the public parts of the roster's entries; none while one is missing in this round."""
        openings = self._node.inbox.pool.openings
        fetcher = self._node.fetcher
        for index, entry in roster.by_member.items():
            if (
                index not in openings
                or openings[index].update_hash != entry
                or not fetcher.has_payload(entry)
            ):
                return {}
        return {
            i: decode_entry(fetcher.fetch(entry), openings[i]).public for i, entry in roster.by_member.items()
        }


def _has_quorum(batch: Batch, roster: _Roster, votes: list[RosterVote]) -> bool:
    return quorum(batch.holders).is_met(vote.index for vote in votes if vote.roster == roster.name)


def _is_by(batch: Batch, index: int, digest: bytes, signature: bytes) -> bool:
    try:
        return recover_address(digest, signature) == batch.holders.get(index)
    except VerificationError:
        return False
