"""A member's own risks, from the directory of its node; nobody but its owner and its readers may see them.

Rules:
- the member's files are read and encoded again only when one of them, or the certified model, has changed;
- rows that a caller sends become frames in memory, and are kept nowhere. They go only to encoders that are
  known to open no file, so that no value of a caller is ever taken for a path or a URL.
"""

from __future__ import annotations

import re
import time
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, replace
from functools import cached_property
from hashlib import sha256
from math import isinf, isnan
from pathlib import Path
from threading import Lock
from typing import TYPE_CHECKING, Any, Final

from ledgerfed.display.labels import Labels
from ledgerfed.errors import ConfigurationError, InvalidValueError, LedgerFedError, NotFoundError
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed_api.problems import TooLargeError
from ledgerfed_api.risk_schemas import (
    MOST_CASES,
    MOST_CELLS,
    MOST_COLUMNS,
    RankedRisk,
    Risk,
    RiskAnswer,
    RiskRequest,
)

if TYPE_CHECKING:
    import pandas as pd

    from ledgerfed.tasks.risk.member import RiskMember
    from ledgerfed.tasks.risk.model.predictions.predict import Predictor
    from ledgerfed.tasks.risk.model.predictions.since_entry import TrainingEntries

LEVEL: Final = 95.0
OF_TABLES: Final = frozenset({"autoregression", "columns", "events", "static", "window"})
"""The encoders whose whole input stands in their table."""
_BETWEEN_REASONS: Final = re.compile(r"(?<=\.\d\d\)); ")
"""A reason ends with its log odds, as in `Age 88 (+0.52)`; a variable's name may have a semicolon."""
_LARGEST_EXACT: Final = 2**53
"""Up to here, every integer is a float."""


@dataclass(frozen=True, slots=True, eq=False)
class Ranking:
    """Own units, highest risk first and those without one last; `version` changes with model and files."""

    version: str
    source: Mapping[str, Any]
    risks: Sequence[RankedRisk]


class OwnRisks:
    """Keeps what was made of a member's files; raises NotFoundError where no risk node has a model."""

    def __init__(self, directory: Path) -> None:
        self._directory, self._lock = directory, Lock()
        self._kept: dict[bool, _Snapshot] = {}

    def ranking(self, number: int | None = None, level: float = LEVEL) -> Ranking:
        """Return every unit of the member's files at its newest time, by a round's model or the last."""
        with self._lock, _as_invalid(ConfigurationError):
            now = self._present(number)
            return now.ranking if level == LEVEL else now.ranking_at(level)

    def ranking_in_words(self, number: int | None, labels: Labels) -> Ranking:
        """Return that ranking for a page, whose reasons and doubts have no generated names."""
        with self._lock, _as_invalid(ConfigurationError):
            return self._present(number).ranking_in_words(labels)

    def predict(self, asked: RiskRequest, number: int | None = None) -> RiskAnswer:
        """Return the risks of a caller's cases; InvalidValueError: its rows cannot be used."""
        import pandas as pd

        from ledgerfed.node.runtime.storage.encoding_work import work_in

        with self._lock:
            now = self._present(number)
            predictor, notes = now.predictor
            log = now.log and replace(now.log, has_same_ids=False)
        frames = sent_frames(predictor.basis.encodings, asked.modalities, has_cases=asked.cases is not None)
        cases = asked.cases and pd.DataFrame([case.model_dump(exclude_none=True) for case in asked.cases])
        with _as_invalid(ConfigurationError, NotFoundError):
            found = predictor.predict(cases, frames, asked.level, work_in(self._directory, None), log=log)
        items = [Risk(**row, **now.named) for row in _rows(found.frame, predictor.basis, asked.level)]
        return RiskAnswer(**now.source(asked.level, [*notes, *found.notes]), items=items)

    def _present(self, number: int | None) -> _Snapshot:
        """Return the snapshot of a round; those of the last model and of one chosen round are kept."""
        from ledgerfed.node.runtime.storage.member_record import FILE
        from ledgerfed.tasks.products import require_own_data
        from ledgerfed.tasks.risk.member import open_risk

        if not (self._directory / FILE).exists():
            require_own_data(self._directory)
            raise NotFoundError("risks are a member's own; serve the directory of its node with --dir")
        member = open_risk(self._directory)
        is_chosen = number is not None
        version = _version(member) + (f"-{number}" if is_chosen else "")
        if is_chosen not in self._kept or self._kept[is_chosen].version != version:
            self._kept[is_chosen] = _Snapshot(member, version, number)
        return self._kept[is_chosen]


