"""Withdraws patients from all studies of a site, and says of each study whether that has reached it.

Rules:
- an id must be known to a study or a data set, or be withdrawn already. Else nobody is withdrawn;
- the consortium's record of withdrawals holds for all studies, also later ones. Risk models refit without the
  patient; statistics drop it until their first answer leaves, and forecasts when they next read their
  table. Any other task can answer for itself (`Task.withdraw`). A plug-in that does not is refused, and
  gets no data, while its table has the id;
- a study that writes the id with other separators is reached too, and its answer has that spelling. Where
  the two may be different patients, as `1-23` and `12-3`, only a task that links ids takes them for one; any
  other names the spelling, and keeps its rows;
- every study that has, or is promised, the site's data gets an answer, and one that fails stops no other;
- the site's record names a withdrawal once, by the beginning of a keyed hash, and never by the id.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, replace
from enum import StrEnum
from pathlib import Path
from typing import Any, Final

from ledgerfed.data.modalities.patients.same_ids import compact, is_distinctive, plain
from ledgerfed.display.notes import kind_of
from ledgerfed.display.wording import Wording
from ledgerfed.errors import ConfigurationError, LedgerFedError, NotFoundError
from ledgerfed.membership.data_use import KnownBy, WithdrawalEffect
from ledgerfed.membership.federation_file import FOUNDED
from ledgerfed.membership.studies.book import StudyBook
from ledgerfed.node.runtime.progress import CallbackReporter, Reporter
from ledgerfed.node.runtime.storage import member_record
from ledgerfed.node.runtime.storage.directory import JOINED, founded, require_founded
from ledgerfed.node.runtime.storage.withdrawal_record import Record, add_to_record, read_record
from ledgerfed.node.runtime.studies.review.overlap import SiteStudy, Standing, recorded_ids, site_studies
from ledgerfed.node.runtime.studies.review.site_view import present_patients
from ledgerfed.node.runtime.task import Task, task_named
from ledgerfed.protocol.task import FORECAST, RISK, STATISTICS
from ledgerfed.store import site_record
from ledgerfed.store.study_folders import consortium_home, is_study, study_folders
from ledgerfed.tasks.products import product_in, product_of
from ledgerfed.tasks.withdrawal import (
    ERASED,
    OBSTACLE,
    WAIT_SECONDS,
    State,
    Withdrawal,
    remedy_of,
    units_of,
)

type DataSets = Callable[[Path], Mapping[str, Callable[[], Iterable[str]]]]
"""Given a site's directory, returns what reads the patients' ids in each of its data sets, by name."""
_QUIET: Final = CallbackReporter(lambda _: None)
_LATER: Final = "later studies leave this id out, also if a later table has it again"
_ONE_STUDY: Final = "the command withdraw without --study covers all studies, also a rerun of this one"


class Reach(StrEnum):
    """What a withdrawal has done in one study."""

    REACHED = "reached"
    NOT_IN = "not-in"
    NOT_REACHED = "not-reached"
    UNKNOWN = "cannot-tell"
    FAILED = "failed"


@dataclass(frozen=True, slots=True, kw_only=True)
class StudyReach:
    """What has become of the patient `id` in a `study`, and `why`.

    A risk model has its `withdrawal`, and a task that answers for itself says what `remains`.
    """

    id: str
    study: str
    reach: Reach
    why: str
    withdrawal: Withdrawal | None = None
    remains: tuple[str, ...] = ()

    def document(self) -> dict[str, Any]:
        """Return the JSON object, without the `withdrawal`."""
        answer = {"id": self.id, "study": self.study, "reach": self.reach.value, "why": self.why}
        return answer | {"remains": [*self.remains]} if self.remains else answer


@dataclass(frozen=True, slots=True)
class SiteWithdrawal:
    """An answer for each of the `ids` and of the site's `studies`; unless it `is_site_wide`, for one."""

    studies: tuple[StudyReach, ...]
    is_site_wide: bool = True
    ids: tuple[str, ...] = ()

    @property
    def missed(self) -> tuple[StudyReach, ...]:
        """The answers of the studies that were not reached, and have or may have the patient."""
        return tuple(one for one in self.studies if one.reach not in (Reach.REACHED, Reach.NOT_IN))

    def lines(self) -> list[str]:
        """Return it in words."""
        return [line for unit in self.ids for line in self._of(unit)]

    def document(self) -> dict[str, Any]:
        """Return the JSON object."""
        made = [asdict(one.withdrawal) | {"study": one.study} for one in self.studies if one.withdrawal]
        answers = [answer.document() for answer in self.studies]
        return {"withdrawals": made, "studies": answers, "is_complete": not self.missed}

    def _of(self, unit: str) -> Iterator[str]:
        missed = ", ".join(miss.study for miss in self.missed if miss.id == unit)
        where = "at this site" if self.is_site_wide else "from this study alone"
        but = f", but that has NOT reached: {missed}" if missed else ""
        yield f"{unit} is withdrawn {where}{but}"
        for outcome in self.studies:
            if outcome.id != unit:
                continue
            yield f"  {outcome.study}: {outcome.reach.replace('-', ' ')}; {outcome.why}"
            yield from (f"    remains: {line}" for line in outcome.remains)
            if outcome.withdrawal is not None:
                yield from (f"    remains: {line}" for line in outcome.withdrawal.remains)
                yield from (f"    {line}" for line in outcome.withdrawal.notes)
        yield f"  {_LATER if self.is_site_wide else _ONE_STUDY}"
        if not any(outcome.withdrawal for outcome in self.studies):  # its notes would say so
            yield "  write a new backup: one from before the withdrawal does not have it"


