"""The settings of a forecasting study's successor, and finished settings in words."""

from __future__ import annotations

from dataclasses import replace

from ledgerfed.data.tables.layout.schema import lay_out
from ledgerfed.data.tables.table import Table
from ledgerfed.display.wording import Wording
from ledgerfed.membership.data_use import modality_holds
from ledgerfed.membership.modality_tables import kept_notes, kept_settings, settings_of, spelled
from ledgerfed.membership.settings_words import in_words, plain_value
from ledgerfed.node.runtime.proposal import Proposal, Request
from ledgerfed.tasks.forecast.init import choices_of, surveyed
from ledgerfed.tasks.forecast.lines import with_options
from ledgerfed.tasks.forecast.settings import Decisions


def succeed(request: Request, earlier: Decisions) -> Proposal:
    """Return the earlier settings; with the features of any modality that the request adds."""
    places, source = request.modalities, request.source
    if source.target is None and source.place:  # the proposer's column may have another heading
        table = source.read()
        layout = lay_out(
            table,
            None,
            source.time,
            source.series,
            earlier.target,
            _taken(table, earlier),
            summed=source.agg is not None,
        )
        source = replace(source, target=earlier.target if table.find(earlier.target) else layout.target)
    added = {name: place for name, place in places.items() if name not in earlier.modalities}
    suggested, found, encodings = surveyed(replace(request, source=source, modalities=added))
    kept = earlier.encodings
    decisions = replace(
        with_options(earlier, request.options),
        target=found.target,
        country=source.country or earlier.country,
        observed=(*earlier.observed, *(one for one in found.observed if one.modality in added)),
        encodings=(),
        rules=None,
    )
    modalities = {
        one.name: settings_of(one, places[one.name]) if one.name in places else kept_settings(one)
        for one in kept
    } | {**suggested.modalities}
    return Proposal(
        replace(suggested, decisions=decisions, modalities=modalities),
        table_notes=(*found.notes, *kept_notes(modalities)),
        choices=choices_of(replace(decisions, encodings=(*kept, *encodings)), found, request),
        encodings=(*kept, *encodings),
    )


def _taken(table: Table, earlier: Decisions) -> list[str]:
    """Return the table's columns that the earlier study has as covariates."""
    names = (*earlier.columns, *earlier.flags, *(covariate.column for covariate in earlier.observed))
    return [*filter(None, map(table.find, names))]


def decisions_in_words(decisions: Decisions) -> dict[str, str]:
    """Return what is forecast from what, by subject."""
    by_themselves = ("columns", "flags", "observed", "encodings", "rule", "rules")
    plain = {key: value for key, value in decisions.own_document().items() if key not in by_themselves}
    for addition in ("yearly", "short_term", "last_week"):
        if not plain[addition]:  # a model that lacks it needs no line on it
            del plain[addition]
    noun = "row" if decisions.news_rows == 1 else "rows"
    timing = {"step": str(decisions.frequency), "every": f"{decisions.news_rows} new {noun}"}
    return {
        **in_words(plain | timing),
        **{f"column {name}": "a number that is known ahead" for name in decisions.columns},
        **{f"column {name}": "0 or 1, known ahead" for name in decisions.flags},
        **{
            f"covariate {covariate.name}": Wording(
                f"lags {spelled(covariate.lags)}", f"lags {plain_value(covariate.lags)}"
            )
            for covariate in decisions.observed
        },
        **{
            f"modality {encoding.name}": Wording(
                f"encoder {encoding.encoder}, {spelled(encoding.settings)}", modality_holds(encoding)
            )
            for encoding in decisions.encodings
        },
    }
