"""Proposes the settings of a federation that forecasts, from the founder's table."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from ledgerfed.data.tables.profile import Survey
from ledgerfed.membership.founder_file import Founder
from ledgerfed.membership.modality_tables import ModalitySettings
from ledgerfed.membership.table_options import valid_source
from ledgerfed.node.runtime.proposal import Proposal, Request
from ledgerfed.node.runtime.storage.directory import BLOCK_SECONDS
from ledgerfed.node.runtime.storage.encoding_work import work_in
from ledgerfed.node.runtime.storage.withdrawal_record import scratch_directory
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.tasks.forecast.first_settings import FEWEST_PEOPLE, are_people, decide
from ledgerfed.tasks.forecast.lines import with_options
from ledgerfed.tasks.forecast.log_transform import in_logarithms
from ledgerfed.tasks.forecast.model.named_fit import require_family
from ledgerfed.tasks.forecast.model.selection import AUTO
from ledgerfed.tasks.forecast.model.training.batches import rows_before
from ledgerfed.tasks.forecast.model.training.reading import survey_with
from ledgerfed.tasks.forecast.settings import VARIATION_IS_TOLD, Decisions
from ledgerfed.tasks.table_task import about_privacy


def propose(request: Request) -> Proposal:
    """Profile a table, and return the settings that it suggests.

    The table's other columns and the features of the modalities become observed covariates if they help.
    Raises:
        InvalidValueError: the table holds no series that can be forecast.
    """
    founder, found, encodings = surveyed(request)
    assert isinstance(founder.decisions, Decisions)
    decisions = replace(founder.decisions, privacy=request.privacy, window_seconds=request.window_seconds)
    return Proposal(
        replace(founder, decisions=decisions),
        table_notes=found.notes,
        choices=choices_of(replace(decisions, encodings=encodings), found, request),
        size=found.magnitude,
        encodings=encodings,
    )


def choices_of(planned: Decisions, found: Survey, request: Request) -> tuple[str, ...]:
    """Return the notes on what was chosen, for decisions that have their encodings."""
    file = request.file
    return (
        *([in_logarithms(found.target)] if planned.logarithm else []),
        *_about_calendar(planned, request.source.country, file),
        *_about_observed(planned, file),
        *_about_people(found, planned.min_series, file),
        *about_privacy(planned),
        *_about_batches(planned),
    )


def surveyed(request: Request) -> tuple[Founder, Survey, tuple[Encoding, ...]]:
    """Return the founder that a table suggests for open updates, the table's survey, and the encodings."""
    source, places = request.source, request.modalities
    family = request.options.get("family", AUTO)
    require_family(family)
    with scratch_directory(request.site) as scratch:
        found, encodings = survey_with(valid_source(source), places, work=work_in(scratch, request.tell))
    founder = request.founder(
        with_options(
            decide(found, request.name, request.members, source.country, encodings), request.options
        ),
        subject=found.target,
        source=replace(source, country=None),  # it is the federation's
        family=family,
        modalities={one.name: ModalitySettings(places[one.name]) for one in encodings},
    )
    return founder, found, tuple(encodings)


def _about_calendar(decisions: Decisions, country: str | None, file: Path) -> Iterator[str]:
    if decisions.country:
        yield f"the public holidays of {country} are a column; a partner names others with `join --country`"
    elif country:
        yield f"not used: the public holidays of {country}, which need dated rows at most a week apart"
    if decisions.yearly:
        yield f"members share their yearly seasonality (`yearly` in {file}); {VARIATION_IS_TOLD}"


def _about_observed(decisions: Decisions, file: Path) -> Iterator[str]:
    if decisions.observed:
        yield f"partners learn the names of the observed covariates, and may lack them (`observed` in {file})"
    for name in decisions.modalities:
        yield f"a partner that has {name!r} joins with --modality {name}=FILE"


def _about_batches(decisions: Decisions) -> Iterator[str]:
    if decisions.privacy is None:
        return
    terms = decisions.configuration(decisions.members, BLOCK_SECONDS).privacy
    assert terms is not None
    rows = terms.rows + rows_before(decisions.basis())
    yield (
        f"a member needs {rows} rows for its first update, and as many new ones for each next one; "
        "the global model changes only that often"
    )


def _about_people(found: Survey, least: int, file: Path) -> list[str]:
    """Return what a founder with several series should know about people among them."""
    if are_people(found):
        return [
            f"each {found.named_in!r} is taken for a person: a member with fewer than {least} sends nothing "
            f"(`min_series` in {file})"
        ]
    if len(found.series) == 1:
        return []
    return [f"if each series is a person, set `min_series` in {file} to {FEWEST_PEOPLE}"]
