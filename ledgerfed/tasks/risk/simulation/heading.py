"""The first line of a simulated risk model's result, linear or not."""

from __future__ import annotations

import pandas as pd

from ledgerfed.data.modalities.reading.source import Source, find_name
from ledgerfed.data.tables.values.answers import answers_of
from ledgerfed.data.tables.values.labels import coded
from ledgerfed.display.notes import kind_of
from ledgerfed.results.risk.heading import risk_heading
from ledgerfed.tasks.risk.model.measures.measuring import measured_cases
from ledgerfed.tasks.risk.simulation.log_events import AS_EVENTS
from ledgerfed.tasks.risk.simulation.sites import Sites


def heading_of(sites: Sites) -> str:
    """Return the line that names the event, the patients or machines of all members, and the predictors."""
    cohorts = [cohort[measured_cases(sites.basis, cohort)] for cohort in sites.cohorts.values()]
    values = _event_values(sites)
    is_owned = sites.data.checks.has_named_owners
    patients = [cohort.cases.clusters if is_owned else cohort.cases.units for cohort in cohorts]
    notes = sites.data.outcomes.notes if isinstance(sites.data.outcomes, Source) else ()
    return risk_heading(
        sites.basis,
        f"{sites.basis.outcome} = {' or '.join(values)}" if values else "",
        events=sum(cohort.events for cohort in cohorts),
        cases=sum(len(cohort) for cohort in cohorts),
        units=sum(len({*own}) for own in patients),
        units_with_event=sum(
            len({*own[cohort.y == 1]}) for own, cohort in zip(patients, cohorts, strict=True)
        ),
        noun="periods" if AS_EVENTS in map(kind_of, notes) else "subjects",
    )


def _event_values(sites: Sites) -> list[str]:
    """Return the values that the user named, or the outcome's words for yes; no file is read again."""
    if sites.settings.events is not None:
        return [*sites.settings.events.values]
    outcomes = sites.data.outcomes
    frame = outcomes.frame if isinstance(outcomes, Source) else outcomes
    if not isinstance(frame, pd.DataFrame):
        return []
    if (column := find_name(map(str, frame.columns), sites.basis.outcome)) not in frame.columns:
        return []
    _, texts = coded(frame[column])
    answers = answers_of([*texts]) | ({"1": 1.0} if "1" in texts else {})
    return sorted(text for text, answer in answers.items() if answer == 1)
