"""The rules of all members of a simulation or of a fold, and the note on them.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import replace

import numpy as np

from ledgerfed.display.notes import Note, decisive
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.risk.rule import MOST_RULES, Rule, share_of, union
from ledgerfed.tasks.risk.model.boosted_rules import FEWEST_UNITS, propose_rules
from ledgerfed.tasks.risk.model.cohort import Cohort
from ledgerfed.tasks.risk.model.units import Design, design_in, rule_values


def proposals_of(basis: RiskBasis, cohorts: Collection[Cohort]) -> list[tuple[Rule, ...]]:
    """Return the members' rules as in a study: the first proposes it, and each other adds its share."""
    shares = [MOST_RULES, *[share_of(len(cohorts))] * (len(cohorts) - 1)]
    return [propose_rules(basis, cohort, most) for cohort, most in zip(cohorts, shares, strict=False)]


def rules_note(basis: RiskBasis) -> str:
    """Return what became of the setting `interactions`."""
    if basis.rules:
        return decisive(
            f"interactions: the model has {len(basis.rules)} rules, whose thresholds all members see. In an "
            "open update, two similar rules can single out a case; use secure aggregation for personal data"
        )
    return Note(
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
