"""The rules of all members of a simulation or of a fold, and the note on them."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import replace

import numpy as np

from ledgerfed.display.notes import Note, decisive
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.risk.rule import MOST_RULES, Rule, share_of, union
from ledgerfed.tasks.risk.model.cases.cohort import Cohort
from ledgerfed.tasks.risk.model.cases.units import Design, design_in, rule_values
from ledgerfed.tasks.risk.model.features.boosted_rules import FEWEST_UNITS, propose_rules


def proposals_of(basis: RiskBasis, cohorts: Collection[Cohort]) -> list[tuple[Rule, ...]]:
    """Return the members' rules as in a study: the first proposes it, and each other adds its share."""
    most_of_others = share_of(len(cohorts))
    proposals = []
    for position, cohort in enumerate(cohorts):
        most = MOST_RULES if position == 0 else most_of_others
        proposals.append(propose_rules(basis, cohort, most))
    return proposals


def rules_note(basis: RiskBasis) -> str:
    """Return what became of the setting `interactions`."""
    if basis.rules:
        return decisive(
            f"interactions: the model has {len(basis.rules)} rules, whose thresholds all members see. In an "
            "open update, two similar rules can single out a case; use secure aggregation for personal data"
        )
    return Note(
        "interactions: the model has no rules; a rule needs events, room for a column, and "
        f"{FEWEST_UNITS} subjects of one member on each side"
    )


def with_rules_of_fold(
    basis: RiskBasis, cohorts: Mapping[str, Cohort], training: Collection[Cohort]
) -> Mapping[str, Cohort]:
    """Return the cohorts with the rules of the `training` cases in their rule columns; spare ones are 0.

    The basis's own rules were chosen with the held-out outcomes, and would flatter a cross-validation.
    """
    if not basis.rules:
        return cohorts

    # Each rule column takes the fold's next rule of its modality, while there is one.
    fold_rules = union(proposals_of(basis, training), MOST_RULES)
    unassigned = {
        modality: iter([rule for rule in fold_rules if rule.modality == modality])
        for modality in basis.modalities
    }
    rule_by_column = {
        j: next(unassigned[column.modality], None) for j, column in enumerate(basis.columns) if column.rule
    }

    def replace_rules(design: Design) -> Design:
        assert design.recorded is not None
        recorded = design.recorded.copy()
        for j, rule in rule_by_column.items():
            recorded[:, j] = np.nan if rule is None else rule_values(rule, basis, recorded, design.present)
        in_force = replace(basis, columns=design.units, limit=design.limit)
        # Without `units`, `design_in` computes the columns anew.
        return design_in(replace(design, recorded=recorded, units=()), in_force)

    with_fold_rules = {}
    for name, cohort in cohorts.items():
        design = replace_rules(cohort.design)
        with_left_out = None if cohort.recorded is None else replace_rules(cohort.recorded)
        with_fold_rules[name] = replace(cohort, design=design, recorded=with_left_out)
    return with_fold_rules
