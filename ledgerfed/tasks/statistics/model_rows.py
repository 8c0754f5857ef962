"""A site's rows in a plan with a risk model: the model's own task reads the files, and computes the risks."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import numpy as np

from ledgerfed.data.modalities.patients.same_ids import plain
from ledgerfed.data.modalities.patients.withdrawn import short_hash
from ledgerfed.display.notes import subject_of
from ledgerfed.membership.scored_cases import ScoredCases
from ledgerfed.node.runtime.site import Site
from ledgerfed.node.runtime.task import Task, task_named
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.risk.basis import RiskBasis
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.protocol.statistics.certified_model import (
    FOLLOW_UP,
    IN_TRAINING,
    MODEL_RISK,
    PREDICTORS,
    RISK_KIND,
    SINCE_ENTRY,
    CertifiedModel,
    RiskKind,
)
from ledgerfed.protocol.task import RISK
from ledgerfed.tasks.statistics.plans.model_plan import further_names, horizon_of
from ledgerfed.tasks.statistics.rows import PATIENT, Rows, rows_of
from ledgerfed.tasks.statistics.site_file import prepare_cells


def task_of_model(model: CertifiedModel) -> tuple[Task, FederationConfig]:
    """Return the task that has trained a model, and its configuration; that is never a plug-in."""
    return task_named(RISK), FederationConfig.from_bytes(model.configuration.encode())


def read_model_rows(site: Site, plan: AnalysisPlan, model: CertifiedModel) -> Rows:
    """Return a row for each of the site's cases; a LedgerFedError: its files do not fit model or plan."""
    task, _ = task_of_model(model)
    cases = task.score_cases(site, model, further_names(plan, model.basis))
    return rows_of_cases(cases, plan, model.basis)


def rows_of_cases(cases: ScoredCases, plan: AnalysisPlan, basis: RiskBasis) -> Rows:
    """Return the plan's columns of these cases; InvalidValueError: a cell is outside the codebook."""
    columns: dict[str, Any] = {
        basis.outcome: cases.outcome,
        MODEL_RISK: cases.risk,
        IN_TRAINING: [int(kind is not RiskKind.NEW) for kind in cases.kinds],
        RISK_KIND: [kind.value for kind in cases.kinds],
        PREDICTORS: [level.value for level in cases.predictors],
        FOLLOW_UP: cases.followed * horizon_of(basis)[0],
        SINCE_ENTRY: cases.since_entry,
    }
    place = f"the cases of {cases.origin}"
    notes = [*cases.notes]
    for name, cells in cases.further.items():
        columns[name], cell_notes = prepare_cells(
            cells, plan.variable(name), f"{place}, {name!r}", follows_proposal=plan.rule_set.checks_own_rows
        )
        notes += cell_notes
    rows = rows_of(columns, plan, place=place, doubts=cases.doubts)
    # Most levels of these two columns are unused, which is worth no note.
    notes += [note for note in rows.notes if subject_of(note) not in (RISK_KIND, PREDICTORS)]
    patients = np.unique(cases.patients, return_inverse=True)[1].astype(np.float64)
    return replace(
        rows,
        values={**rows.values, PATIENT: patients},
        notes=tuple(notes),
        ids=tuple(short_hash(plain(patient).encode()).hex() for patient in cases.patients),
    )
