"""`ledgerfed.simulate_linked`: a service and its hospitals on one machine.

They take the steps that their nodes would take, with the same encryption, proofs and noise. Only the rounds
are left out: the messages go into a log in memory, and each member's files into a temporary folder.
"""

from __future__ import annotations

import secrets
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from numbers import Real
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from ledgerfed.data.modalities.patients.same_ids import compact
from ledgerfed.data.modalities.patients.site_tables import tables_by_site
from ledgerfed.data.modalities.patients.withdrawn import NOBODY
from ledgerfed.data.modalities.reading.source import Data
from ledgerfed.data.modalities.reading.source import Source as OpenTable
from ledgerfed.data.tables.values.labels import counted, labels, listed
from ledgerfed.display.notes import Weight, decisive, distinct, weight_of
from ledgerfed.errors import FitError, InvalidValueError, NotFoundError
from ledgerfed.node.runtime.summing import usual_size
from ledgerfed.node.runtime.task import MessageSeat
from ledgerfed.node.simulation.notes import warn
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.messages import PROPOSER, MessageLog, MessagePlan
from ledgerfed.tasks.linked.exchange.noise import require_noise
from ledgerfed.tasks.linked.folder import HospitalReport, LinkedFolder, ServiceReport
from ledgerfed.tasks.linked.hospital import Hospital
from ledgerfed.tasks.linked.model.ids import read_ids
from ledgerfed.tasks.linked.model.linked_model import LinkedModel, risks_of
from ledgerfed.tasks.linked.model.patients import (
    HospitalTable,
    outcome_column,
    read_patients,
    require_linkable,
)
from ledgerfed.tasks.linked.model.tables import (
    ID,
    OUTCOME,
    TIME,
    Headings,
    column_settings_of,
    open_table,
    without_column,
)
from ledgerfed.tasks.linked.model.time_kinds import NO_TIMES, NUMBERS
from ledgerfed.tasks.linked.model.users import Users, open_users, read_users
from ledgerfed.tasks.linked.options import DELTA, EPSILON
from ledgerfed.tasks.linked.service import Service, prepare_service
from ledgerfed.tasks.linked.settings import LinkedSettings
from ledgerfed.tasks.risk.model.cases.one_table import attributes_encoding
from ledgerfed.tasks.risk.model.cases.own_settings import OUTCOMES
from ledgerfed.tasks.risk.model.cases.units import decimal
from ledgerfed.tasks.risk.simulation.sites import Progress, one_thread

if TYPE_CHECKING:
    import pandas as pd

_SERVICE: Final = "the service"
_SECRET_BYTES: Final = 32


@dataclass(frozen=True, slots=True, kw_only=True, eq=False)
class LinkedSimulation:
    """What the service and the hospitals have after a study of the task `linked`.

    Attributes:
        model: the service's model; `model.to_bytes()` is its export.
        scores: for each hospital, its linked patients' `unique_id`, any `ds`, and `score`. They are a
            modality for `simulate_risk`.
        members: the hospitals' names.
        contradicting: those that are left out, since their replies contradict the others'.
        epsilon: each patient's differential privacy budget at a hospital.
        notes: what of the tables was not used, and what the service should know of its model.
    """

    model: LinkedModel = field(repr=False)
    scores: Mapping[str, pd.DataFrame] = field(repr=False)
    members: tuple[str, ...]
    contradicting: tuple[str, ...]
    epsilon: float
    notes: tuple[str, ...] = field(repr=False)
    _service: ServiceReport = field(repr=False)
    _hospitals: Mapping[str, HospitalReport] = field(repr=False)
    _users: OpenTable = field(repr=False)
    _modalities: Mapping[str, Data] = field(repr=False)

    @one_thread()
    def predict(
        self, cases: Data | None = None, modalities: Mapping[str, Data] | None = None
    ) -> pd.DataFrame:
        """Predict the risk of each case with the service's model.

        A case without any signal has no risk (NaN), and gives a warning.

        Parameters
        ----------
        cases : DataFrame or path, optional
            `unique_id`, the time of the prediction in `ds` if there is one, and any attributes. By default
            these are the users; with `modalities`, each of their ids at its newest time.
        modalities : dict, optional
            The cases' signals; by default those that the simulation was given.

        Returns
        -------
        pandas.DataFrame
            Each case's `unique_id`, any `ds`, `risk`, and its log odds as `score`.

        Raises
        ------
        InvalidValueError
            A modality is missing or cannot be used, or no case has a signal.
        """
        if modalities is None:
            cases, modalities = self._users if cases is None else cases, dict(self._modalities)
            if (attributes := attributes_encoding(self.model.basis.encodings)) is not None:
                modalities.setdefault(attributes.name, self._users)
        predictions = self.model.predictions(cases, modalities)
        _warn_of(predictions.notes)
        return risks_of(predictions)

    def summary(self) -> list[str]:
        """Return sentences on what the service and each hospital have got.

        Returns
        -------
        list of str
            The sentences.
        """
        service = self._service
        hospitals = counted(len(service.used), "hospital")
        lines = [
            f"The service has a risk model from about {service.patients:,.0f} of its {service.users:,} "
            f"users at {hospitals}, about {service.events:,.0f} of them with the event. These counts have "
            f"noise: epsilon is {self.epsilon:g}."
        ]
        lines += [
            f"{name} has scores for {report.linked:,} of its {report.patients:,} patients."
            for name, report in self._hospitals.items()
        ]
        lines += [f"Warning: {note}." for note in self.notes if weight_of(note) is Weight.ALARM]
        lines.append("The service cannot measure its model: test `predict` on new users with known outcomes.")
        return lines


