"""Finds what makes the outcome of a table of patients wrong as it stands, and says what fits instead."""

from __future__ import annotations

import os
from collections.abc import Iterator, Sequence
from itertools import combinations
from typing import Final

import numpy as np

from ledgerfed.data.modalities.cases.later_columns import events_in, find_later_columns, has_shorter_times
from ledgerfed.data.modalities.cases.named_events import UNKNOWN, NamedEvents
from ledgerfed.data.modalities.patients.id_columns import names_patients, value_codes
from ledgerfed.data.modalities.patients.repeated_patients import find_repeated_patients
from ledgerfed.data.modalities.reading import adam
from ledgerfed.data.modalities.reading.source import Source
from ledgerfed.data.modalities.table_encoders.cells import read_cells
from ledgerfed.data.tables.layout.headings import has_word, is_called, plain
from ledgerfed.data.tables.table import UNNAMED
from ledgerfed.data.tables.values.labels import coded, labels, listed
from ledgerfed.errors import InvalidValueError

NO_EVENT: Final = r"(is )?(cnsr|censored|alive|survived?|survivor)"
"""The headings of columns that have 1 for no event."""
CENSORING: Final = r"cens(or(ing|ship)?)?"
"""Under these, some studies write 1 for an event, and others for censoring."""
MOST_GRADES: Final = 6
"""An outcome with more different numbers is a measurement."""
_ENDPOINTS: Final = r"paramcd|parameter|etype|(outcome|endpoint|event)( (type|name))?"
_FEWEST_VALUES: Final = 20
"""A column with so many values has the same ones twice only if it is of the same patients."""
_EXAMPLE_TERMS: Final = 3


def outcome_faults(source: Source, outcome: str, time: str | None, *, is_recoded: bool) -> Iterator[str]:
    """Yield why a table must not be trained on; `time` is the column of its survival times, if it has one.

    The outcome `is_recoded` if the user has said which of its values are the event.
    """
    if (stacked := stacked_endpoints(source)) is not None and stacked[0] != outcome:
        column, endpoints = stacked
        yield (
            f"{source.origin} has rows for the endpoints {listed(endpoints)}. Choose one, as with --keep "
            f"{column}={endpoints[0]}, or `keep` in Python and in a node's column settings"
        )
    if time is not None and not is_recoded and is_reversed(source, outcome, time):
        yield (
            f"{source.origin}: in {outcome!r}, 1 or yes seems to mean censoring and not the event. Say which "
            "value is the event, with --event 0, `event` in Python, or `values` in a node's column settings"
        )


def stacked_endpoints(source: Source) -> tuple[str, list[str]] | None:
    """Return the column and the names of the endpoints, if a table has the same patients once for each.

    ADaM says so by its standard. Otherwise other columns must have the same values for each endpoint.
    """
    frame = source.frame
    for name in (name for name in frame.columns if is_called(name, _ENDPOINTS)):
        codes, texts = coded(frame[name])
        endpoints = [text for text in texts if text]
        if len(endpoints) < 2:
            continue
        if name.upper() == adam.ENDPOINT and adam.is_adam(frame.columns):
            return name, endpoints
        sizes = np.bincount(codes)
        if len(endpoints) > MOST_GRADES or sizes.min() < sizes.max():
            continue
        others = (value_codes(frame[other]) for other in frame.columns if other != name)
        for values in (values for values in others if values.max() >= _FEWEST_VALUES):
            by_endpoint = values[np.lexsort((values, codes))].reshape(len(sizes), -1)
            if (by_endpoint == by_endpoint[0]).all():
                return name, endpoints
    return None


class UnlikeOutcomesError(InvalidValueError):
    """Sites write their outcomes in ways that no one list of events reads rightly."""


