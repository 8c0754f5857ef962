"""The tables that a risk simulation is given, with the settings by which they are read."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace
from functools import partial

import numpy as np

from ledgerfed.data.modalities.cases.named_events import NamedEvents
from ledgerfed.data.modalities.cases.outcome_checks import require_alike_outcomes
from ledgerfed.data.modalities.patients.id_columns import ID_HEADINGS
from ledgerfed.data.modalities.patients.site_tables import stack_sites, tables_by_site
from ledgerfed.data.modalities.reading.source import Changed, Source, open_source, with_rows_where
from ledgerfed.data.tables.layout.headings import plain
from ledgerfed.data.tables.values.labels import counted, label, labels, listed
from ledgerfed.display.notes import Note
from ledgerfed.errors import InvalidValueError, NotFoundError
from ledgerfed.tasks.risk.model.cases.data import RiskData
from ledgerfed.tasks.risk.model.cases.own_settings import OUTCOMES, OwnSettings


def read_as_given(
    data: RiskData,
    *,
    outcome: str,
    member_col: str | None,
    columns: object = None,
    event: object = None,
    keep: Mapping[str, object] | None = None,
    where: str | None = None,
) -> tuple[RiskData, OwnSettings]:
    """Return the data with one table of outcomes, and the settings that are applied when it is opened.

    The outcomes may be a table for each site; the other arguments are those of `simulate_risk`.
    Raises:
        InvalidValueError: an argument or a file of settings is malformed.
    """
    if (tables := tables_by_site(data.outcomes)) is not None:
        texts = (data.id_col, member_col, outcome, *ID_HEADINGS)
        sources = {
            site: _open_site(site, replace(data, outcomes=table), texts) for site, table in tables.items()
        }
        data = replace(data, outcomes=stack_sites(sources, member_col))
    settings = replace(OwnSettings.of(data, columns, member_col), events=NamedEvents.of(outcome, event))
    settings.require_known(data.modalities)
    if not isinstance(keep, Mapping | None):
        raise InvalidValueError(f"keep has values by column, such as {{'PARAMCD': 'OS'}}; got {keep!r:.80}")
    outcomes = with_rows_where(data.outcomes, where)
    for name, values in (keep or {}).items():
        several = values if isinstance(values, Iterable) and not isinstance(values, str) else [values]
        outcomes = Changed(outcomes, partial(_rows_with, name, [label(value) for value in several]), {})
    data = replace(settings, events=None).applied(replace(data, outcomes=outcomes))
    outcomes, events = data.outcomes, settings.events
    if member_col is not None and not data.modalities:
        check = partial(require_alike_outcomes, outcome=outcome, member=member_col, events=events)
        outcomes = Changed(outcomes, check, {})
    if events is not None:
        outcomes = Changed(outcomes, replace(events, must_occur=True).applied, {})
    return replace(data, outcomes=outcomes, recoded=settings.recoded), settings


def _open_site(site: str, data: RiskData, texts: tuple[str | None, ...]) -> Source:
    """Return a site's table, read by the column settings beside its file."""
    own = OwnSettings.of(data)
    own.require_known(())
    return open_source(site, own.table(OUTCOMES, data.outcomes), texts, data.time_col, timed=False)


def _rows_with(name: str, values: list[str], source: Source) -> Source:
    if (column := source.find(name)) is None:
        raise NotFoundError(
            f"{source.origin} has no column {name!r} to keep rows by, only {listed(source.frame.columns)}"
        )
    cells = labels(source.frame[column])
    spellings = {cell: plain(cell) for cell in dict.fromkeys(cells)}
    if absent := [value for value in values if plain(value) not in spellings.values()]:
        raise NotFoundError(
            f"{source.origin}: {column!r} is never {absent[0]!r}; keep one of {listed(spellings)}"
        )
    wanted = {*map(plain, values)}
    kept = np.array([spellings[cell] in wanted for cell in cells])
    text = f"{source.origin}: kept {kept.sum():,} of {counted(len(kept), 'row')}, whose {column!r} is"
    note = Note(f"{text} {listed(values)}", "rows kept")
    return replace(source, frame=source.frame[kept].reset_index(drop=True), notes=(*source.notes, note))
