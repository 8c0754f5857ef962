"""Finds the sites whose own figures are the difference between a study and an earlier one.

Rules:
- a study's roster is the one in force: without those who have declined or left, or were removed from it or
  from the consortium;
- it is compared with the consortium's own study, and with all that started before it: with each roster under
  which they have sealed a round (`runtime.studies.running.rosters`), or still may. One that was closed while
  it waited for these rules seals no further round;
- a study that has lost a member is also compared with those that started after it, and have overtaken it;
- two studies can be subtracted if they have no noise and sum a column of one name. Where their tasks differ,
  only a model's outcome or target counts: its other sums are not exact;
- a plan of messages has no sums. Its epsilon covers all but its proposer, whose messages are open;
- they expose the one or two sites that are in only one of them. A site with open updates in either has
  nothing to lose;
- a site allows that in its answer, or with `allow_restart` in either study. Otherwise each other member of
  the later study must name the site in its approval;
- it follows from signed documents and the chain, so all members find the same.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from itertools import product
from pathlib import Path
from typing import Final

from ledgerfed.display.shell import shell_words
from ledgerfed.errors import LedgerFedError
from ledgerfed.membership.federation_file import FOUNDED, FederationFile, read_federation_file
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.genesis import configuration_for
from ledgerfed.membership.studies.outline import EPSILON, Outline
from ledgerfed.membership.studies.record import Stage, StudyRecord
from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.node.runtime.storage.inputs import file_stamp
from ledgerfed.node.runtime.studies.member_names import member_names
from ledgerfed.node.runtime.studies.review.disclosing import may_load
from ledgerfed.node.runtime.studies.running.lost_contract import is_contract_lost
from ledgerfed.node.runtime.studies.running.rosters import FILE as ROSTERS
from ledgerfed.node.runtime.studies.running.rosters import Rosters, read_rosters
from ledgerfed.node.runtime.task import task_for
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.charter import Stance
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.privacy import OPEN
from ledgerfed.protocol.task import CONSORTIUM
from ledgerfed.store.study_folders import consortium_home

MOST_EXPOSED: Final = 2
_Members = frozenset[bytes]


@dataclass(frozen=True, slots=True)
class Exposure:
    """The difference of the `study` and the `earlier` one shows the figures of the `site`.

    The members that are `awaited` have not accepted that; all by their names. The site itself `may_answer`
    if it is a member of the consortium, and invited to the study.
    """

    study: str
    earlier: str
    site: str
    awaited: tuple[str, ...]
    may_answer: bool = True

    def __str__(self) -> str:
        expose = shell_words("--expose", self.site)
        own_way = f"{self.site} can allow that with {expose} in its answer; else"
        if not self.may_answer:
            own_way = f"{self.site} has no part in it and can sign nothing, so"
        return (
            f"its difference from {self.earlier!r} would show the figures of {self.site}. {own_way} each of "
            f"{', '.join(self.awaited)} must run `ledgerfed study approve {self.study} {expose}`"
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


@dataclass(frozen=True, slots=True)
class _Total:
    """The `sums` of the study `name` over one `roster`; those who are `allowing` accept its differences."""

    name: str
    roster: _Members
    allowing: _Members
    sums: Callable[[], _Sums]


@dataclass(frozen=True, slots=True)
class _Membership:
    """Who is and was in each study, by the `consortium`'s file and the rosters `noted` from the chain."""

    consortium: FederationFile
    noted: Mapping[bytes, Rosters]

    def sealed(self, record: StudyRecord) -> list[_Members]:
        known = self._known(record)
        rosters = [frozenset(roster) - {VACANT} for roster in (known.sealed if known else ())]
        if is_contract_lost(record.folder):  # the chain no longer shows which sums it has opened
            rosters.append(frozenset(record.founders))
        return rosters

    def last_noted(self, record: StudyRecord) -> _Members:
        known = self._known(record)
        return frozenset(known.members if known else record.founders) - {VACANT}

    def in_force(self, record: StudyRecord) -> list[_Members]:
        """Return the roster of a study's next sum, before and after it drops the consortium's leavers."""
        present = frozenset(self.consortium.addresses)
        if record.start is None:
            willing = (one for one in record.invited if record.stance_of(one) in (None, Stance.APPROVE))
            return [present.intersection(willing)]
        members = self.last_noted(record) - {*record.leavers}
        with suppress(LedgerFedError):  # a member's file may be ahead of the note, which serves without it
            members &= {*read_federation_file(record.folder / FOUNDED).addresses}
        return [members, members & present]

    def possible(self, record: StudyRecord) -> list[_Members]:
        """Return the rosters under which a study may seal a round, or may have since the note."""
        return [self.last_noted(record), *self.in_force(record)]

    def root_totals(self) -> Iterator[_Total]:
        """Yield the totals of the consortium's own study: as it is, and with those who have gone since."""
        file, config = self.consortium, self.consortium.config
        if config.task_name == CONSORTIUM:
            return
        known, registered = self.noted.get(file.federation.contract), {*file.places.values()}
        present = {at: file.addresses[at] for at in (config.summands if config.roster else registered)}
        restarting = {at for at, stake in enumerate(config.roster) if stake.allows_restart}
        for roster in ((), *(known.sealed if known else ())):
            gone = {at: one for at, one in enumerate(roster) if one != VACANT and at not in registered}
            members = present | gone
            allowing = frozenset(one for at, one in members.items() if at in restarting)
            yield _Total(config.name, frozenset(members.values()), allowing, partial(_Sums.of, config))

    def _known(self, record: StudyRecord) -> Rosters | None:
        return None if record.start is None else self.noted.get(record.start.start.contract)


