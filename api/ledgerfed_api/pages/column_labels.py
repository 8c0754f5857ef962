"""The labels and units with which pages name a study's columns.

Rules:
- what a statistics plan says holds; the site's codebook only fills its gaps;
- a name that two modalities share gets no label, since the entry may be of the other;
- codes are put into words only if the codebook has other, different words for all of a column's levels.
"""

from __future__ import annotations

import logging
from collections import defaultdict
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Final

from fastapi import Request

from ledgerfed.display.labels import Label, Labels
from ledgerfed.errors import LedgerFedError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.report.page_reader import PageReader
from ledgerfed.results.risk.feature_words import levels_of, parts_of
from ledgerfed.store.study_folders import consortium_home, is_study, study_name
from ledgerfed_api.access import person_of

if TYPE_CHECKING:
    from ledgerfed.sdk.codebook.entries import Entry

_OF_FLAGS: Final = ("0", "1")
_log = logging.getLogger(__name__)


def reader_of(request: Request, folder: Path, config: FederationConfig | None) -> PageReader:
    """Return the sender of a request as a reader of the study in a folder."""
    is_at_site = request.app.state.setup is not None
    return PageReader(
        labels=labels_for(config, _read_entries(folder) if is_at_site else {}),
        has_terminal=not is_at_site,
        can_ask_it=is_at_site and person_of(request).sees_own,
    )


def labels_for(config: FederationConfig | None, entries: Mapping[str, Entry]) -> Labels:
    """Return a study's labels; `entries` are those of the site's codebook, by the study's names."""
    if config is not None and isinstance(config.plan, AnalysisPlan):
        return _of_plan(config.plan, entries)
    if config is not None and config.risk is not None:
        return _of_risk_model(config.risk, entries)
    return {name: Label(title=entry.title, unit=entry.unit) for name, entry in entries.items()}


def _read_entries(folder: Path) -> Mapping[str, Entry]:
    from ledgerfed.sdk.codebook.labels import study_entries  # only a site's server reads codebooks

    if not is_study(folder):
        return {}
    try:
        return study_entries(consortium_home(folder), study_name(folder))
    except LedgerFedError as error:  # the results need no labels, and the page of data sets tells of it
        _log.warning("the columns of %s are shown without labels: %s", study_name(folder), error)
        return {}


def _of_plan(plan: AnalysisPlan, entries: Mapping[str, Entry]) -> Labels:
    labels = {}
    for variable in plan.variables:
        entry = entries.get(variable.name) if variable.expression is None else None
        has_numbers = variable.is_numeric and not variable.is_date
        labels[variable.name] = Label(
            title=variable.label or (entry.label if entry else ""),
            unit=variable.measured_in or (entry.unit if entry and has_numbers else ""),
        )
    return labels


def _of_risk_model(basis: RiskBasis, entries: Mapping[str, Entry]) -> Labels:
    modalities: dict[str, set[str]] = defaultdict(set)
    for column in basis.columns:
        modalities[parts_of(basis, column.modality, column.feature).variable].add(column.modality)
    levels = {name: own for encoding in basis.encodings for name, own in levels_of(encoding).items()}
    return {
        name: Label(
            title=entry.label, unit=entry.unit, levels=_word_codes(entry, levels.get(name, _OF_FLAGS))
        )
        for name, entry in entries.items()
        if len(modalities[name]) <= 1
    }


def _word_codes(entry: Entry, levels: Sequence[str]) -> dict[str, str]:
    """Return the words for a study's levels; none if the site may have recoded its own codes to them."""
    words = {level: entry.codes[level] for level in levels if level in entry.codes}
    are_different = len({*words.values()}) == len(levels)
    return words if are_different and {*levels}.isdisjoint(entry.levels) else {}
