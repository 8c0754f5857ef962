"""The journal's record of the values that a member has put into secure sums.

Rules:
- an entry's values are in the journal before its first share leaves. They stay spent whether or not a sum is
  certified: one may have been opened in a round that aborted, or on another branch of the chain;
- a journal that may lack such a record counts all of the member's present values as spent. That is one which
  comes from a backup, one which lacks an entry of this member on a certified roster, and a new one if a batch
  was given up since the member joined;
- such a journal may lack a signed roster too, so its holder signs none for a batch that has begun. Among two
  or three holders it does: all must sign a roster, so one other journal rules a second one out, and without
  its signature the others' values would be spent for nothing;
- for a batch that was given up and has no record, the values that the member would send next count as spent.
  It may have sent them before its directory was reset to a snapshot, which nothing else would show;
- in fits by descent, a spent value has one more use, and a journal in doubt counts every fit so far.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import count
from typing import Final

from ledgerfed.node.rounds.archive import Archive
from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.reporting import ALL_SPENT, Reporter
from ledgerfed.node.rounds.signing import Signing
from ledgerfed.node.training.spent import Span, Spent
from ledgerfed.node.training.sum_task import is_repeated
from ledgerfed.protocol.document import Document
from ledgerfed.protocol.hashing import EMPTY, Hash, word
from ledgerfed.protocol.sums import Signed

SPENT: Final = "spent"
KEPT_SINCE: Final = "sums kept since"
_UNKNOWN: Final = b"\xff" * 32
"""Stands for an entry that the member may have sent in a batch that was given up."""


@dataclass(frozen=True, slots=True)
class Spending(Document):
    """The spans behind the entry whose payload has this hash, in a `batch`.

    With an EMPTY `entry` they are all that the member had when its journal came into doubt, after so many
    `restores`.
    """

    batch: int
    entry: Hash
    subjects: tuple[str, ...]
    firsts: tuple[Signed, ...]
    lasts: tuple[Signed, ...]
    restores: int = 0

    @classmethod
    def of(cls, batch: int, entry: bytes, spans: tuple[Span, ...], restores: int = 0) -> Spending:
        """Return the record of these spans."""
        return cls(
            batch=batch,
            entry=entry,
            subjects=tuple(span.subject for span in spans),
            firsts=tuple(span.first for span in spans),
            lasts=tuple(span.last for span in spans),
            restores=restores,
        )

    @property
    def spans(self) -> tuple[Span, ...]:
        return tuple(map(Span, self.subjects, self.firsts, self.lasts))


class Spendings:
    """What the member has `spent`.

    `everything` returns the spans of all its present values, and `upcoming` those of its next batch.
    """

    def __init__(
        self,
        chain: ChainView,
        signing: Signing,
        archive: Archive,
        reporter: Reporter,
        everything: Callable[[], tuple[Span, ...]],
        upcoming: Callable[[Spent], tuple[Span, ...]],
    ) -> None:
        self._chain = chain
        self._signing = signing
        self._archive = archive
        self._reporter = reporter
        self._everything = everything
        self._upcoming = upcoming
        self._records = list(self._read())
        self._spent = Spent().plus(span for record in self._records for span in record.spans)
        self._checked: tuple[bytes, bool] | None = None
        self._note_doubt()

    def spent(self) -> Spent:
        """Return the values that may have been in a sum; NotFoundError: a document has not arrived."""
        now = self._chain.view.opened_at, self._signing.silent
        if self._checked != now:
            self._check()
            self._checked = now
        return self._spent

    def allows(self, spending: Spending) -> bool:
        """Return whether an entry's shares may leave: they have before, or none of its values is spent."""
        spent = self.spent()
        return spending in self._records or not is_repeated(self._chain.config, spent, spending.spans)

    def has(self, spending: Spending) -> bool:
        """Return whether a record is in the journal, so that shares of its entry may have left."""
        return spending in self._records

    def add(self, spending: Spending) -> None:
        """Write a record to the journal, unless it is there."""
        if spending not in self._records:
            self._signing.record(SPENT, b"", spending.to_bytes(), len(self._records) + 1)
            self._records.append(spending)
            self._spent = self._spent.plus(spending.spans)
            self._note_doubt()

    def knows_votes(self, batch: int) -> bool:
        """Return whether a roster of a batch may be signed, if the journal holds none."""
        self.spent()
        if self._chain.config.is_unanimous:
            return True
        since = self._signing.recalled(KEPT_SINCE, b"", 1)
        doubted = max((record.batch for record in self._records if record.entry == EMPTY), default=0)
        return since is not None and int.from_bytes(since) <= batch and doubted < batch

    def _note_doubt(self) -> None:
        """Let the node say why it has no batch, until it has sent one again."""
        known = [record for record in self._records if record.entry != _UNKNOWN]
        is_in_doubt = bool(known) and known[-1].entry == EMPTY and bool(known[-1].subjects)
        if is_in_doubt and not self._chain.config.has_descent:
            why = "its directory was restored or replaced, so all its earlier values count as spent"
            self._reporter.hindered(ALL_SPENT, why)
        else:
            self._reporter.unhindered(ALL_SPENT)

    def _check(self) -> None:
        view = self._chain.view
        restored = self._signing.restored()
        batch = view.batch_of(view.round)
        restores = restored.number if restored else 0
        joined = next(epoch.round for epoch in view.epochs if self._chain.index < len(epoch.members))
        is_new = not self._signing.silent and self._signing.recalled(KEPT_SINCE, b"", 1) is None
        if restores > max((record.restores for record in self._records), default=0):
            self._spend_everything(batch, restores, "comes from a backup")
        elif self._lacks_an_entry(joined) or (is_new and any(number >= joined for number in view.given_up)):
            self._spend_everything(batch, restores, "is newer than the member's earlier sums")
        for lost in (view.batch_of(number) for number in view.given_up if number >= joined):
            if lost > max((record.batch for record in self._records), default=0):
                self.add(Spending.of(lost, _UNKNOWN, self._upcoming(self._spent)))
        if is_new:
            self._signing.record(KEPT_SINCE, b"", word(batch + (view.batch_of(joined) < batch)), 1)

    def _lacks_an_entry(self, joined: int) -> bool:
        """Return whether a roster since the newest record has an entry of this member that none names."""
        view = self._chain.view
        own_index = self._chain.index
        newest = max((record.batch for record in self._records), default=0)
        known = {record.entry for record in self._records}
        for done in reversed(view.certified):
            if done.round < joined or view.batch_of(done.round) < newest:
                break
            sums = self._archive.manifest(done.manifest).sums
            if sums is not None and own_index in sums.roster:
                openings = self._archive.evidence(done.manifest).openings
                if any(o.index == own_index and o.update_hash not in known for o in openings):
                    return True
        return False

    def _spend_everything(self, batch: int, restores: int, why: str) -> None:
        spans = self._everything()
        self.add(Spending.of(batch, EMPTY, spans, restores))
        if not spans:
            return
        follows = "none of the present ones will be sent, only those that come from now on"
        if self._chain.config.has_descent:
            follows = "each present subject counts as used in every fit so far"
        said = f"this node's directory {why}, so it cannot tell which values have been in a sum; {follows}"
        self._reporter.report("note", said)

    def _read(self) -> Iterator[Spending]:
        for place in count(1):
            data = self._signing.recalled(SPENT, b"", place)
            if data is None:
                return
            yield Spending.from_bytes(data)