class _Snapshot:
    """A member's files and a certified model; what follows from them is computed once."""

    def __init__(self, member: RiskMember, version: str, number: int | None) -> None:
        self.version, self._member, self._last = version, member, member.certified(number)
        self.named: dict[str, Any] = {"round": self._last.round, "model": to_hex(self._last.model.hash())}
        self._in_words: tuple[Labels, Ranking] | None = None

    @cached_property
    def predictor(self) -> tuple[Predictor, list[str]]:
        """The member's personal model; the shared one, with a note, if its outcomes cannot be read."""
        own, notes = None, []
        try:
            own = self._member.cohort()
        except LedgerFedError as error:
            notes.append(f"the risks are only the global model's, without the member's own outcomes: {error}")
        return self._member.predictor(self._last, own), notes

    @cached_property
    def ranking(self) -> Ranking:
        """The risks of all units."""
        return self.ranking_at(LEVEL)

    def ranking_in_words(self, labels: Labels) -> Ranking:
        """Return the risks of all units with these labels; it is kept until they change."""
        if self._in_words is None or self._in_words[0] != labels:
            self._in_words = labels, self.ranking_at(LEVEL, labels)
        return self._in_words[1]

    def ranking_at(self, level: float, labels: Labels | None = None) -> Ranking:
        """Return the risks of all units, with intervals of this level; `labels` are the predictor's."""
        from ledgerfed.node.runtime.storage.encoding_work import work_in
        from ledgerfed.tasks.risk.cohort_files import own_tables

        member, (predictor, notes) = self._member, self.predictor
        predictor = replace(predictor, labels=labels)
        data = own_tables(member.data.source, member.data.modalities, member.basis)
        work = work_in(member.directory, None)
        found = predictor.predict(None, data.modalities, level, work, data.id_col, data.time_col, self.log)
        frame = found.frame.sort_values("risk", ascending=False, kind="stable")
        rows = zip(_rows(frame, member.basis, level), _outcome_known(member, frame), strict=True)
        risks = [
            RankedRisk(**row, **self.named, rank=k, outcome_known=known)
            for k, (row, known) in enumerate(rows, 1)
        ]
        return Ranking(self.version, self.source(level, [*notes, *found.notes]), risks)

    @cached_property
    def log(self) -> TrainingEntries | None:
        """The entries in the member's event log; None if it cannot be read."""
        from ledgerfed.tasks.risk.cohort_files import risk_data
        from ledgerfed.tasks.risk.model.predictions.since_entry import TrainingEntries

        try:
            return TrainingEntries.of(
                self._member.basis, risk_data(self._member.data.source, {}), has_same_ids=True
            )
        except LedgerFedError:  # the predictor's note says why
            return None

    def source(self, level: float, notes: Sequence[str]) -> dict[str, Any]:
        """Return the fields of a `RiskSource`."""
        last, basis = self._last, self._member.basis
        model = {**self.named, "converged": last.fit.converged, "model_kind": self.predictor[0].kind}
        return {**model, "outcome": basis.outcome, "horizon": basis.horizon, "level": level, "notes": notes}


def _version(member: RiskMember) -> str:
    """Return what changes with the member's model, files or withdrawals; with a server, also with time."""
    from ledgerfed.data.tables.read import files_of
    from ledgerfed.node.runtime.storage.inputs import file_stamp
    from ledgerfed.node.runtime.storage.withdrawal_record import FILE as WITHDRAWALS
    from ledgerfed.tasks.risk.cohort_files import SERVER_SECONDS

    data, period = member.data, time.time() // SERVER_SECONDS
    places = data.source.place, *data.modalities.values()
    stamps = [[*map(file_stamp, files_of(place))] or period for place in places]
    withdrawals = file_stamp(member.directory / WITHDRAWALS)
    return sha256(repr((data, stamps, withdrawals)).encode()).hexdigest()[:16]


def _outcome_known(member: RiskMember, cases: pd.DataFrame) -> list[bool]:
    """Return for each case whether an outcome (with a horizon: an event) is recorded from its time on."""
    from ledgerfed.data.modalities.cases.outcomes import read_cases, read_outcomes
    from ledgerfed.tasks.risk.cohort_files import risk_data
    from ledgerfed.tasks.risk.model.cases.one_table import split_off_attributes_by_basis

    source, basis = member.data.source, member.basis
    data, outcome = risk_data(source, {}), source.target or basis.outcome
    try:
        data = split_off_attributes_by_basis(replace(basis, outcome=outcome), data)
        known = read_outcomes(
            data.outcomes,
            outcome=outcome,
            id_col=data.id_col,
            time_col=data.time_col,
            log=bool(basis.horizon),
            gaps=data.is_joint,
        )
    except LedgerFedError:  # the predictor's note says why
        return [False] * len(cases)
    ended = (known[known.y > 0] if basis.horizon else known).cases
    newest = {unit: at for at, unit in sorted(zip(ended.times.tolist(), ended.units, strict=True))}
    asked = read_cases(cases.set_axis(_keys(cases), axis=1))[0]
    pairs = zip(asked.units, asked.times.tolist(), strict=True)
    return [unit in newest and (newest[unit] >= at or isinf(at)) for unit, at in pairs]