def has_studies(directory: Path) -> bool:
    """Return whether a directory is a consortium's that knows a proposal, or has no study of its own."""
    from ledgerfed.node.runtime.studies.choosing import is_bare

    return bool(study_folders(directory)) or is_bare(directory)


def withdraw_everywhere(
    directory: Path,
    ids: Sequence[str | int],
    *,
    wait: float = WAIT_SECONDS,
    tell: Reporter | None = None,
    data_sets: DataSets = lambda _home: {},
) -> SiteWithdrawal:
    """Withdraw patients at a site, and wait so many seconds at most for the first models without them.

    The site's `data_sets` are only read for an id that no study has.

    Raises:
        NotFoundError: no study or data set has an id; nobody is withdrawn then.
        ConfigurationError: the consortium's record of withdrawals is damaged.
    """
    home, units, deadline = consortium_home(directory), units_of(ids), time.monotonic() + wait
    studies, before = [_Study(one, units, tell) for one in site_studies(home)], read_record(home)
    twins = {unit for unit in units if any(study.has_twin(unit) for study in studies)}
    for study in studies:
        study.adopt_spellings([unit for unit in units if unit not in twins])
    _require_known(home, units, studies, before, data_sets)
    spelt: dict[str, set[str]] = {unit: set() for unit in units}
    for study in studies:
        for unit, names in study.known.items():
            spelt.setdefault(study.adopted.get(unit, unit), set()).update(names)
    record = add_to_record(home, spelt, twins)
    found = [study.answers(0.0) for study in studies]  # all caches are erased before anything is awaited
    noted = {entry.get("what") for entry in site_record.entries(home)}
    for reference in (f"withdrawal {record.entry(unit).mark[:8]}" for unit in units):
        if reference not in noted:
            site_record.note(home, site_record.WITHDRAW, "", what=reference)
    for at, study in enumerate(studies):
        is_waiting = any(one.withdrawal and one.withdrawal.state is State.WAITING for one in found[at])
        if is_waiting and (left := deadline - time.monotonic()) > 0:
            found[at] = [*map(_with_first_notes, study.answers(left), found[at])]
    return SiteWithdrawal(tuple(one for answers in found for one in answers), ids=tuple(units))


def answers_for_itself(directory: Path) -> bool:
    """Return whether a directory's task leaves the withdrawn out as it reads, or has its own `withdraw`."""
    if (file := founded(directory)) is not None:
        task = product_of(file.config)
    elif is_study(directory) and (directory / JOINED).exists():  # so no plug-in is loaded unasked
        task = StudyBook(directory).record_in(directory).proposal.task
    else:
        return False
    return task in (STATISTICS, FORECAST) or _load_if_withdrawing(task) is not None


def withdraw_from_study(directory: Path, ids: Sequence[str | int]) -> SiteWithdrawal:
    """Withdraw patients from one study that `answers_for_itself`; raises as `withdraw_everywhere`."""
    units, site_study = units_of(ids), _study_in(directory)
    if site_study is None:
        raise NotFoundError(f"this site has given no data to the study of {directory}")
    study = _Study(site_study, units, None)
    _require_known(directory, units, [study], read_record(directory), lambda _home: {})
    add_to_record(directory, dict.fromkeys(units, ()))
    is_root = directory.samefile(consortium_home(directory))
    return SiteWithdrawal(tuple(study.answers(0.0)), is_site_wide=is_root, ids=tuple(units))