@one_thread()
def simulate_linked(
    outcomes: Data | Sequence[str | Path] | Mapping[str, Data],
    *,
    users: Data,
    modalities: Mapping[str, Data] | None = None,
    member_col: str = "member",
    epsilon: float = EPSILON,
    delta: float = DELTA,
    outcome: str = OUTCOME,
    id_col: str = ID,
    time_col: str = TIME,
    encoders: Mapping[str, Mapping[str, Any]] | None = None,
    cache: str | Path | None = None,
    on_progress: Callable[[str], None] | None = None,
) -> LinkedSimulation:
    """Let a service with signals learn a risk model from hospitals' outcomes, under homomorphic encryption.

    The task is experimental: its protocol has had no outside review. The noise comes from the system's
    generator, so no two runs give the same model.

    Parameters
    ----------
    outcomes : DataFrame, path, list or dict
        `unique_id`, `y` (0 or 1), the hospital in `member_col`, and `ds` if the users have it. A list of
        paths, or a dict of tables by hospital, needs no such column.
    users : DataFrame or path
        The service's `unique_id`, any `ds` (the time of the prediction), and any attributes.
    modalities : dict, optional
        The service's signals by name; only rows up to a user's time count.
    member_col : str, default "member"
        The column of `outcomes` that names each patient's hospital.
    epsilon : float, default 3
        Each patient's differential privacy budget at a hospital; a smaller one hides more.
    delta : float, default 1e-6
        The chance that epsilon does not hold.
    outcome : str, default "y"
        The column of outcomes, 0 or 1.
    id_col : str, default "unique_id"
        The column of the ids by which users and patients are linked.
    time_col : str, default "ds"
        The column of times.
    encoders : dict, optional
        The settings of each modality's encoder, as for `simulate_risk`.
    cache : str or path, optional
        A folder for the encodings of recordings and images.
    on_progress : callable, optional
        Gets each step as text; by default a terminal shows a progress bar.

    Returns
    -------
    LinkedSimulation
        The service's model with `predict`, each hospital's `scores`, and a `summary`.

    Raises
    ------
    InvalidValueError
        The input cannot be used, such as an id that is empty, repeated or mangled.
    FitError
        Too few patients are linked, with or without the event, or two hospitals contradict each other.

    Examples
    --------
    >>> import ledgerfed as lf
    >>> outcomes, modalities = lf.load_liver(clinics=2, event_log=True)
    >>> users = modalities["patients"]  # the service knows age, sex and treatment, and no outcome
    >>> study = lf.simulate_linked(outcomes.drop(columns="ds"), users=users, member_col="clinic", epsilon=10)
    >>> list(study.predict().columns), study.members
    (['unique_id', 'risk', 'score'], ('clinic-1', 'clinic-2'))
    """
    plan = _plan_of(epsilon, delta)
    if not isinstance(modalities, Mapping | None):
        raise InvalidValueError(
            f"modalities are tables by name, such as {{'vitals': df}}; got a {type(modalities).__name__}"
        )
    headings, progress = Headings(id_col, time_col, outcome), Progress(on_progress, cache)
    tables = _open_hospitals(outcomes, headings, member_col)
    user_table = _open_users(users, headings, member_col)
    signals = {name: headings.applied(data) for name, data in (modalities or {}).items()}
    with progress.work() as work:
        encoded = replace(
            read_users(user_table, signals, encoders, work), headings=Headings(id_col, time_col)
        )
    hospitals = {name: read_patients(table, encoded.times) for name, table in tables.items()}
    for name, patients in hospitals.items():
        require_linkable(patients, encoded.times, tables[name].origin)

    with TemporaryDirectory(prefix="ledgerfed-") as directory, progress.steps() as tell:
        folders = _run_study(Path(directory), plan, encoded, hospitals, tell)
        service, names = folders[PROPOSER].read_service_report(), (_SERVICE, *hospitals)
        assert service is not None
        if service.failure:
            raise FitError(service.failure)
        model = LinkedModel.from_bytes(folders[PROPOSER].model.read_bytes())
        of_hospitals = dict(zip(hospitals, folders[1:], strict=True))
        reports = {
            name: folder.read_hospital_report() or HospitalReport() for name, folder in of_hospitals.items()
        }
        scores = {name: _read_scores(folder, encoded.times) for name, folder in of_hospitals.items()}

    contradicting = tuple(names[member] for member in service.contradicting)
    notes = [*encoded.notes, *(note for patients in hospitals.values() for note in patients.notes)]
    notes += _notes_on_linkage(hospitals, reports)
    notes += [decisive(note) for note in service.notes if note not in encoded.notes]
    if contradicting:
        left_out = f"left out, since these replies contradict the others': {listed(contradicting)}"
        notes.append(decisive(left_out, "hospitals left out"))
    _warn_of(notes)
    return LinkedSimulation(
        model=model,
        scores=scores,
        members=tuple(hospitals),
        contradicting=contradicting,
        epsilon=float(epsilon),
        notes=tuple(distinct(notes)),
        _service=service,
        _hospitals=reports,
        _users=user_table,
        _modalities=signals,
    )