def _keys(frame: pd.DataFrame) -> list[str]:
    """Return the columns of predictions, with the usual names for the id and the time before `risk`."""
    first = [*frame.columns].index("risk")
    return [*("unique_id", "ds")[:first], *frame.columns[first:]]


def _rows(frame: pd.DataFrame, basis: RiskBasis, level: float) -> Iterator[dict[str, Any]]:
    """Yield the fields of a `Risk` for each prediction."""
    for row in frame.set_axis(_keys(frame), axis=1).to_dict("records"):
        ds, lower, upper = row.get("ds"), row[f"risk-lo-{level:g}"], row[f"risk-hi-{level:g}"]
        has_risk = not isnan(row["risk"])  # JSON has no NaN
        yield {
            "unique_id": str(row["unique_id"]),
            "ds": ds.isoformat() if hasattr(ds, "isoformat") else ds,
            "risk": row["risk"] if has_risk else None,
            "baseline": row["baseline"] if has_risk else None,
            "lower": 0.0 if isnan(lower) else lower,
            "upper": 1.0 if isnan(upper) else upper,
            "has_interval": not isnan(lower),
            "reason_list": _BETWEEN_REASONS.split(row["reasons"]) if row["reasons"] else [],
            "since_entry": row.get("since_entry") if has_risk else None,
            "contributions": {name: row[f"contribution-{name}"] for name in basis.modalities if has_risk},
            **{name: row[name] for name in ("doubts", "clipped", "model_kind")},
        }


def sent_frames(
    encodings: Sequence[Encoding], modalities: Mapping[str, Sequence[Mapping[str, Any]]], *, has_cases: bool
) -> dict[str, pd.DataFrame]:
    """Return a caller's modalities as frames; InvalidValueError, TooLargeError: one may not be read."""
    from ledgerfed.tasks.risk.model.cases.data import require_known

    require_known(modalities, [encoding.name for encoding in encodings])
    for encoding in encodings:
        if encoding.name in modalities and encoding.encoder not in OF_TABLES:
            raise InvalidValueError(
                f"the encoder {encoding.encoder!r} of {encoding.name!r} may open files, and no request can "
                "name one; leave this modality out, or run `ledgerfed predict` on the member's machine"
            )
    for name, rows in modalities.items():
        columns = len({column for row in rows for column in row})
        if columns > MOST_COLUMNS or columns * len(rows) > MOST_CELLS:
            raise TooLargeError(
                f"{name!r} has {len(rows)} rows of {columns} columns; send at most {MOST_COLUMNS} columns "
                f"and {MOST_CELLS} cells"
            )
    units = {str(row["unique_id"]) for rows in modalities.values() for row in rows if "unique_id" in row}
    nameless = sum("unique_id" not in row for rows in modalities.values() for row in rows)
    if not has_cases and (count := len(units) + nameless) > MOST_CASES:
        raise TooLargeError(f"the rows are of {count} units; send at most {MOST_CASES} at a time")
    variables = {encoding.name: encoding.settings.get("variables", ()) for encoding in encodings}
    return {name: _make_frame(rows, variables[name]) for name, rows in modalities.items()}


def _make_frame(rows: Sequence[Mapping[str, Any]], variables: Collection[str]) -> pd.DataFrame:
    """Return rows as a frame, with those `variables` as floats that hold decimal numbers.

    An encoder reads each different cell of an object column as text, which is slow for measurements. All
    other cells stay as they were sent: a float would round a long id, and 20260302 would be no date.
    """
    import pandas as pd

    frame = pd.DataFrame(rows, dtype=object)
    for name in variables:
        if name in frame and _are_decimals(frame[name].dropna().tolist()):
            frame[name] = frame[name].astype(float) + 0.0  # the sum turns -0 into 0
    return frame


def _are_decimals(cells: Sequence[Any]) -> bool:
    """Return whether all cells are numbers that a float holds exactly, and not all are integers."""
    types = set(map(type, cells))
    return float in types and types <= {int, float} and max(map(abs, cells)) <= _LARGEST_EXACT


@contextmanager
def _as_invalid(*kinds: type[LedgerFedError]) -> Iterator[None]:
    """Let errors of these kinds, such as an encoder's failure, reach the caller as an invalid value."""
    try:
        yield
    except kinds as error:
        raise InvalidValueError(str(error)) from error
