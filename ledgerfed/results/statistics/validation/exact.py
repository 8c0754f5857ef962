"""The rows, further tables and notes of a validation, as the study's members see them.

Each stratum of the certified table becomes a record (`groups`). The calibration table and the decision curve
are of one group alone, the *leading* one, by which the model is judged: the patients outside the training if
they have estimates, or else all.

Nothing is redacted or rounded here; `release` does that for other readers.
"""

from __future__ import annotations

from typing import NamedTuple

from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.results.statistics.parts import Part, exactly, flow_if_filtered
from ledgerfed.results.statistics.validation import cells
from ledgerfed.results.statistics.validation.censoring import censoring_findings
from ledgerfed.results.statistics.validation.groups import (
    TRAINED,
    groups_of,
    leading_record,
    level_names,
    name_groups,
    record_of,
    rows_of,
)
from ledgerfed.results.statistics.validation.notes import notes_of
from ledgerfed.results.statistics.validation.spread import spread_part
from ledgerfed.results.statistics.words import Row, Table, rows_left_out


class ValidationFigures(NamedTuple):
    """The fields that a validation fills in its `AnalysisResult`.

    Attributes:
        rows: the measures of each group of patients.
        parts: any flow of patients, the calibration table, the decision curve, and any differences of sites.
        notes: remarks for the reader.
        table: the certified table with further keys: the totals of `patients` and `events`, the findings on
            censoring, and who was in the `training`; if only some were, their number is `trained`.
    """

    rows: tuple[Row, ...]
    parts: tuple[Part, ...]
    notes: tuple[str, ...]
    table: Table


def exact_figures(analysis: Validation, table: Table, plan: AnalysisPlan) -> ValidationFigures:
    """Return all that the certified table of a validation shows, if the validation has not failed."""
    groups = groups_of(analysis, table, plan)
    records = [record_of(name, stratum, plan) for name, stratum in groups.by_name.items()]
    leading = leading_record(records)["group"]
    leading_stratum = groups.by_name[leading]

    parts = [*flow_if_filtered(analysis, table)]
    parts.append(cells.calibration_part(leading, cells.exact_calibration(leading_stratum)))
    parts.append(cells.benefit_part(leading, cells.exact_benefit(analysis, leading_stratum)))
    if table["heterogeneity"]:  # the comparison of sites; a validation on one site's table has none
        parts.append(spread_part(table))

    # `unfollowed` rows were left out because their site followed nobody to the time that the risk refers to.
    needed = "a value, or follow-up" if groups.whole["unfollowed"] else "a value that the validation needs"
    notes = [
        *rows_left_out(table, needed),
        *notes_of(analysis, table, plan, records, show_count=exactly),
    ]
    if too_small := [record["group"] for record in records if record["observed"] is None]:
        notes.append(
            f"estimates need 2 events and 2 non-events, and there are fewer among {name_groups(too_small)}"
        )
    if empty_subgroups := [
        name for name in level_names(analysis, plan) if name not in (*groups.by_level, *groups.unfollowed)
    ]:
        notes.append(f"no row has {' or '.join(empty_subgroups)}")

    sizes = {
        "patients": groups.whole["patients"],
        "events": groups.whole["events"],
        "training": groups.training,
    }
    if groups.by_training:
        sizes["trained"] = groups.by_training[TRAINED]["patients"]
    return ValidationFigures(
        rows=rows_of(records, plan),
        parts=tuple(parts),
        notes=tuple(notes),
        table={**table, **sizes, **censoring_findings(groups, records)},
    )
