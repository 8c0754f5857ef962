"""One cohort, one roster: the journal's record of the rows and members behind a member's answers.

The scheme `sum` adds up the same rows many times, so it spends no values. Two totals would show a row or a
member by their difference, unless both have the same rows and members. Rules:
- the digest of the rows is in the journal before the first answer leaves, and none is given from other rows;
- until then an answer is only a commitment, and the rows may lose patients who withdraw. An answer from rows
  that have changed since is never opened, and a later round gets another;
- a journal without that digest, after a sum may have had this member, is in doubt. The member then sends
  nothing until it states that its rows are the same;
- the roster is in the journal before the first share leaves. None leaves for a roster that lacks one of its
  members, unless that one had agreed to a restart. One honest journal is enough: a sum needs everybody;
- a member sends nothing if the roster records an agreement that it has not given.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from ledgerfed.node.rounds.chain_view import ChainView
from ledgerfed.node.rounds.signing import Signing
from ledgerfed.node.rounds.task import OwnRows
from ledgerfed.node.training.answers import halted_by
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.document import Document
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.totals import DeclaredSize

if TYPE_CHECKING:
    from ledgerfed.store.journal import Journal

ROWS, MEMBERS = "cohort rows", "cohort members"
OFFERED: Final = "cohort offered"
"""The digests of the rows behind the member's commitments: numbered from 1, and under each one's round."""
_ONCE: Final = 1
"""The journal's round for a record that holds for all rounds."""
OTHER_ROWS: Final = (
    "this member's rows differ from those of its earlier answers, and the next total would show the "
    "difference; restore a backup, or bring the earlier rows back and delete any snapshot of the new ones. "
    "Then start the node again"
)
IN_DOUBT: Final = (
    "this node's directory is newer than the member's earlier answers, so it cannot tell whether the rows "
    "are the same; restore a later backup, or, if no row has changed, start it with the option same_rows=true"
    " (in a study: `ledgerfed study approve NAME TABLE --option same_rows=true`)"
)
NOT_AGREED: Final = (
    "the roster says that this member agrees to a restart without it, and its options do not; to agree, "
    "start the node with the option allow_restart=true, or else ask the founder to found again"
)
NOT_NAMED: Final = (
    "the roster says that this member consents to be named beside its own estimates, and its options do not; "
    "to consent, give the option named=true, or else leave the study"
)


@dataclass(frozen=True, slots=True)
class _Shown(Document):
    """The roster to which the member's first share went."""

    stakes: tuple[DeclaredSize, ...]

    def missed_in(self, config: FederationConfig) -> tuple[int, ...]:
        """Return the members that a configuration lacks, and that had not agreed to a restart."""
        bound = (index for index, stake in enumerate(self.stakes) if stake.size and not stake.allows_restart)
        return tuple(index for index in bound if index not in config.summands)


class Cohort:
    """Holds a member to the `rows` and to the roster of its first answer; None stands for any rows."""

    def __init__(self, chain: ChainView, signing: Signing, rows: OwnRows | None) -> None:
        self._chain = chain
        self._signing = signing
        self._rows = rows
        self._digest = b"" if rows is None else rows.digest

    def refusal(self) -> str | None:
        """Return why the member gives no answer now, with the remedy; None if it may."""
        if (rows := self._rows) is None:
            return None
        view = self._chain.view
        if missed := self._missed():
            return halted_by(missed, self._chain.name)
        if self._chain.config.roster[self._chain.index].allows_restart and not rows.allows_restart:
            return NOT_AGREED
        if self._chain.config.roster[self._chain.index].is_named and not rows.is_named:
            return NOT_NAMED
        kept = self._signing.recalled(ROWS, b"", _ONCE)
        if kept is not None:
            return None if kept == self._digest or kept == rows.released_digest() else OTHER_ROWS
        # A sum can be given up without this member's answer, as a journal that was kept throughout shows.
        is_kept_throughout = bool(self._offers()) and self._signing.restored() is None
        may_have_answered = bool(view.certified or (view.given_up and not is_kept_throughout))
        return IN_DOUBT if may_have_answered and not rows.are_as_before else None

    def note_answer(self) -> None:
        """Write down from which rows an answer was made; called before the member commits to it."""
        if self._rows is None:
            return
        offers = self._offers()
        if offers[-1:] != [self._digest]:
            self._signing.record(OFFERED, b"", self._digest, len(offers) + 1)
        if self._signing.recalled(OFFERED, self._chain.view.opened_at) is None:
            self._signing.record(OFFERED, self._chain.view.opened_at, self._digest)
        if self._rows.settle is None:
            self.bind_rows()

    def bind_rows(self) -> None:
        """Make the rows final, and write their digest to the journal; called before an answer leaves."""
        if self._rows is None or self._signing.recalled(ROWS, b"", _ONCE) is not None:
            return
        if self._rows.settle is not None:
            self._digest = self._rows.settle()
        self._signing.record(ROWS, b"", self._digest, _ONCE)

    def is_answer_current(self) -> bool:
        """Return whether the member's last answer was made from the rows that it has now."""
        if self._rows is None:
            return True
        if offers := self._offers():
            return offers[-1] == self._digest
        return self._signing.recalled(ROWS, b"", _ONCE) is not None  # a release that noted no offers

    def may_open(self) -> bool:
        """Bind the rows, and return whether the answer to which the member has committed is from them."""
        self.bind_rows()
        # A chain that goes back to an earlier branch brings back the commitment of that branch's round.
        of_this_round = self._signing.recalled(OFFERED, self._chain.view.opened_at)
        return self.is_answer_current() and of_this_round in (None, self._digest)

    def bind_roster(self) -> bool:
        """Write the roster to the journal if it has none; return whether shares may go to the present one."""
        if self._rows is not None and self._signing.recalled(MEMBERS, b"", _ONCE) is None:
            self._signing.record(MEMBERS, b"", _Shown(self._chain.config.roster).to_bytes(), _ONCE)
        return not self._missed()

    def _offers(self) -> list[bytes]:
        offers: list[bytes] = []
        while (digest := self._signing.recalled(OFFERED, b"", len(offers) + 1)) is not None:
            offers.append(digest)
        return offers

    def _missed(self) -> tuple[int, ...]:
        data = self._signing.recalled(MEMBERS, b"", _ONCE)
        return () if data is None else _Shown.from_bytes(data).missed_in(self._chain.config)


def has_shown(journal: Journal, federation: Federation) -> bool:
    """Return whether a share of this journal's member may have left."""
    return bool(journal.steps(federation, MEMBERS))
