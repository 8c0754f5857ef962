"""One cohort, one roster: the journal's record of the rows and members behind a member's answers.

The scheme `sum` adds up the same rows many times, so it spends no values. Two totals would show a row or a
member by their difference, unless both have the same rows and members. Rules:
- the digest of the rows is in the journal before the first answer, and none is given from other rows;
- a journal without that record, after a sum has had this member, is in doubt. The member then sends nothing
  until it states that its rows are the same;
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
            return None if kept == rows.digest or kept == rows.released_digest() else OTHER_ROWS
        has_answered = bool(view.certified or view.given_up)
        return IN_DOUBT if has_answered and not rows.are_as_before else None

    def bind_rows(self) -> None:
        """Write the digest to the journal; called before an answer is made, when there is no `refusal`."""
        if self._rows is not None and self._signing.recalled(ROWS, b"", _ONCE) is None:
            self._signing.record(ROWS, b"", self._rows.digest, _ONCE)

    def bind_roster(self) -> bool:
        """Write the roster to the journal if it has none; return whether shares may go to the present one."""
        if self._rows is not None and self._signing.recalled(MEMBERS, b"", _ONCE) is None:
            self._signing.record(MEMBERS, b"", _Shown(self._chain.config.roster).to_bytes(), _ONCE)
        return not self._missed()

    def _missed(self) -> tuple[int, ...]:
        data = self._signing.recalled(MEMBERS, b"", _ONCE)
        return () if data is None else _Shown.from_bytes(data).missed_in(self._chain.config)


def has_shown(journal: Journal, federation: Federation) -> bool:
    """Return whether a share of this journal's member may have left."""
    return bool(journal.steps(federation, MEMBERS))