def require_alike_outcomes(source: Source, outcome: str, member: str, events: NamedEvents | None) -> Source:
    """Return the table, unless two sites have unlike pairs of outcomes that the `events` do not settle.

    With 0 and 1 at one site and 1 and 2 at another, no list does.
    """
    if (column := source.find(outcome)) is None or (site_col := source.find(member)) is None:
        return source
    values: dict[str, set[str]] = {}
    sites, outcomes = labels(source.frame[site_col]), labels(source.frame[column])
    for site, value in dict.fromkeys(zip(sites, outcomes, strict=True)):
        if value.lower() not in UNKNOWN:
            values.setdefault(site, set()).add(plain(value))
    pairs = {frozenset(own): site for site, own in values.items() if len(own) == 2}
    has_grades = any(len(own) > 2 for own in values.values())
    if len(pairs) < 2 or has_grades:
        return source
    named = {plain(part) for text in (events.values if events else ()) for part in text.split(",")}
    for first, second in combinations(pairs, 2):
        are_shifted = first | second == {"0", "1", "2"} and first & second == {"1"}
        lacks_events = not first & second and bool(first & named) != bool(second & named)
        if are_shifted or lacks_events:
            raise UnlikeOutcomesError(
                f"{source.origin}: {column!r} is {listed(sorted(first))} at {pairs[first]!r}, and "
                f"{listed(sorted(second))} at {pairs[second]!r}. Name each site's event with --event, or if "
                "that cannot tell them apart, recode one with `values` in its column settings"
            )
    return source


def is_reversed(source: Source, outcome: str, time: str) -> bool:
    """Return whether 1 or yes seems to mean censoring in the outcome of these survival times."""
    if not has_word(outcome, CENSORING):
        return is_called(outcome, NO_EVENT)
    return has_shorter_times(read_cells(source.frame[time]).numbers, 1 - events_in(source.frame[outcome]))


def is_measurement(source: Source, name: str) -> bool:
    """Return whether a column has too many different numbers to be an event."""
    numbers = read_cells(source.frame[name]).numbers
    return len(np.unique(numbers[~np.isnan(numbers)])) > MOST_GRADES


def continuous_outcome_error(
    source: Source, outcome: str, member: str | None, places: Sequence[str] = ()
) -> InvalidValueError:
    """Return the refusal of a measured outcome, with the call of a regression on the files at `places`."""
    places = places or ([source.origin] if os.path.isfile(source.origin) else [])
    table = repr([*places]) if len(places) > 1 else repr(places[0]) if places else "df"
    members = "" if len(places) > 1 else ", n_members=4"
    if member is not None:
        members = "" if member == "member" else f", member_col={member!r}"
    repeated = find_repeated_patients(source.frame, outcome, source.find(member))
    if repeated is not None and repeated.column is not None:
        members += f", cluster_col={repeated.column!r}"
    terms = " + ".join(map(_term, _example_predictors(source, outcome, member))) or "1"
    formula = f"{_term(outcome)} ~ {terms}"
    return InvalidValueError(
        f"{source.origin}: {outcome!r} is a continuous outcome, and a risk model needs an event. Fit a "
        f"linear regression, with your own predictors in place of these, in Python: "
        f"ledgerfed.simulate_statistics({table}{members}).glm({formula!r}).summary()"
    )


def _example_predictors(source: Source, outcome: str, member: str | None) -> list[str]:
    frame, later = source.frame, find_later_columns(source.frame, None)
    chosen = []
    for name, cells in frame.items():
        is_taken = name in (outcome, member, *later.times, *later.others) or name.lower().startswith(UNNAMED)
        is_id = has_word(
            name, "id|no|nr|record|rownames|index|code|phone|zip|race|ethnicity"
        ) or names_patients(name, cells)
        if cells.dtype.kind in "iuf" and value_codes(cells).max() > 0 and not is_taken and not is_id:
            chosen.append(name)
    return chosen[:_EXAMPLE_TERMS]


def _term(column: str) -> str:
    return column if column.isidentifier() else f'Q("{column}")'
