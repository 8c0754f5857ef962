"""In which of a site's studies some patients already are, and how much epsilon that adds up to.

Rules:
- a study counts from the site's approval on, and for good once it has started with the site;
- a patient is in one sum of a study with noise, and the first sums follow the start at once. So a study that
  has started counts as having spent its whole epsilon;
- epsilons and deltas of studies add up, which bounds their composition;
- only two lists of ids, or of series, can show that a patient is not in a study. Where nothing shows that,
  the study counts for every patient;
- ids that would be linked count as one patient, in every task. An earlier release's record cannot show that
  for each spelling, so for a plan of messages its study counts for every patient.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import asdict, dataclass, field
from decimal import Decimal
from enum import StrEnum
from pathlib import Path
from typing import Any, Final

from ledgerfed.data.tables.source import Source
from ledgerfed.errors import ConfigurationError
from ledgerfed.membership.data_use import KnownBy, Patients
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.membership.studies.outline import Outline, decimal_text
from ledgerfed.membership.studies.record import Stage, StudyRecord
from ledgerfed.node.runtime.storage.directory import own_signer, require_founded
from ledgerfed.node.runtime.storage.patient_record import (
    PatientRecord,
    read_patients,
    record_path,
    record_paths,
)
from ledgerfed.node.runtime.studies.proposals.roles import own_outline
from ledgerfed.protocol.charter import Stance
from ledgerfed.protocol.task import CONSORTIUM

_LISTS: Final = (KnownBy.IDS, KnownBy.SERIES)
_DIFFERENCE: Final = (
    "two results over nearly the same {many} show the difference: a reader of both studies may work out "
    "the few {many} that are in only one. No rule of either study prevents that"
)
_OTHER_IDS: Final = (
    "a {one} under another id, such as a study's own pseudonym, or at another site is not recognised"
)
_OLD: Final = (
    "cannot tell for the others, since an earlier release has recorded them, and an id with other spaces or "
    "dashes would be missed"
)


class Standing(StrEnum):
    """Where a study stands at this site; one that is LOST has a record, and no readable folder."""

    APPROVED = "approved"
    STARTED = "started"
    ENDED = "ended"
    LOST = "lost"


@dataclass(frozen=True, slots=True, kw_only=True)
class SiteStudy:
    """A study that has, or is promised, this site's data; its record of patients is at `path`.

    `folder` is its directory; None if that is LOST.
    """

    name: str
    outline: Outline
    standing: Standing
    path: Path
    folder: Path | None = None

    @property
    def has_spent(self) -> bool:
        """Whether it may have sent anything."""
        return self.standing is not Standing.APPROVED

    def document(self) -> dict[str, Any]:
        """Return the JSON object; the budget and what is spent of it are None without noise."""
        outline = self.outline
        budget = {"epsilon": outline.epsilon, "delta": outline.delta}
        spent = {f"spent_{key}": text and (text if self.has_spent else "0") for key, text in budget.items()}
        about = {"name": self.name, "task": outline.task, "privacy": outline.privacy}
        return about | {"standing": self.standing.value} | budget | spent

    def __str__(self) -> str:
        outline = self.outline
        said = f"{self.name} ({outline.task}, {self.standing}): {outline.mode}"
        if outline.epsilon is None:
            return f"{said}, no bound"
        budget = f"epsilon {outline.epsilon}" + (f" and delta {outline.delta}" if outline.delta else "")
        return f"{said}, {'has spent' if self.has_spent else 'has spent nothing, and may spend'} {budget}"


@dataclass(frozen=True, slots=True, kw_only=True)
class Shared:
    """Which of some patients were `found` in a `study`; unless it `is_exact`, any other may be in it too."""

    study: SiteStudy
    said: str
    found: Collection[str] = field(default=(), repr=False)
    is_exact: bool = False

    @property
    def is_possible(self) -> bool:
        """Whether the study has, or may have, any of them."""
        return bool(self.found) or not self.is_exact

    def document(self) -> dict[str, Any]:
        """Return the JSON object, which has no id."""
        return self.study.document() | {
            "patients": len(self.found),
            "is_exact": self.is_exact,
            "said": self.said,
        }


@dataclass(frozen=True, slots=True)
class Total:
    """The most `epsilon` and `delta` of any one patient."""

    epsilon: Decimal = Decimal(0)
    delta: Decimal = Decimal(0)

    def document(self) -> dict[str, str]:
        """Return the JSON object, with decimal texts."""
        return {key: decimal_text(value) for key, value in asdict(self).items()}

    def __str__(self) -> str:
        return f"epsilon {decimal_text(self.epsilon)} and delta {decimal_text(self.delta)}"


@dataclass(frozen=True, slots=True, kw_only=True)
class Overlap:
    """What the other studies have of the `patients` that a site brings to the study with this `outline`."""

    outline: Outline
    patients: Patients
    shared: tuple[Shared, ...]

    @property
    def spent(self) -> Total:
        """What the worst-off patient has spent in the other studies with noise."""
        return self._total([one for one in self.shared if one.study.has_spent])

    @property
    def planned(self) -> Total:
        """What the worst-off patient may spend in all studies with noise, this one included."""
        others, own = self._total(self.shared), self.outline
        return Total(others.epsilon + Decimal(own.epsilon or 0), others.delta + Decimal(own.delta or 0))

    @property
    def joint_epsilon(self) -> Decimal | None:
        """The `planned` epsilon, if both this study and another add to it."""
        own, planned = self.outline.epsilon, self.planned.epsilon
        return planned if own is not None and planned > Decimal(own) else None

    @property
    def unbounded(self) -> tuple[str, ...]:
        """The other studies without noise that have, or may have, any of the patients."""
        return tuple(
            one.study.name for one in self.shared if one.is_possible and not one.study.outline.epsilon
        )

    def lines(self) -> list[str]:
        """Return it in words."""
        return [
            self.outline.in_its_words("In which other studies these {many} are:"),
            *(f"  {line}" for line in self._words()),
        ]

    def document(self) -> dict[str, Any]:
        """Return the JSON object; it has the site's counts, and no id."""
        return {
            "patients": self.patients.count,
            "known_by": self.patients.known_by.value,
            "studies": [one.document() for one in self.shared],
            "spent": self.spent.document(),
            "planned": self.planned.document(),
            "unbounded": [*self.unbounded],
            "is_bounded": self.outline.epsilon is not None and not self.unbounded,
        }

    def _total(self, shared: Sequence[Shared]) -> Total:
        def most(key: str) -> Decimal:
            of_all, of_each = Decimal(0), dict[str, Decimal]()
            for one in shared:
                budget = Decimal(getattr(one.study.outline, key) or 0)
                if not one.is_exact:
                    of_all += budget
                elif budget:
                    of_each |= {name: of_each.get(name, 0) + budget for name in one.found}
            return of_all + max(of_each.values(), default=Decimal(0))

        return Total(most("epsilon"), most("delta"))

    def _words(self) -> Iterator[str]:
        patients, possible = self.patients, [other for other in self.shared if other.is_possible]
        if not self.shared:
            yield "in none: this site has given no data to another study of this consortium"
            return
        if patients.count is None:
            yield f"cannot tell: {patients.how}"
        else:
            yield f"this site brings {patients.count:,}, known by {patients.how}"
        for other in self.shared:
            yield f"{other.study}; {other.said}" if other.said else str(other.study)
        if self.planned.epsilon:
            budget = f"the worst-off patient has spent {self.spent}, and may reach {self.planned}"
            if self.outline.epsilon is not None:
                budget += " with this study"
            if any(not other.is_exact and other.study.outline.epsilon for other in self.shared):
                budget += ", if it is in every study that cannot be ruled out"
            yield budget
        without = [*self.unbounded]
        if self.outline.epsilon is None:
            without.append("this study")
        if without:
            unbounded = self.outline.in_its_words(
                "without noise, no epsilon bounds what is disclosed of a {one}"
            )
            yield f"{unbounded}: {', '.join(without)}"
        if self.unbounded and self.outline.epsilon is None and self.outline.role is None:
            yield self.outline.in_its_words(_DIFFERENCE)
        if len(possible) < len(self.shared) or any(other.is_exact for other in possible):
            yield self.outline.in_its_words(_OTHER_IDS)