def _study_in(directory: Path) -> SiteStudy | None:
    studies = site_studies(directory)
    return next((study for study in studies if study.folder and study.folder.samefile(directory)), None)


def _require_known(
    home: Path,
    units: Sequence[str],
    studies: Sequence[_Study],
    before: Record,
    data_sets: DataSets,
) -> None:
    unknown = [
        unit for unit in units if not before.has(unit) and not any(unit in study.known for study in studies)
    ]
    blind = [f"{study.name}: {study.doubt}" for study in studies if study.doubt]
    readers = data_sets(home) if unknown else {}
    for name, read_ids in readers.items():
        if not unknown:
            break
        try:
            present = {*map(plain, read_ids())}
        except LedgerFedError as error:
            blind.append(f"the data set {name}: {error}")
        else:
            unknown = [unit for unit in unknown if plain(unit) not in present]
    if not unknown:
        return
    unit, where = unknown[0], "study or data set" if readers else "study"
    message = f"no {where} of {home} is known to have {unit!r}, so nobody was withdrawn; check the id"
    if not readers:
        message += ", or delete the rows of a patient who is in no study yet"
    for study in studies:
        if unit in study.alike:
            message += f". Of {study.name}: {study.about_alike(unit)}"
    if blind:
        message += f". These cannot be searched: {'; '.join(blind)}"
    raise NotFoundError(message)


def risk_folders(directory: Path) -> dict[str, Path]:
    """Return the directories of the site's studies that keep the states of withdrawals, by name."""
    return {one.name: one.folder for one in site_studies(directory) if one.folder and _has_history(one)}


