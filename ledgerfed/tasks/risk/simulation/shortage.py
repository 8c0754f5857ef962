"""What a simulation does where too few members have the events that an open update needs."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Final

from ledgerfed.data.tables.values.labels import listed
from ledgerfed.errors import InvalidValueError
from ledgerfed.membership.defaults import MAX_COMMITTEE, updates_among
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.tasks.risk.defaults import fewest_steps
from ledgerfed.tasks.risk.model.cases.cohort import FOLDS, Cohort
from ledgerfed.tasks.risk.model.privacy.disclosure import shortage
from ledgerfed.tasks.risk.model.privacy.minimum import least_subjects
from ledgerfed.tasks.risk.options import usual_min_units

FEWEST_MACHINES: Final = 2
"""The `min_units` of a small fleet; with 1, an update could be a single machine's."""


def require_senders(basis: RiskBasis, cohorts: Mapping[str, Cohort]) -> None:
    """Raise InvalidValueError if too few members may send; it names the settings with which enough may."""
    if have_senders(basis, cohorts):
        return
    short = [name for name, cohort in cohorts.items() if shortage(cohort, basis)]
    least = max(least_subjects(basis, cohort.subject) for cohort in cohorts.values())
    remedy = "give more outcomes"
    for_machines = replace(basis, min_units=min(basis.min_units, FEWEST_MACHINES))
    if have_senders(for_machines, cohorts):
        lower = f"--min-units {for_machines.min_units} (min_units={for_machines.min_units})"
        remedy = f"or, if the subjects are machines, {lower}"
    elif laxer := next((one for one in _laxer(basis, 1, 1) if have_senders(one, cohorts)), None):
        lower = f"--min-events {laxer.min_events} (min_events={laxer.min_events})"
        # The default follows `min_events`, and needs no mention.
        if laxer.min_units < basis.min_units and laxer.min_units != usual_min_units(laxer.min_events):
            lower = f"min_events={laxer.min_events} and min_units={laxer.min_units} in Python"
        remedy = f"or, if an update may disclose so few cases, {lower}"
    raise InvalidValueError(
        f"{len(cohorts) - len(short)} of {len(cohorts)} members have {basis.min_events} events and as many "
        f"non-events from {least} subjects each, and a round needs "
        f"{senders_needed(len(cohorts))}; too few are at {listed(short)}. Use --privacy secure-sum, whose "
        f"members need no events; {remedy}"
    )


def for_fold(basis: RiskBasis, cohorts: Mapping[str, Cohort]) -> RiskBasis:
    """Return the basis for `cohorts` without a fold; if too few may send then, its limits shrink too."""
    events, units = (max(1, limit * (FOLDS - 1) // FOLDS) for limit in (basis.min_events, basis.min_units))
    return next((one for one in _laxer(basis, events, units) if have_senders(one, cohorts)), basis)


def _laxer(basis: RiskBasis, events: int, units: int) -> Iterator[RiskBasis]:
    """Yield the basis, and then with lower limits, down to so many `events` and `units`."""
    yield basis
    limit = basis.min_events
    while (limit := limit - max(1, limit // 32)) >= events:
        yield replace(basis, min_events=limit, min_units=max(units, min(basis.min_units, limit)))
    yield replace(basis, min_events=events, min_units=units)


def have_senders(basis: RiskBasis, cohorts: Mapping[str, Cohort]) -> bool:
    """Return whether enough members may send an open update."""
    return sum(shortage(cohort, basis) is None for cohort in cohorts.values()) >= senders_needed(len(cohorts))


def senders_needed(members: int) -> int:
    """Return how many of so many members must send an open update."""
    return updates_among(members, fewest_steps(min(members, MAX_COMMITTEE)))
