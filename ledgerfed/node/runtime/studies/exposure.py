"""Finds the sites whose own figures are the difference between a study and an earlier one.

Rules:
- a study is compared with the consortium's own, and with all that started before it. One that was closed
  while it waited for these rules has opened nothing, and does not count;
- two studies can be subtracted if they have no noise and sum a column of one name. Where their tasks differ,
  only a model's outcome or target counts: its other sums are not exact;
- they expose the one or two sites that are in only one of them. A site with open updates in either has
  nothing to lose;
- a site allows that in its answer, or with `allow_restart` in either study. Otherwise each other member of
  the later study must name the site in its approval;
- it follows from signed documents alone, so all members find the same.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Final

from ledgerfed.errors import LedgerFedError
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.genesis import configuration_for
from ledgerfed.membership.studies.outline import EPSILON, Outline
from ledgerfed.membership.studies.record import Stage, StudyRecord
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.node.runtime.studies.disclosing import may_load
from ledgerfed.node.runtime.task import task_for
from ledgerfed.protocol.charter import Stance
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.privacy import OPEN
from ledgerfed.protocol.task import CONSORTIUM

MOST_EXPOSED: Final = 2
_Members = frozenset[bytes]


@dataclass(frozen=True, slots=True)
class Exposure:
    """The difference of the `study` and the `earlier` one shows the figures of the `site`.

    The members that are `awaited` have not accepted that; all by their names.
    """

    study: str
    earlier: str
    site: str
    awaited: tuple[str, ...]

    def __str__(self) -> str:
        return (
            f"its difference from {self.earlier!r} would show the figures of {self.site}. {self.site} can "
            f"allow that with --expose {self.site} in its answer; else each of {', '.join(self.awaited)} "
            f"must run `ledgerfed study approve {self.study} --expose {self.site}`"
        )


@dataclass(frozen=True, slots=True)
class _Sums:
    """What a study adds up: `columns`, None if unknown, of which the sums of the `exact` ones are plain."""

    outline: Outline
    columns: frozenset[str] | None = None
    exact: frozenset[str] = frozenset()

    @classmethod
    def of(cls, config: FederationConfig) -> _Sums:
        names = [name.casefold() for read in task_for(config).data_use(config).reads for name in read.columns]
        outcome = names[:1] if config.plan is None else ()
        return cls(Outline.of(config), frozenset(names) or None, frozenset(outcome))

    def meets(self, other: _Sums) -> bool:
        if EPSILON in (self.outline.privacy, other.outline.privacy):
            return False
        if self.columns is None or other.columns is None:
            return self.outline.task == other.outline.task
        if self.outline.task == other.outline.task:
            return bool(self.columns & other.columns)
        return bool(self.exact & other.columns or other.exact & self.columns)


class Exposures:
    """Compares the studies of the consortium whose directory is `home`."""

    def __init__(self, home: Path) -> None:
        self._book = StudyBook(home)
        self._sums: dict[bytes, _Sums] = {}

    def of(self, record: StudyRecord, without: bytes = b"") -> list[Exposure]:
        """Return what a study exposes without consent; before its start, if all who may still approve do.

        The member `without` counts as having declined.
        """
        file, records = require_founded(self._book.home), self._book.read().values()
        started = sorted((one for one in records if _place(one) < _place(record)), key=_place)
        counted: list[StudyRecord] = []
        for one in started:
            if one.stage is not Stage.CLOSED or not any(self._unconsented(one, counted)):
                counted.append(one)
        names = {file.addresses[index]: name for name, index in file.places.items()}
        return [
            Exposure(record.name, earlier, _name(names, site), tuple(_name(names, one) for one in awaited))
            for earlier, site, awaited in dict.fromkeys(self._unconsented(record, counted, without))
        ]

    def _unconsented(
        self, record: StudyRecord, earlier: Collection[StudyRecord], without: bytes = b""
    ) -> Iterator[tuple[str, bytes, tuple[bytes, ...]]]:
        """Yield an earlier study's name, a site, and the members that have yet to accept its exposure."""
        members = [one for one in _members(record) if one != without]
        for name, roster, allowing, read_sums in self._rosters(earlier):
            if roster == {*members}:  # as usual; no task is loaded then
                continue
            own, theirs = self._of(record), read_sums()
            exposed = _exposed(frozenset(members), own.outline, roster, theirs.outline)
            if len(exposed) > MOST_EXPOSED or not own.meets(theirs):
                continue
            for site in sorted(exposed - allowing - _allowing(record)):
                if awaited := tuple(
                    one for one in members if one != site and site not in _named(record, one)
                ):
                    yield name, site, awaited

    def _rosters(
        self, earlier: Collection[StudyRecord]
    ) -> Iterator[tuple[str, _Members, _Members, Callable[[], _Sums]]]:
        """Yield each roster over which sums may have been opened, with those who allow its differences."""
        file = require_founded(self._book.home)
        config, addresses = file.config, file.addresses
        if config.task_name != CONSORTIUM:
            places = config.summands if config.roster else file.places.values()
            stakes = zip(addresses, config.roster, strict=False)
            allowing = frozenset(address for address, stake in stakes if stake.allows_restart)
            yield config.name, frozenset(addresses[at] for at in places), allowing, partial(_Sums.of, config)
        for one in earlier:
            for roster in {frozenset(one.founders), frozenset(_members(one))}:
                yield one.name, roster, _restarting(one), partial(self._of, one)

    def _of(self, record: StudyRecord) -> _Sums:
        proposal = record.proposal
        if (key := proposal.hash()) not in self._sums:
            self._sums[key] = _Sums(Outline.proposed(proposal))
            with suppress(LedgerFedError):  # its columns stay unknown, and so count as shared
                if may_load(record, None):
                    self._sums[key] = _Sums.of(configuration_for(proposal, len(proposal.invited)))
        return self._sums[key]


def _place(record: StudyRecord) -> tuple[float, bytes]:
    """Return where a study stands in the order of starts; all that have not started come last, together."""
    return (float("inf"), b"") if record.start is None else (record.start.start.block, record.proposal.hash())


def _members(record: StudyRecord) -> tuple[bytes, ...]:
    if record.start is not None:
        return tuple(one for one in record.founders if one not in record.leavers)
    return tuple(one for one in record.invited if record.stance_of(one) in (None, Stance.APPROVE))


def _exposed(members: _Members, own: Outline, others: _Members, theirs: Outline) -> _Members:
    """Return the sites whose hidden figures are in one of two totals, and are not known from the other."""
    hidden = (
        members if own.privacy != OPEN else frozenset(),
        others if theirs.privacy != OPEN else frozenset(),
    )
    return (hidden[0] - others) | (hidden[1] - members)


def _named(record: StudyRecord, member: bytes) -> tuple[bytes, ...]:
    return () if (newest := record.newest(member)) is None else newest.answer.exposes


def _restarting(record: StudyRecord) -> _Members:
    approvals = () if record.start is None else record.start.start.approvals
    return frozenset(
        one.answer.author for one in approvals if one.answer.stake and one.answer.stake.allows_restart
    )


def _allowing(record: StudyRecord) -> _Members:
    return _restarting(record) | {one for one in record.invited if one in _named(record, one)}


def _name(names: Mapping[bytes, str], address: bytes) -> str:
    return names.get(address) or to_hex(address)
