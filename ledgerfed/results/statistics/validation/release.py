"""The release of a validation, whose readers must learn no small count.

The plan's `Rule` redacts a count below `min_cell` (`rule.count` gives None), and rounds any other to a
multiple of the *step*, `round_to`. This module decides which groups are shown; `rounding` computes their
counts.

The groups inside and outside the model's training are one *division* of all patients, and the subgroups are
another (`groups`). A *score* is the model's risk ("auroc"), or an existing one that it is compared with
("against").

Estimates are sums over patients, so a reader can subtract groups, and solve for a few unknown counts. Hence:
1. counts are rounded to a step of at least `min_cell`, since they are cumulative;
2. a group is redacted unless it has a step of patients with an event, and as many without;
3. so is a group whose risks have at most five values, unless each value has so many; and one whose risks
   all but separate the outcomes, which tells of empty cells;
4. so is a subgroup that differs by a few rows from the patients inside or outside the training;
5. with any redacted group goes the smallest other group of the same division, so that the difference from all
   patients is large;
6. rules 3 and 5 hold for the existing score too, and redact only its own figures;
7. calibration and net benefit are of one group alone, so no two such tables can be subtracted;
8. estimates end at the second digit of their standard errors, and intervals are rounded outwards;
9. an AUROC within sites is redacted unless its sites and pairs pass rules 2 and 3. No count of them is shown.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from math import ceil, floor, log10
from typing import Any, Final

from ledgerfed.display.notes import routine
from ledgerfed.display.wording import compose
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.results.statistics.disclosure.counts import Rule, with_three_digits
from ledgerfed.results.statistics.parts import FLOW, exactly
from ledgerfed.results.statistics.result import NEAR, AnalysisResult
from ledgerfed.results.statistics.validation import cells
from ledgerfed.results.statistics.validation.censoring import (
    CENSORED_BY_RISK,
    SHORT_FOLLOW_UP,
    censoring_findings,
)
from ledgerfed.results.statistics.validation.groups import (
    RANGES,
    TRAINED,
    WITHIN,
    Groups,
    Record,
    columns_of,
    empty_record,
    groups_of,
    leading_record,
    rows_of,
)
from ledgerfed.results.statistics.validation.notes import notes_of
from ledgerfed.results.statistics.validation.rounding import RoundedGroup
from ledgerfed.results.statistics.validation.spread import spread_part
from ledgerfed.results.statistics.words import Table, min_cell_words
from ledgerfed.results.value import DONE

_WHY_VALIDATION_IS_WITHHELD: Final = (
    "its figures could show a count below {}: of events or non-events, in all or at some of the "
    "risks; add patients, or merge the rare values of a risk that has only a few"
)
_LEAST_STEP: Final = 3
"""With a step of 2, the released count 2 would stand for no other."""
_BINS_OF: Final = {"auroc": (0, "bins"), "against": (1, "against_bins")}
"""For each score: its place in a stratum's `commonest`, and the key of its bins, which count the outcomes in
ascending ranges of the score."""
_RELEASED_KEYS: Final = (
    "rows",
    "patients",
    "events",
    "training",
    "trained",
    SHORT_FOLLOW_UP,
    CENSORED_BY_RISK,
)
"""The keys of a released table: its totals, who and how many were in the training, and the two warnings on
censoring."""


def why_validation_is_withheld(
    exact: AnalysisResult, _analysis: Validation, _plan: AnalysisPlan, rule: Rule
) -> str | None:
    """Return the reason if even the group of all patients is redacted."""
    if "strata" not in exact.table:  # it is running, or has failed before its counts
        return None
    if _is_safe_to_release(exact.table["strata"][0], "auroc", _widen_step(rule)):
        return None
    return compose(_WHY_VALIDATION_IS_WITHHELD, min_cell_words(rule.min_cell))


def release_validation(
    bare: AnalysisResult, exact: AnalysisResult, analysis: Validation, plan: AnalysisPlan, rule: Rule
) -> AnalysisResult:
    """Return the release of a validation that is not withheld.

    `exact` is the members' result. `bare` is a copy of it without any figure, and gets those that are shown.
    """
    rule = _widen_step(rule)
    if rule.round_to == 1:  # the plan neither redacts nor rounds
        return replace(
            bare,
            rows=exact.rows,
            parts=tuple(part for part in exact.parts if part.name != FLOW),  # the caller releases the flow
            notes=tuple(notes_of(analysis, exact.table, plan, exact.records(), exactly)),
            table={key: exact.table[key] for key in _RELEASED_KEYS if key in exact.table},
        )

    groups = groups_of(analysis, exact.table, plan)
    redacted = _find_redacted_groups(groups, ["auroc"], rule)
    uncompared: set[str] = set()  # the groups without the existing score's figures; rule 6
    if analysis.against is not None:
        uncompared = _find_redacted_groups(groups, ["auroc", "against"], rule)
    records = []
    for record in exact.records():
        name = record["group"]
        released = empty_record(name)
        if name not in redacted:
            group = RoundedGroup(groups.by_name[name], rule)
            released |= group.counts()
            released |= group.observed()
            hidden = _find_redacted_measures(groups.by_name[name], rule, is_compared=name not in uncompared)
            released |= _round_estimates(record, hidden)
        records.append(released)

    # Rule 7: that group is the patients outside the training if their figures are shown, or else all.
    leading_name = leading_record(records)["group"]
    leading = RoundedGroup(groups.by_name[leading_name], rule)
    parts = [
        cells.calibration_part(leading_name, leading.calibration()),
        cells.benefit_part(leading_name, leading.benefit(cells.thresholds_of(analysis))),
    ]
    if exact.table["heterogeneity"]:  # the comparison of sites, which has no count of patients
        parts.append(with_three_digits(spread_part(exact.table)))
    notes = (
        *_note_few_left_out(exact.table["left_out"], plan),
        *notes_of(analysis, exact.table, plan, records, rule.row_counter(exact.table)),
        *_note_rounding(rule, has_redactions=bool(redacted or uncompared)),
    )
    table = {**_release_sizes(groups, records, rule), **censoring_findings(groups, records)}
    return replace(bare, rows=rows_of(records, plan), parts=tuple(parts), notes=notes, table=table)


def _widen_step(rule: Rule) -> Rule:
    """Return the rule whose step is the least multiple of `round_to` that holds `min_cell`; rule 1."""
    if rule.min_cell <= 1:
        return rule
    step = ceil(max(rule.min_cell, _LEAST_STEP) / rule.round_to) * rule.round_to
    return Rule(step, step)


def _find_redacted_groups(groups: Groups, scores: Sequence[str], rule: Rule) -> set[str]:
    """Return the names of the groups that may not show figures of all these scores; rules 2 to 5."""
    redacted = {
        name
        for name, stratum in groups.by_name.items()
        if not all(_is_safe_to_release(stratum, score, rule) for score in scores)
    }
    if rule.min_cell <= 1:
        return redacted
    for name, subgroup in groups.by_level.items():  # rule 4
        if any(_differ_by_few(subgroup, stratum) for stratum in groups.by_training.values()):
            redacted.add(name)
    for division in (groups.by_training, groups.by_level):  # rule 5
        shown_sizes = {name: stratum["rows"] for name, stratum in division.items() if name not in redacted}
        lacks_rows = sum(shown_sizes.values()) != groups.whole["rows"]
        if shown_sizes and lacks_rows:
            redacted.add(min(shown_sizes, key=shown_sizes.__getitem__))
    return redacted


def _is_safe_to_release(stratum: Table, score: str, rule: Rule) -> bool:
    """Return whether a group's figures of one score give no small count away; rules 2 and 3."""
    if stratum["status"] != DONE or not _has_both_outcomes(stratum, rule):
        return False
    if rule.min_cell <= 1:
        return True
    place, key = _BINS_OF[score]
    commonest, bins = stratum["commonest"][place], stratum[key]
    # `commonest` has the rows of up to five of the fullest cells in a fine histogram of the score. If hardly
    # a row lies outside them, the score has few values. Each must then be a bin, to be checked.
    # No sum counts the patients outside, so they are taken to have as many rows each as all others.
    rows_outside = stratum["rows"] - sum(commonest)
    has_few_values = rows_outside * stratum["patients"] < rule.min_cell * stratum["rows"]
    has_bin_for_each = sorted(cell["rows"] for cell in bins) == sorted(commonest)
    if has_few_values and not (has_bin_for_each and all(_has_both_outcomes(cell, rule) for cell in bins)):
        return False
    # The AUROC is the share of pairs, of a patient with an event and one without, that are in order.
    area = float(stratum[score]["value"])
    pairs_out_of_order = min(area, 1 - area) * stratum["events"] * stratum["non_events"]
    return bool(pairs_out_of_order >= rule.min_cell)


