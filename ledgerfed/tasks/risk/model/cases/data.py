"""A member's sources for risk prediction, and how they are read and encoded."""

from __future__ import annotations

import os
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from ledgerfed.data.modalities.cases.entry import read_entries
from ledgerfed.data.modalities.cases.event_log import at_risk
from ledgerfed.data.modalities.cases.outcomes import Outcomes, read_outcomes
from ledgerfed.data.modalities.encode import encode
from ledgerfed.data.modalities.encoder import Cases, Encoded, ModalityTable, Work
from ledgerfed.data.modalities.named import categories_in
from ledgerfed.data.modalities.reading.read import read_modality
from ledgerfed.data.modalities.reading.source import Changed, Data, with_categories
from ledgerfed.data.tables.values.labels import among
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.encoding import Encoding, Settings
from ledgerfed.tasks.risk.model.cases.event_tables import lists_without_rows, timelines
from ledgerfed.tasks.risk.model.data_checks.role_checks import RoleChecks

Tables = Mapping[str, ModalityTable]
"""A member's modalities by name, as they were read."""
_LONGEST_HEADER: Final = 4096
"""A larger file has more than its line of headings."""


@dataclass(frozen=True, slots=True, eq=False)
class RiskData:
    """A member's tables, each a data frame, path or URL, and how to read them.

    Attributes:
        outcomes: a table of outcomes, or an event log.
        modalities: the tables of predictors, by name.
        id_col: the column with the subjects' ids.
        time_col: the column with the times.
        is_joint: whether the table of outcomes also gave a modality (`risk.model.cases.one_table`).
        has_ids: whether that table has ids; otherwise its units are the numbers of its rows.
        confirmed: the variables whose units of measurement the member has confirmed.
        recoded: the columns whose values the member has recoded.
        checks: the findings on the roles of a joint table's columns.
    """

    outcomes: Data
    modalities: Mapping[str, Data]
    id_col: str = "unique_id"
    time_col: str = "ds"
    is_joint: bool = False
    has_ids: bool = True
    confirmed: frozenset[str] = frozenset()
    recoded: frozenset[str] = frozenset()
    checks: RoleChecks = field(default_factory=RoleChecks)


def read_tables(
    modalities: Mapping[str, Data],
    id_col: str,
    time_col: str,
    member_col: str | None = None,
    settings: Mapping[str, Settings] | None = None,
    kept: Tables | None = None,
) -> Tables:
    """Read each modality that is not `kept`, for its encoder's `settings`.

    Raises:
        InvalidValueError: there is none, or one is unreadable.
    """
    if not isinstance(modalities, Mapping) or not modalities:
        got = "none" if isinstance(modalities, Mapping | None) else f"a {type(modalities).__name__}"
        raise InvalidValueError(f"a risk needs modalities by name, such as labs=labs.csv; got {got}")
    tables = {}
    for name, data in modalities.items():
        if kept and name in kept:
            tables[name] = kept[name]
            continue
        encoder_settings = (settings or {}).get(name) or {}
        source = with_categories(data, categories_in(encoder_settings))
        tables[name] = read_modality(name, source, id_col=id_col, time_col=time_col, member_col=member_col)
    return tables


def settings_of(encodings: Iterable[Encoding]) -> dict[str, Settings]:
    """Return the pinned settings by modality."""
    return {encoding.name: encoding.settings for encoding in encodings}


def with_rows(modalities: Mapping[str, Data]) -> Mapping[str, Data]:
    """Return the modalities without empty tables: a selection of a few cases' rows may well have none."""
    if not isinstance(modalities, Mapping):
        return modalities
    filled = {name: data for name, data in modalities.items() if has_rows(data)}
    # If all are empty they stay, so that reading them says what is wrong.
    return filled or modalities


def has_rows(data: Data) -> bool:
    """Return False for an empty frame, and for a CSV file with headings alone."""
    if isinstance(data, Changed):
        return has_rows(data.data)
    if not isinstance(data, str | os.PathLike):
        shape = getattr(data, "shape", None)
        return shape is None or bool(shape[0])
    path = Path(data).expanduser()
    is_short_csv = path.suffix.lower() == ".csv" and path.is_file() and path.stat().st_size < _LONGEST_HEADER
    if not is_short_csv:
        return True
    lines = path.read_bytes().strip().splitlines()
    return len(lines) != 1


def labelled(
    data: RiskData,
    tables: Tables,
    outcome: str,
    horizon: str,
    every: str,
    member_col: str | None = None,
    *,
    from_entry: bool = False,
    encodings: Sequence[Encoding] = (),
) -> Outcomes:
    """Return the cases with their outcomes; with a `horizon` they are made from an event log.

    `from_entry` says whether the model's hazard depends on the time since entry; `encodings` say which tables
    are of events.
    """
    columns = {"id_col": data.id_col, "time_col": data.time_col}
    outcomes = read_outcomes(
        data.outcomes,
        outcome=outcome,
        member_col=member_col,
        log=bool(horizon),
        gaps=data.is_joint,
        **columns,
    )
    if not horizon:
        return data.checks.applied(outcomes)

    entries = None
    if from_entry:
        entries = read_entries("outcomes", data.outcomes, timed=outcomes.cases, **columns)
    if data.is_joint:  # a row without an outcome is no unit without events
        tables = theirs(tables, outcomes.cases)
    observed = [*timelines(encodings, tables, outcomes.cases.units).values()]
    return data.checks.applied(at_risk(outcomes, observed, horizon, every, entries))


def encode_all(encodings: Sequence[Encoding], tables: Tables, cases: Cases, work: Work) -> dict[str, Encoded]:
    """Return the features of each modality that has a table; InvalidValueError: one has no encoder."""
    require_known(tables, [encoding.name for encoding in encodings])
    return {
        encoding.name: encode(encoding, tables[encoding.name], cases, work)
        for encoding in encodings
        if encoding.name in tables
    }


def encode_asked(
    encodings: Sequence[Encoding], tables: Tables, cases: Cases, work: Work, named: Collection[str] = ()
) -> dict[str, Encoded]:
    """Return `encode_all` for cases that may be few of the tables' units, and may all lack a modality.

    A list of codes is known without a row of the cases, also an empty one that is only `named`.

    Raises:
        InvalidValueError: no table has any of the cases' ids.
    """
    require_known(tables, [encoding.name for encoding in encodings])
    rows_of_cases = theirs(tables, cases)
    empty_lists = lists_without_rows(encodings, tables, named, cases)
    if rows_of_cases:
        return encode_all(encodings, {**empty_lists, **rows_of_cases}, cases, work)
    # No table has a row of the cases. Those that are no lists stay whole, for `encode` to refuse their ids.
    return encode_all(encodings, {**tables, **empty_lists}, cases, work)


def theirs(tables: Tables, cases: Cases) -> Tables:
    """Return the rows of the cases' units, of the tables that have any."""
    asked = [*dict.fromkeys(cases.units)]
    rows = {name: among(asked, table.units) for name, table in tables.items()}
    return {name: table[rows[name]] for name, table in tables.items() if rows[name].any()}


def require_known(named: Iterable[str], known: Sequence[str]) -> None:
    """Raise InvalidValueError if a name is none of the known modalities."""
    unknown = [name for name in named if name not in known]
    if unknown:
        raise InvalidValueError(f"there is no modality {unknown[0]!r}; name one of {', '.join(known)}")


def notes_of(encoded: Mapping[str, Encoded]) -> tuple[str, ...]:
    """Return what reading and encoding have noted."""
    return tuple(note for modality in encoded.values() for note in modality.notes)