def site_studies(directory: Path, member: bytes | None = None) -> tuple[SiteStudy, ...]:
    """Return the studies that have, or are promised, data of the site whose address is `member`.

    Raises:
        ConfigurationError: a record of patients is damaged, and its study's folder is lost too.
    """
    book = StudyBook(directory)
    home, me = book.home, member or own_signer(book.home).address
    config, records = require_founded(home).config, book.read().values()
    found = [*filter(None, (_of_record(home, record, me) for record in records))]
    if config.task_name != CONSORTIUM:
        outline, path = own_outline(config, home), record_path(home, None)
        found.insert(
            0, SiteStudy(name=config.name, outline=outline, standing=Standing.STARTED, path=path, folder=home)
        )
    known = {record_path(home, None), *(record_path(home, record.proposal) for record in records)}
    for path in (path for path in record_paths(home) if path not in known):
        if (kept := read_patients(path)) is not None:
            about = kept.about
            found.append(SiteStudy(name=about.name, outline=about.outline, standing=Standing.LOST, path=path))
    return tuple(found)


def overlap_of(others: Sequence[SiteStudy], outline: Outline, patients: Patients, source: Source) -> Overlap:
    """Return what these other studies have of the patients in the table at `source`."""
    shared = tuple(shared_with(study, outline, patients, source) for study in others)
    return Overlap(outline=outline, patients=patients, shared=shared)