class Exposures:
    """Compares the studies of the consortium whose directory is `home`."""

    def __init__(self, home: Path) -> None:
        self._book = StudyBook(home)
        self._sums: dict[bytes, _Sums] = {}

    def of(self, record: StudyRecord, without: bytes = b"", *, with_accepted: bool = False) -> list[Exposure]:
        """Return what a study exposes without consent; before its start, if all who may still approve do.

        The member `without` counts as having declined. `with_accepted` adds those that await nobody.
        """
        return self.among(record, {*record.invited} - {without}, with_accepted=with_accepted)

    def among(
        self, record: StudyRecord, staying: Collection[bytes], *, with_accepted: bool = False
    ) -> list[Exposure]:
        """Return what a study exposes without consent once it has no members but those `staying`."""
        file = require_founded(self._book.home)
        membership = _Membership(file, read_rosters(self._book.home))
        rosters = [one.intersection(staying) for one in membership.in_force(record)]
        found = self._awaited(record, rosters, self._totals(record, rosters[-1], membership))
        names, answering = member_names(self._book, file), {*record.invited} & {*file.addresses}
        return [
            Exposure(
                study=record.name,
                earlier=earlier,
                site=_name(names, site),
                awaited=tuple(_name(names, one) for one in awaited),
                may_answer=site in answering,
            )
            for (earlier, site), awaited in found.items()
            if awaited or with_accepted
        ]

    def partial_overlap(self, record: StudyRecord, earlier: str) -> list[str]:
        """Return the columns of both studies, if each also has others; they may then be of other patients."""
        other = next((study for study in self._book.read().values() if study.name == earlier), None)
        sums = _Sums.of(require_founded(self._book.home).config) if other is None else self._of(other)
        own, theirs = self._of(record).columns, sums.columns
        if own is None or theirs is None or own <= theirs or theirs <= own:
            return []
        return sorted(own & theirs)

    def stamp(self) -> object:
        """Return a value that changes whenever an exposure may."""
        home, records = self._book.home, [*self._book.read().values()]
        files = (home / ROSTERS, home / FOUNDED, *(one.folder / FOUNDED for one in records))
        return records, [*map(file_stamp, files)]

    def _totals(self, record: StudyRecord, members: _Members, membership: _Membership) -> list[_Total]:
        """Return the other studies' totals from which that of these members could be subtracted."""
        totals = [*membership.root_totals()]
        others = (one for one in self._book.read().values() if one.start and one.name != record.name)
        for one in sorted(others, key=_place):
            is_later = _place(one) > _place(record)
            if is_later and members == {*record.founders}:  # it has been compared with this roster
                break
            gives_way = is_later and members == membership.last_noted(record)
            was_held = one.stage is Stage.CLOSED and any(
                self._awaited(one, membership.in_force(one), totals).values()
            )
            rosters = [*membership.sealed(one), *(() if gives_way or was_held else membership.possible(one))]
            allowing, sums = _restarting(one), partial(self._of, one)
            totals += [_Total(one.name, roster, allowing, sums) for roster in dict.fromkeys(rosters)]
        return totals

    def _awaited(
        self, record: StudyRecord, rosters: Sequence[_Members], totals: Sequence[_Total]
    ) -> dict[tuple[str, bytes], tuple[bytes, ...]]:
        """Return, by another study's name and a site, the members that have yet to accept its exposure."""
        found, staying = {}, [one for one in record.invited if one in rosters[-1]]
        for members, total in product(dict.fromkeys(rosters), totals):
            if total.roster == members:  # as usual; no task is loaded then
                continue
            own, theirs = self._of(record), total.sums()
            exposed = _exposed(members, own.outline, total.roster, theirs.outline)
            if len(exposed) > MOST_EXPOSED or not own.meets(theirs):
                continue
            allowing = total.allowing | _allowing(record)
            for site in sorted(exposed):
                awaited = (one for one in staying if one != site and site not in _named(record, one))
                found[total.name, site] = () if site in allowing else tuple(awaited)
        return found

    def _of(self, record: StudyRecord) -> _Sums:
        proposal = record.proposal
        if (key := proposal.hash()) not in self._sums:
            self._sums[key] = _Sums(Outline.proposed(proposal))
            with suppress(LedgerFedError):  # its columns stay unknown, and so count as shared
                if may_load(record, None):
                    self._sums[key] = _Sums.of(configuration_for(proposal, len(proposal.invited)))
        return self._sums[key]


def effect_of_removal(record: StudyRecord, leaving: Collection[bytes], *, expels: bool = False) -> list[str]:
    """Return a sentence for each exposure that a study's first sum would wait for without these members.

    After a removal that `expels` them from the consortium, they can sign nothing.
    """
    file = require_founded(consortium_home(record.folder))
    members = zip(file.names, file.addresses, strict=True)
    former = {name for name, address in members if expels and address in leaving}
    found = Exposures(record.folder).among(record, {*record.founders} - {*leaving})
    named = (replace(one, may_answer=one.may_answer and one.site not in former) for one in found)
    return [f"{record.name!r} then waits, since {one}" for one in named]


def _place(record: StudyRecord) -> tuple[float, bytes]:
    """Return where a study stands in the order of starts; all that have not started come last, together."""
    return (float("inf"), b"") if record.start is None else (record.start.start.block, record.proposal.hash())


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
