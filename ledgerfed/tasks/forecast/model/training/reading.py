"""Turns a member's table and modalities into the series that its node trains on and forecasts.

The table has the targets, and becomes one panel for each series (`data.series.panel`). Each modality has a
file and times of its own. Its encoding (`training.modalities`) turns it into features, which are observed
covariates (`data.regression.observed`). The federation's basis holds those encodings.

- `survey_with` is for a founder, before there is a basis: it finds out what the files offer.
- `read_table` is for a member's node, in two steps: `read_rows` reads the panels, and `usable` turns those
  that can be trained on into regression rows.

Each returns *notes*, sentences for the user on what was used and what was left out. A note is ordinary text,
or is marked as `routine` or `decisive`, which says how prominently it is shown.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from itertools import compress
from types import MappingProxyType
from typing import Any, Final

import numpy as np

from ledgerfed.data.modalities.encoder import Work
from ledgerfed.data.modalities.patients.withdrawn import Withdrawn
from ledgerfed.data.modalities.reading.source_tables import further_tables
from ledgerfed.data.regression import Basis
from ledgerfed.data.regression.observed import observed_in
from ledgerfed.data.series import Panel
from ledgerfed.data.tables.frame_columns import Columns
from ledgerfed.data.tables.layout.schema import Layout
from ledgerfed.data.tables.member import MemberRows, read_member, values_to_train
from ledgerfed.data.tables.profile import Survey, survey
from ledgerfed.data.tables.source import Source
from ledgerfed.data.tables.table import JOIN
from ledgerfed.display.notes import decisive, routine
from ledgerfed.errors import ConfigurationError, InvalidValueError, NotFoundError
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.tasks.forecast.model.training.local import Reading, prepare, until, windows
from ledgerfed.tasks.forecast.model.training.modalities import (
    Chosen,
    read_tables,
    settle_all,
    static_notes,
    unhelpful,
    with_each_modality,
    with_modalities,
)

_NONE: Final[Mapping[str, Any]] = MappingProxyType({})
_NO_WORK: Final = Work()


def read_rows(
    source: Source, basis: Basis, places: Mapping[str, str] = _NONE, work: Work = _NO_WORK
) -> MemberRows:
    """Return a member's present panels, with the features of its modalities.

    A member may lack a modality of the basis, and series that it has withdrawn are left out.

    Args:
        source: where the member's table is, and how to read it.
        basis: the federation's columns.
        places: where each of the member's modalities is, by name.
        work: the cache of encoded features, a listener for progress, and which series are withdrawn.

    Raises:
        NotFoundError, InvalidValueError, ConfigurationError: a file is missing, or does not fit the basis.
    """
    rows = _drop_withdrawn(read_member(source, basis), work.withdrawn())
    if not basis.encodings and not places:
        return rows
    agreed = [encoding.name for encoding in basis.encodings]
    available = {name: places[name] for name in agreed if name in places}
    tables = read_tables(further_tables(source, available), _name_columns(rows.series, rows.time))
    added = with_modalities(rows.panels, basis.encodings, tables, work, source.timezone)

    notes: list[str] = []
    observed = [str(covariate) for covariate in observed_in(basis) if covariate.modality in tables]
    if observed:
        notes.append(routine(f"observed: {', '.join(observed)}"))
    for name in agreed:
        if name not in places:
            text = f"no file of the modality {name!r} is given; your forecasts do without it"
            notes.append(decisive(text, "modalities not given"))
    unknown = [name for name in places if name not in agreed]
    notes += [f"not used: the modality {name!r}, which the federation does not have" for name in unknown]
    return replace(rows, panels=added.panels, notes=(*rows.notes, *notes, *added.notes))


def _drop_withdrawn(rows: MemberRows, withdrawn: Withdrawn) -> MemberRows:
    """Return the series that the site has not withdrawn from all use; InvalidValueError: none is left."""
    dropped = set(compress(rows.table, withdrawn.among(rows.table)))  # `table` has each series by name
    if not dropped:
        return rows
    panels = tuple(panel for panel in rows.panels if panel.name not in dropped)
    if not panels:
        raise InvalidValueError("all series of your table are withdrawn; name another table")
    table = {name: series for name, series in rows.table.items() if name not in dropped}
    note = f"left out {len(dropped)} of {len(rows.table)} series, which this site has withdrawn"
    return replace(rows, panels=panels, table=table, notes=(*rows.notes, note))


def survey_with(
    source: Source, places: Mapping[str, str], chosen: Chosen = _NONE, work: Work = _NO_WORK
) -> tuple[Survey, tuple[Encoding, ...]]:
    """Return what a founder's table and modalities offer for a basis, and the encodings of those with times.

    The survey's `observed` includes the features that improve the founder's forecasts, and one of every
    modality. `chosen` has the user's settings for each modality's encoder; the other arguments are those of
    `read_rows`.
    """
    encodings: list[Encoding] = []
    notes: list[str] = []
    with_features: list[Panel] = []

    # `survey` calls this once it has read the table, and before it tries which covariates help.
    def add_features(panels: Sequence[Panel], layout: Layout) -> Sequence[Panel]:
        tables = read_tables(further_tables(source, places), _name_columns(layout.series, layout.time))
        encodings.extend(settle_all(tables, chosen, panels[0].frequency))
        added = with_modalities(panels, encodings, tables, work, source.timezone)
        notes.extend([*static_notes(tables, layout.time), *added.notes])
        with_features.extend(added.panels)
        return added.panels

    surveyed = survey(source, add_features, work.withdrawn().among)
    idle = unhelpful(encodings, surveyed.observed)
    notes += [
        f"the modality {name!r} does not improve your forecasts; it stays, for partners" for name in idle
    ]
    observed = with_each_modality(surveyed.observed, encodings, with_features, surveyed.rows)
    return replace(surveyed, observed=observed, notes=(*surveyed.notes, *notes)), tuple(encodings)


def _name_columns(series: str | None, time: str | None) -> Columns:
    """Return under which columns a modality's series and times are looked for: those of the member's table.

    Where several key columns name a series together, `series` has their names with JOIN between them.
    """
    keys = tuple(series.split(JOIN)) if series and JOIN in series else ()
    return Columns(series or Columns().series, time or Columns().time, keys=keys)


def read_table(
    source: Source, basis: Basis, places: Mapping[str, str] = _NONE, work: Work = _NO_WORK
) -> Reading:
    """Return the present rows of a member's table for a federation with this basis.

    A series that is too short is forecast, but not trained on. InvalidValueError: none of the others has a
    complete row.
    """
    return usable(read_rows(source, basis, places, work), basis)


def usable(found: MemberRows, basis: Basis) -> Reading:
    """Return those of the panels in `found` that a member can train on, as regression rows.

    Raises:
        ConfigurationError: a series lacks a covariate that the basis needs.
        InvalidValueError: no series has a complete row, and none is merely too short.
    """
    series, short, refused = [], [], []
    needed = values_to_train(basis)
    for panel in found.panels:
        value_count = int((~np.isnan(panel.target)).sum())
        if value_count < needed:
            short.append(
                f"{panel.name!r} has {value_count} of the {needed} values that training takes; "
                "it is forecast all the same"
            )
            continue
        try:
            # Add the next row, which is to be forecast, and split the others into hold-out and training.
            extended = until(panel, 1)
            series.append(prepare(extended, windows(extended, basis, 1), basis))
        except NotFoundError as error:
            raise ConfigurationError(f"{panel.name} does not fit the federation's basis: {error}") from error
        except InvalidValueError as error:
            refused.append(f"{panel.name!r} is left out: {error}")
            if len(found.panels) == 1:
                raise
    if refused and not series and not short:
        raise InvalidValueError(f"no series can take part; {refused[0]}")
    # `doubts` are the notes on values and series that were left out when the table was read.
    return Reading(tuple(series), (*short, *refused, *found.doubts), found.notes)