def _has_both_outcomes(cell: Table, rule: Rule) -> bool:
    """Return whether a stratum or a bin has events and non-events, neither redacted nor rounded to 0."""
    return bool(rule.count(cell["events"]) and rule.count(cell["non_events"]))


def _differ_by_few(first: Table, second: Table) -> bool:
    """Return whether two strata differ, but by so few patients (NEAR) that subtraction could show them."""
    difference = abs(first["events"] - second["events"]) + abs(first["non_events"] - second["non_events"])
    return bool(0 < difference <= NEAR)


def _find_redacted_measures(stratum: Table, rule: Rule, *, is_compared: bool) -> set[str]:
    """Return what a shown group lacks; unless it `is_compared`, all of the existing score. Rules 6 and 9."""
    redacted = set() if is_compared else {"against", "gain", WITHIN["against"], WITHIN["gain"]}
    within = stratum.get("within", {})
    for score in within.keys() & _BINS_OF.keys():
        area = float(within[score]["value"])
        pairs = float(within["share"]) * stratum["events"] * stratum["non_events"]
        has_few_pairs = rule.min_cell > 1 and min(area, 1 - area) * pairs < rule.min_cell
        if has_few_pairs or not _has_both_outcomes(within, rule):
            redacted |= {WITHIN[score], WITHIN["against"], WITHIN["gain"]}
    return redacted