def _warn_of(notes: Sequence[str]) -> None:
    warn(note for note in distinct(notes) if weight_of(note) >= Weight.DECISIVE)


def _plan_of(epsilon: float, delta: float) -> MessagePlan:
    """Return the plan of a study with this budget; the steps do not read its other terms."""
    if not all(isinstance(number, Real) for number in (epsilon, delta)):
        raise InvalidValueError(
            f"epsilon and delta are numbers, such as 3 and 1e-6; got {epsilon!r:.80} and {delta!r:.80}"
        )
    settings = LinkedSettings(name="simulation", members=2, epsilon=decimal(epsilon), delta=decimal(delta))
    settings.require_terms()
    require_noise(settings.plan())
    return settings.plan()


def _open_hospitals(outcomes: Any, headings: Headings, member_col: str) -> dict[str, OpenTable]:
    """Return each hospital's table under the usual headings."""
    if (by_site := tables_by_site(outcomes)) is not None:
        tables = {name: _open_outcomes(data, headings) for name, data in by_site.items()}
        return {name: replace(table, origin=f"the table of {name!r}") for name, table in tables.items()}
    table = _open_outcomes(outcomes, headings)
    if (column := table.find(member_col)) is None:
        raise NotFoundError(
            f"{table.origin} has no column {member_col!r}, only {listed(table.frame.columns)}; name that of "
            "the hospitals with `member_col`, or give tables by hospital, such as {'north': df}"
        )
    read_ids(table)  # here its errors name the rows of the whole table
    members = labels(table.frame[column])
    if (is_empty := members == "").any():
        raise InvalidValueError(
            f"{table.origin}, row {is_empty.argmax() + 1} has no {column!r}; fill it in, or remove the row"
        )
    return {
        name: replace(
            table,
            origin=f"the part of {name!r} in {table.origin}",
            frame=table.frame[members == name].reset_index(drop=True),
        )
        for name in dict.fromkeys(members)
    }