class _Study:
    """Which `units` are `known` to a study, with their spellings; `doubt` says why it may have others.

    `alike` has, by unit, the study's ids that differ from it only in separators; the list is empty where only
    the study's record shows that there is one. A unit that has `adopted` such an id is withdrawn under it.
    """

    def __init__(self, study: SiteStudy, units: Sequence[str], tell: Reporter | None) -> None:
        self.name, self._study, self._units, self._tell = study.name, study, units, tell
        self._task = _withdrawing_task(study)
        self._links_ids = self._task is not None and self._task.LINKS_IDS
        found, self.doubt = recorded_ids(study, units, is_compact=self._links_ids)
        self.known: dict[str, Sequence[str]] = dict.fromkeys(found, ())
        self.alike: dict[str, list[str]] = {}
        self.adopted: dict[str, str] = {}
        with suppress(LedgerFedError):  # the record has answered, and `answers` reports a risk model's error
            self._search_history(units)
        with suppress(LedgerFedError):  # likewise
            self._search_table()
        self._search_record_for_alike()

    def has_twin(self, unit: str) -> bool:
        """Return whether the study has two patients whose ids are this one but for separators."""
        return not self._links_ids and len(self.alike.get(unit, ())) + (unit in self.known) > 1

    def adopt_spellings(self, units: Sequence[str]) -> None:
        """Take the study's own spelling for each of these units, where that is surely the same patient."""
        for unit in units:
            if unit in self.known or not self.alike.get(unit):
                continue
            [spelling] = self.alike[unit]
            if is_distinctive(unit) and is_distinctive(spelling):
                self.adopted[unit], self.known[unit] = spelling, (spelling,)
                del self.alike[unit]

    def about_alike(self, unit: str) -> str:
        """Return what the study has that may be this patient, and the remedy."""
        if not (spellings := self.alike[unit]):
            return (
                "it has had an id that differs only in spaces or dashes; if that is this patient, give the "
                "id as that study's table writes it"
            )
        return (
            f"it keeps {' and '.join(map(repr, spellings))}, which may be another patient; if it is the "
            "same, withdraw that id too"
        )

    def answers(self, wait: float) -> list[StudyReach]:
        try:
            made, effects = self._withdrawn(wait), self._effects()
            answers = (self._answer(unit, made.get(unit), effects.get(unit)) for unit in self._units)
            return [*map(self._with_spellings, answers)]
        except (LedgerFedError, OSError) as error:
            return [
                StudyReach(id=unit, study=self.name, reach=Reach.FAILED, why=str(error))
                for unit in self._units
            ]

    def _search_history(self, units: Sequence[str]) -> None:
        """Add the ids that a risk model's files or journal have."""
        study = self._study
        if study.folder is not None and _has_history(study):
            from ledgerfed.tasks.any_risk import open_any_risk
            from ledgerfed.tasks.risk.withdrawal.erasing import known_units

            found = known_units(open_any_risk(study.folder), units)
            self.known |= found
            self.doubt = ""

    def _search_table(self) -> None:
        """Add the ids that the study's table has by now: a node that does not run records none."""
        patients = present_patients(self._study, _QUIET)
        if is_fixed := patients is None:  # its table still shows how the recorded ids are written
            patients = present_patients(self._study, _QUIET, even_if_fixed=True)
        if patients is None or patients.known_by is KnownBy.ROWS:
            return
        asked = {*map(plain, self._units), *map(compact, self._units)}
        names = sorted(name for name in patients.names if plain(name) in asked or compact(name) in asked)
        if is_fixed:
            names = sorted(recorded_ids(self._study, names)[0])
        present = {*map(plain, names)}
        for unit in self._units:
            alike = [name for name in names if compact(name) == compact(unit) and plain(name) != plain(unit)]
            if plain(unit) in present or (alike and self._links_ids):
                self.known.setdefault(unit, ())
            if alike:
                self.alike[unit] = alike

    def _search_record_for_alike(self) -> None:
        """Add what only the record has: rows that are fixed, or that have left the table."""
        unknown = [unit for unit in self._units if unit not in self.known and unit not in self.alike]
        for unit in recorded_ids(self._study, unknown, is_compact=True)[0] if unknown else ():
            self.alike[unit] = [*recorded_ids(self._study, [compact(unit)])[0]]

    def _effects(self) -> Mapping[str, WithdrawalEffect]:
        """Return what the study's task says of the units that it knows, by unit."""
        if self._task is None or self._study.folder is None or not self.known:
            return {}
        spellings = {unit: self.adopted.get(unit, unit) for unit in self._units if unit in self.known}
        read_record(self._study.folder)  # a damaged one has not got the withdrawal
        effects = self._task.withdraw(self._study.folder, [*dict.fromkeys(spellings.values())])
        return {unit: effects[spelling] for unit, spelling in spellings.items() if spelling in effects}

    def _with_spellings(self, answer: StudyReach) -> StudyReach:
        """Return an answer that names the study's own spelling of the id, or one that it keeps."""
        unit = answer.id
        if unit in self.adopted:
            return replace(answer, why=f"as {self.adopted[unit]!r}: {answer.why}")
        if unit not in self.alike:
            return answer
        if self._links_ids:
            return replace(answer, why=f"as {self.alike[unit][0]!r}: {answer.why}")
        if unit in self.known:
            return replace(answer, why=f"{answer.why}; {self.about_alike(unit)}")
        return replace(answer, reach=Reach.UNKNOWN, why=self.about_alike(unit))

    def _withdrawn(self, wait: float) -> dict[str, Withdrawal]:
        folder = self._study.folder
        if folder is None or not self._honours() or (self.doubt and not self.known):
            return {}
        read_record(folder)  # a damaged one has not got the withdrawal
        if not _has_history(self._study) or not (units := [*filter(self.known.__contains__, self._units)]):
            return {}
        from ledgerfed.tasks.any_risk import open_any_risk
        from ledgerfed.tasks.risk.withdrawal.erasing import withdraw

        is_running = self._study.standing is Standing.STARTED
        spellings = units_of([self.adopted.get(unit, unit) for unit in units])
        made = withdraw(open_any_risk(folder, self._tell), spellings, wait if is_running else 0.0)
        by_id = dict(zip(map(plain, spellings), made, strict=True))
        return {unit: by_id[plain(self.adopted.get(unit, unit))] for unit in units}

    def _honours(self) -> bool:
        """Return whether the study reads the record of withdrawals, or will."""
        folder = self._study.folder
        return self._study.outline.task == RISK or (folder is not None and product_in(folder) == RISK)

    def _answer(self, unit: str, made: Withdrawal | None, effect: WithdrawalEffect | None) -> StudyReach:
        study = self._study
        if effect is not None:
            reach = Reach.REACHED if effect.is_left_out else Reach.NOT_REACHED
            return StudyReach(
                id=unit, study=self.name, reach=reach, why=effect.summary, remains=effect.remains
            )
        is_over = study.standing in (Standing.ENDED, Standing.LOST)
        if unit not in self.known and self.doubt:
            reach, why = Reach.UNKNOWN, f"{self.doubt}. If it has the patient: {_remedy(study)}"
        elif unit not in self.known:
            reach, why = Reach.NOT_IN, "it has not had this id"
        elif made is not None and (not is_over or made.state in (State.OUT, State.NEVER_IN)):
            reach, why = Reach.REACHED, f"{made.state}: {made.summary}"
        elif _is_in_no_sum(study, self.adopted.get(unit, unit)):
            reach, why = Reach.REACHED, "none of its sums has the patient, and none will"
        elif (self._honours() or _drops_at_the_start(study)) and not is_over:
            reach, why = Reach.REACHED, "it has no round here yet, and leaves the patient out"
        else:
            reach, why = Reach.NOT_REACHED, _remedy(study)
            made = made and replace(
                made, notes=tuple(note for note in made.notes if kind_of(note) != OBSTACLE)
            )
        return StudyReach(id=unit, study=self.name, reach=reach, why=why, withdrawal=made)


