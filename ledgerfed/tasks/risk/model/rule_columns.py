"""Makes the members' rules columns of a basis, with a ridge group of their own.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace

import numpy as np

from ledgerfed.protocol.payload import MAX_WIDTH
from ledgerfed.protocol.risk_basis import MAX_GROUPS, Column, RiskBasis, Shape
from ledgerfed.protocol.risk_rule import MOST_RULES, Rule, share_of, union
from ledgerfed.tasks.risk.model.boosted_rules import FEWEST_UNITS, propose_rules
from ledgerfed.tasks.risk.model.cohort import Cohort
from ledgerfed.tasks.risk.model.units import FLAG_SCALE, Design, design_in, rule_values


def with_rules(basis: RiskBasis, proposals: Iterable[Sequence[Rule]]) -> RiskBasis:
    """Return the basis with the union of the proposals in place of its rules.

    Raises:
        InvalidValueError: a rule is on a feature that the basis lacks.
    """
    bare = replace(basis, columns=tuple(column for column in basis.columns if column.rule is None))
    group = min(bare.groups, MAX_GROUPS - 1)
    columns = (
        Column(one.modality, one.label, "0", FLAG_SCALE, shape=Shape.RULE, group=group, flag=True, rule=one)
        for one in union(proposals, min(MOST_RULES, MAX_WIDTH - bare.width))
    )
    return replace(bare, columns=(*bare.columns, *columns))


def proposals_of(basis: RiskBasis, cohorts: Collection[Cohort]) -> list[tuple[Rule, ...]]:
    """Return each member's share of the rules."""
    return [propose_rules(basis, cohort, share_of(len(cohorts))) for cohort in cohorts]


def rules_note(basis: RiskBasis) -> str:
    """Return what became of the setting `interactions`."""
    if basis.rules:
        return (
            f"interactions: the model has {len(basis.rules)} rules, whose thresholds all members see. In an "
            "open update, two similar rules can single out a case; use secure aggregation for personal data"
        )
    return (
        "interactions: the model has no rules; a rule needs events, room for a column, and "
        f"{FEWEST_UNITS} patients or machines of one member on each side"
    )


def with_rules_of_fold(
    basis: RiskBasis, cohorts: Mapping[str, Cohort], training: Collection[Cohort]
) -> Mapping[str, Cohort]:
    """Return the cohorts with the rules of the `training` cases in their rule columns; spare ones are 0.

    The basis's own rules were chosen with the held-out outcomes, and would flatter a cross-validation.
    """
    if not basis.rules:
        return cohorts
    found = union(proposals_of(basis, training), MOST_RULES)
    waiting = {name: iter([one for one in found if one.modality == name]) for name in basis.modalities}
    rules = {j: next(waiting[c.modality], None) for j, c in enumerate(basis.columns) if c.rule}

    def renewed(design: Design) -> Design:
        assert design.recorded is not None
        recorded = design.recorded.copy()
        for j, rule in rules.items():
            recorded[:, j] = rule_values(rule, basis, recorded, design.present) if rule else np.nan
        in_force = replace(basis, columns=design.units, limit=design.limit)
        return design_in(replace(design, recorded=recorded, units=()), in_force)

    return {
        name: replace(one, design=renewed(one.design), recorded=one.recorded and renewed(one.recorded))
        for name, one in cohorts.items()
    }