def _round_estimates(record: Record, redacted: set[str]) -> dict[str, float]:
    """Return the columns of the AUROCs, the calibration intercept and slope, and the Brier score; rule 8."""
    rounded: dict[str, float] = {}
    for measure in (*RANGES, *WITHIN.values()):
        if record.get(measure) is None or measure in redacted:
            continue
        value, error, lower, upper = (record[column] for column in columns_of(measure))
        if error is None:
            rounded[measure] = round(value, 2)
            continue
        decimals = max(0, 1 - floor(log10(error))) if error else 2
        interval = floor(lower * 10**decimals) / 10**decimals, ceil(upper * 10**decimals) / 10**decimals
        figures = round(value, decimals), round(error, decimals), *interval
        rounded.update(zip(columns_of(measure), figures, strict=True))
    if "gain" not in redacted and record["gain_p"] is not None:
        rounded["gain_p"] = round(record["gain_p"], 3)
    return rounded


def _release_sizes(groups: Groups, records: Sequence[Record], rule: Rule) -> dict[str, Any]:
    """Return the totals for the released table, from the released `records`, whose first is of all."""
    sizes = {name: records[0][name] for name in ("rows", "patients", "events")}
    sizes["training"] = groups.training
    for record in records:
        if record["group"] == TRAINED:
            # A redacted group has no count in its record, but the findings still say about how many they are.
            trained = record["patients"] or rule.count(groups.by_training[TRAINED]["patients"])
            sizes["trained"] = min(trained, sizes["patients"]) if trained else None
    return sizes


def _note_few_left_out(rows: int, plan: AnalysisPlan) -> Iterator[str]:
    """Yield a note on incomplete rows that are too few to be counted, unless "a few" could only mean one."""
    if 0 < rows < plan.min_cell and plan.min_cell >= _LEAST_STEP:
        yield "a few incomplete rows were left out"


def _note_rounding(rule: Rule, *, has_redactions: bool) -> Iterator[str]:
    """Yield what was done to the figures; a `routine` note is shown only on request."""
    if has_redactions:
        yield (
            "a group's figures are redacted where they, or their difference from the other groups, could "
            "show a small count"
        )
    yield routine(
        f"events and non-events are rounded to {rule.round_to}, and those of a risk group can be off by "
        f"{rule.round_to // 2 * 2}. Rows, observed shares and net benefit follow from the rounded counts, "
        "and the shares' intervals are widened for that. Other estimates end at the second digit of their "
        "standard errors, and the mean risk of a risk group at its own"
    )
    if rule.min_cell > 1:
        yield routine(
            f"risk groups are merged until each surely has {rule.min_cell} patients with an event and "
            f"{rule.min_cell} without. A net benefit needs as many true positives and true negatives, but a "
            "threshold that flags nearly all patients counts as treating all"
        )