def _withdrawing_task(study: SiteStudy) -> Task | None:
    """Return a study's task if that has its own `withdraw`, and the study's files are not erased."""
    folder = study.folder
    if folder is None or (study.standing is Standing.ENDED and not (folder / FOUNDED).exists()):
        return None
    return _load_if_withdrawing(study.outline.task)


def _load_if_withdrawing(name: str) -> Task | None:
    try:
        task = task_named(name)
    except LedgerFedError:  # a plug-in that is gone is answered as not reached
        return None
    return task if task.has_withdrawals else None


def _drops_at_the_start(study: SiteStudy) -> bool:
    """Return whether a study has yet to read the rows that it will use."""
    return study.standing is Standing.APPROVED and study.outline.task == FORECAST


def _is_in_no_sum(study: SiteStudy, unit: str) -> bool:
    """Return whether a study of statistics has left a withdrawn patient out, or will."""
    from ledgerfed.tasks.statistics.snapshot import SNAPSHOT, leaves_out

    if study.outline.task != STATISTICS or study.folder is None:
        return False
    is_erased = study.standing is Standing.ENDED and not (study.folder / SNAPSHOT).exists()
    return not is_erased and leaves_out(study.folder, unit)


def _is_finished(study: SiteStudy) -> bool:
    """Return whether a study of statistics has had all its sums."""
    from ledgerfed.node.training.answers import is_complete
    from ledgerfed.tasks.statistics.task import MultiCentreStatistics

    if study.outline.task != STATISTICS or study.folder is None:
        return False
    try:
        model = MultiCentreStatistics().kept_model(study.folder)
    except NotFoundError:  # no sum is certified yet
        return False
    return is_complete(require_founded(study.folder).config, model)


def _has_history(study: SiteStudy) -> bool:
    folder = study.folder
    if folder is None or not all((folder / name).exists() for name in (FOUNDED, member_record.FILE)):
        return False
    with suppress(ConfigurationError):  # `_honours` asks again, and that is reported
        return product_in(folder) == RISK
    return False


def _remedy(study: SiteStudy) -> str:
    if study.standing is Standing.APPROVED:
        return f"it has not started; delete the rows from its table, and approve {study.name!r} again"
    if study.standing is not Standing.STARTED:
        return "it gets no more data from this site, and its results stay as they are, with what it was sent"
    if study.outline.task == RISK:
        return "delete the row from its table, and the node leaves it out of all further updates"
    product = study.folder and product_in(study.folder)
    remedy = remedy_of(product or study.outline.task)
    if product != STATISTICS:
        return remedy
    kept = "its results keep the patient: totals with and without one patient would show that patient"
    if _is_finished(study):
        return Wording(remedy, f"it is finished, and {kept}")
    return Wording(f"{remedy}, or leave this one", f"it has begun, and {kept}. Your site can still leave it")


def _with_first_notes(later: StudyReach, first: StudyReach) -> StudyReach:
    """Return the later state with the first count of erased encodings."""
    if later.withdrawal is None or first.withdrawal is None:
        return later
    notes = [note for note in later.withdrawal.notes if kind_of(note) != ERASED]
    notes += (note for note in first.withdrawal.notes if kind_of(note) == ERASED)
    return replace(later, withdrawal=replace(later.withdrawal, notes=tuple(notes)))
