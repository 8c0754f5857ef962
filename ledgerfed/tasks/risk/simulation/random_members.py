"""Assigns the patients or machines of one site to simulated members.

Rules:
- all cases of a patient or machine (`Cases.clusters`) go to one member;
- the assignment is random and stratified: members get equally many units with an event, give or take one;
- the first one depends on the ids and outcomes alone, so a table gives the same members every time.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import fields, replace
from typing import Any, Final

import numpy as np
import numpy.typing as npt

from ledgerfed.data.modalities.cases.outcomes import Outcomes
from ledgerfed.data.modalities.encoder import Texts
from ledgerfed.data.series.arrays import Floats
from ledgerfed.display.notes import routine
from ledgerfed.errors import InvalidValueError
from ledgerfed.limits import checked_count
from ledgerfed.membership.settings import FEWEST_MEMBERS, MOST_MEMBERS
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.cases.units import design_in

ASSIGNED: Final = "ledgerfed-member"
"""The column by which further cases may name such a member."""
_SEED: Final = 0


def with_random_members(outcomes: Outcomes, count: int) -> Outcomes:
    """Return the outcomes with so many members, and a note; InvalidValueError: too few, or too many."""
    units = np.unique(outcomes.cases.clusters)
    most = min(len(units), MOST_MEMBERS)
    if not FEWEST_MEMBERS <= checked_count("n_members", count) <= most:
        raise InvalidValueError(
            f"{outcomes.origin} has {len(units):,} subjects, so --members (`n_members`) is from "
            f"{FEWEST_MEMBERS} to {most:,}, got {count}"
        )
    places = _places(outcomes.cases.clusters, outcomes.y, count, np.random.default_rng(_SEED)).tolist()
    names = {place: f"member {number}" for number, place in enumerate(dict.fromkeys(places), 1)}
    note = routine(
        f"{outcomes.origin}: {len(units):,} subjects were assigned to {count} members at random, "
        "stratified by outcome",
        "random members",
    )
    members = np.array([names[place] for place in places], dtype=object)
    return replace(outcomes, members=members, notes=(note, *outcomes.notes))


def reassigned(
    cohorts: Mapping[str, Cohort], basis: RiskBasis, rng: np.random.Generator
) -> dict[str, Cohort]:
    """Return the same members after another random assignment of all their units."""
    everybody = _pooled([*cohorts.values()], basis)
    places = _places(everybody.cases.clusters, everybody.y, len(cohorts), rng)
    return {name: everybody[places == place] for place, name in enumerate(cohorts)}


def _places(units: Texts, y: Floats, count: int, rng: np.random.Generator) -> npt.NDArray[np.intp]:
    """Return the member of each case [n], from 0."""
    of_case = np.unique(units, return_inverse=True)[1]
    has_event = np.bincount(of_case, y) > 0
    order = np.lexsort((rng.random(len(has_event)), has_event))
    return (np.argsort(order) % count)[of_case]


def _pooled(cohorts: Sequence[Cohort], basis: RiskBasis) -> Cohort:
    """Return the cases of all cohorts, with their values as they were recorded."""

    def stacked(parts: Sequence[Any]) -> Any:
        """Return the first part, with the arrays of all."""
        given = [
            field.name for field in fields(parts[0]) if isinstance(getattr(parts[0], field.name), np.ndarray)
        ]
        return replace(
            parts[0], **{name: np.concatenate([getattr(part, name) for part in parts]) for name in given}
        )

    designs = [design_in(cohort.recorded or cohort.design, basis) for cohort in cohorts]
    return Cohort(
        cases=stacked([cohort.cases for cohort in cohorts]),
        design=stacked(designs),
        y=np.concatenate([cohort.y for cohort in cohorts]),
        followed=np.concatenate([cohort.followed for cohort in cohorts]),
        rules=cohorts[0].rules,
        copies=cohorts[0].copies,
    )