def shared_with(study: SiteStudy, outline: Outline, patients: Patients, source: Source) -> Shared:
    """Return which of the patients a study has had; they are brought to the one with this `outline`."""
    many = outline.in_its_words("{many}")
    try:
        record = read_patients(study.path)
    except ConfigurationError as error:
        return Shared(study=study, said=f"cannot tell which {many}: {error}")
    if record is None:
        later = "; the running node writes it" if study.standing is not Standing.ENDED else ""
        return Shared(study=study, said=f"cannot tell which {many}: there is no record of them{later}")
    matches = record.among(patients.names, is_compact=True)
    if patients.known_by in _LISTS and record.about.known_by == (patients.known_by,):
        if outline.role is not None and record.plain_only and len(matches) < len(patients.names):
            return Shared(
                study=study, said=f"it has at least {len(matches):,} of these; {_OLD}", found=matches
            )
        said = f"it has {_share(len(matches), len(patients.names))}"
        if record.about.how != patients.how:
            said += f", by {record.about.how}"
        alone = len(patients.names) - len(matches) + max(0, len(record.marks) - len(matches))
        if alone and matches:
            said += f"; {alone:,} {'is' if alone == 1 else 'are'} in only one of the two"
        return Shared(study=study, said=said, found=matches, is_exact=True)
    return Shared(study=study, said=_in_doubt(record, patients, len(matches), source, many), found=matches)


def recorded_ids(study: SiteStudy, ids: Sequence[str], *, is_compact: bool = False) -> tuple[set[str], str]:
    """Return the ids that a study's record has, and why it may have others too; empty if it cannot.

    With `is_compact`, an id also counts if the record has it with other separators.
    """
    try:
        record = read_patients(study.path)
    except ConfigurationError as error:
        return set(), str(error)
    if record is None:
        return set(), "there is no record of its patients"
    recorded = record.among(ids, is_compact=is_compact)
    if KnownBy.ROWS in record.about.known_by:
        return recorded, "its table has no ids"
    return recorded, record.about.how if KnownBy.NOTHING in record.about.known_by else ""


def _in_doubt(record: PatientRecord, patients: Patients, matches: int, source: Source, many: str) -> str:
    if matches and matches == patients.count:
        return f"it has {_share(matches, matches)}"
    if record.has_read(source):
        same = f", and has {matches:,} of these as they are now" if matches else ""
        return f"it has read the same table{same}; count on the same {many}"
    if matches:
        return f"it has at least {matches:,} of these; cannot tell for the others"
    if patients.count is None:
        return ""
    if KnownBy.NOTHING in record.about.known_by:
        return f"cannot tell which {many}: {record.about.how}"
    return f"cannot tell: its own are known by {record.about.how}, and none matches"


def _share(found: int, total: int) -> str:
    return "none of these" if not found else f"all {found:,}" if found == total else f"{found:,} of these"


def _of_record(home: Path, record: StudyRecord, member: bytes) -> SiteStudy | None:
    if member in record.founders:
        standing = Standing.STARTED if record.runs_at(member) else Standing.ENDED
    elif record.stage is Stage.PROPOSED and record.stance_of(member) is Stance.APPROVE:
        standing = Standing.APPROVED
    else:
        return None
    path = record_path(home, record.proposal)
    try:
        kept = read_patients(path)
    except ConfigurationError:  # `shared_with` reports it
        kept = None
    is_own = member == record.proposal.author
    outline = Outline.proposed(record.proposal, is_proposer=is_own) if kept is None else kept.about.outline
    return SiteStudy(name=record.name, outline=outline, standing=standing, path=path, folder=record.folder)