def _open_outcomes(data: Data, headings: Headings) -> OpenTable:
    table = open_table(OUTCOMES, data, headings)
    column = outcome_column(table, headings.outcome, column_settings_of(data))
    if column == OUTCOME:
        return table
    frame = table.frame.drop(columns=OUTCOME, errors="ignore").rename(columns={column: OUTCOME})
    return replace(table, frame=frame)


def _open_users(users: Data, headings: Headings, member_col: str) -> OpenTable:
    """Return the users' table without what only a simulation knows of them."""
    table = open_users(users, headings)
    for column in {table.find(member_col), table.find(headings.outcome)} - {None, ID, TIME}:
        note = decisive(
            f"{table.origin}: left out {column!r}, which only the hospitals know", "predictors left out"
        )
        table = replace(without_column(table, str(column)), notes=(*table.notes, note))
    return table


def _run_study(
    directory: Path,
    plan: MessagePlan,
    users: Users,
    hospitals: Mapping[str, HospitalTable],
    tell: Callable[[str], None],
) -> list[LinkedFolder]:
    """Let all members take all steps; return their folders, the service's first."""
    names = (_SERVICE, *hospitals)
    folders = [LinkedFolder(directory / str(index)) for index in range(len(names))]
    for folder in folders:
        folder.home.mkdir()
    seats = [_seat_of(index, names, tell) for index in range(len(names))]
    prepare_service(folders[PROPOSER], users)
    members: list[Service | Hospital] = [Service(folders[PROPOSER], seats[PROPOSER], lambda: NOBODY)]
    for index, name in enumerate(hospitals, start=1):
        members.append(Hospital(folders[index], seats[index], partial(hospitals.__getitem__, name)))

    parts: dict[bytes, bytes] = {}
    log = MessageLog(
        plan=plan,
        context=secrets.token_bytes(_SECRET_BYTES),
        steps=(),
        sizes=(usual_size(len(users)), *(usual_size(len(patients)) for patients in hospitals.values())),
        present=frozenset(range(len(names))),
        read_part=parts.__getitem__,
    )
    for number, step in enumerate(plan.steps, start=1):
        messages = {}
        for index, member in enumerate(members):
            tell(f"step {number} of {len(plan.steps)}, {step}: {names[index]}")
            content = member.compose(log)
            messages[index] = content.message()
            parts.update((keccak(part), part) for part in content.parts)
        log = replace(log, steps=(*log.steps, messages))
        for member in members:
            member.record(log)
    return folders


def _seat_of(index: int, names: Sequence[str], tell: Callable[[str], None]) -> MessageSeat:
    return MessageSeat(
        index=index,
        name=names.__getitem__,
        secret=secrets.token_bytes(_SECRET_BYTES),
        tell=lambda line: tell(f"{names[index]}: {line}"),
    )


def _read_scores(folder: LinkedFolder, times: str) -> pd.DataFrame:
    import pandas as pd

    scores = pd.read_csv(folder.scores, dtype={ID: str, "score": np.float64}, keep_default_na=False)
    if times not in (NO_TIMES, NUMBERS):
        scores[TIME] = pd.to_datetime(scores[TIME], format="ISO8601")
    return scores


def _notes_on_linkage(
    hospitals: Mapping[str, HospitalTable], reports: Mapping[str, HospitalReport]
) -> list[str]:
    """Return what only a simulation can see: hospitals without any user, and patients of several."""
    notes: list[str] = [
        decisive(
            f"no patient of {name!r} is linked, so its reply is only noise; check its ids and times, or "
            "leave it out",
            "nobody linked",
        )
        for name, report in reports.items()
        if not report.linked
    ]
    stays = Counter(compact(unit) for patients in hospitals.values() for unit in patients.ids)
    if shared := [unit for unit, count in stays.items() if count > 1]:
        text = (
            f"several hospitals have the same {counted(len(shared), 'id')}, such as {shared[0]!r}; such a "
            "patient counts, and spends epsilon, at each of them"
        )
        notes.append(decisive(text, "shared patients"))
    return notes
