"""The notes of a validation: what it did to the rows, and what speaks against its figures.

The study's members and a release get the same notes; a release only rounds or leaves out their counts. The
notes rest on two views of each group of patients (`groups`):
- its stratum, for the exact counts. `groups.whole` is that of all patients;
- its record, for what the reader sees. That has no `observed` share if the group is too small or is redacted.
  In it, `against` is the AUROC of an existing score that the model is compared with.

A note's weight, such as `decisive` or `alarm`, is that of `display.notes`.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from ledgerfed.display.notes import alarm, decisive
from ledgerfed.display.wording import Wording, compose
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.protocol.statistics.plan_words import name_column
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.results.statistics.parts import Counter, exactly
from ledgerfed.results.statistics.validation.cells import bands_of
from ledgerfed.results.statistics.validation.groups import (
    WITHIN,
    Groups,
    Record,
    groups_of,
    is_below_chance,
    is_weighted,
    judged_measure,
    leading_record,
    name_groups,
)
from ledgerfed.results.statistics.validation.spread import MEASURE_NAMES
from ledgerfed.results.statistics.words import Table

SOUND_EVENTS: Final = 100
"""The usual least number of events, and of non-events, for an external validation."""
_TREATMENTS: Final = {
    "unfollowed": "left out, because their site followed nobody to the horizon; at small sites that lowers "
    "the observed risk, so try an earlier horizon",
    "short": "at sites that followed nobody to the horizon; other sites' patients stand for them, which "
    "assumes that their late risks are alike",
    "censored": "censored before the horizon; other rows are weighted to stand for them (IPCW), "
    "which assumes that censoring does not depend on the risk",
    "heavy": "weighted more than tenfold for censoring, so the figures are unstable; try an earlier horizon",
    "clipped": "predicted within 1e-8 of 0 or 1, and moved away from that for intercept and slope",
}
"""The keys of a stratum that count specially treated rows, each with the end of "12 rows were …"."""
_DEPEND_ON_GROUP: Final = ("unfollowed", "short", "heavy")
"""Each group has its own censoring curves, so it can have such rows where the whole has none."""
_SCOPES: Final = {"auroc": "", "auroc_within": " (within sites)"}


def notes_of(
    analysis: Validation, table: Table, plan: AnalysisPlan, records: Sequence[Record], show_count: Counter
) -> Iterator[str]:
    """Yield the notes on a validation that has a result.

    Args:
        analysis: the validation, as the plan has it.
        table: its certified table, which is exact also for a release.
        plan: the study's plan.
        records: the rows that the reader sees; the first is of all patients.
        show_count: `exactly` for members. For a release it rounds a count, and gives None for a small one.
    """
    groups = groups_of(analysis, table, plan)
    estimated = [record for record in records if record["observed"] is not None]
    yield from _note_treated_rows(groups, estimated, show_count)
    if pooled := [
        record["group"] for record in estimated if groups.by_name[record["group"]].get("is_pooled")
    ]:
        yield (
            "a site followed too few to the horizon for censoring weights of its own, so these come from all "
            f"sites' Kaplan-Meier estimate in: {', '.join(pooled)}"
        )
    if groups.unfollowed:
        yield decisive(
            "no site followed anybody to the horizon, so there is no estimate, in: "
            f"{', '.join(groups.unfollowed)}; try an earlier horizon"
        )
    if groups.whole["patients"] < groups.whole["rows"]:
        yield "each of a patient's rows counts, and errors are clustered by patient"
    if is_weighted(groups.whole):  # some rows are censored, or a patient has several
        yield "the intervals of the risk groups are approximate: they share one design effect"

    yield from _note_weak_estimates(analysis, estimated)
    # Each score that is a risk has bands, its counts between the thresholds of the decision curve.
    if analysis.against is not None and len(bands_of(groups.whole)) == 1:
        yield f"{analysis.against} has no net benefit, because its range is not within 0 to 1"

    of_one_site = [record["group"] for record in estimated if groups.by_name[record["group"]]["members"] == 1]
    if of_one_site:
        yield f"a single site has all patients, so the figures are its own, in: {', '.join(of_one_site)}"
    yield from _note_pooling(estimated, table, plan)
    yield from _note_heterogeneity(table, plan)


def has_few_events(record: Record) -> bool:
    """Return whether a group has too few events, or too few non-events, for a sound validation."""
    return bool(min(record["events"], record["non_events"]) < SOUND_EVENTS)


def _note_treated_rows(groups: Groups, estimated: Sequence[Record], show_count: Counter) -> Iterator[str]:
    """Yield a note for each of the _TREATMENTS that any row had."""
    for key, treatment in _TREATMENTS.items():
        if groups.whole.get(key):
            yield f"{_say_rows_were(groups.whole[key], show_count)} {treatment}"
        if key not in _DEPEND_ON_GROUP:
            continue
        if show_count is exactly:
            for name, stratum in (*groups.by_training.items(), *groups.by_level.items()):
                if stratum.get(key):
                    yield f"within the group {name!r}, {_say_rows_were(stratum[key], show_count)} {treatment}"
        else:  # a release gives no count by group, and names no redacted group
            names = [record["group"] for record in estimated[1:] if groups.by_name[record["group"]].get(key)]
            if names:
                yield f"within {', '.join(map(repr, names))}, some rows were {treatment}"


def _say_rows_were(rows: int, show_count: Counter) -> str:
    if show_count is exactly:
        return "1 row was" if rows == 1 else f"{rows:,} rows were"
    rounded = show_count(rows)
    return f"about {rounded:,} rows were" if rounded else "some rows were"


def _note_weak_estimates(analysis: Validation, estimated: Sequence[Record]) -> Iterator[str]:
    """Yield notes on the groups whose estimates are unsound, reversed or missing."""
    if too_small := [record["group"] for record in estimated if has_few_events(record)]:
        yield decisive(
            f"a sound validation needs {SOUND_EVENTS} patients with an event and {SOUND_EVENTS} without; "
            f"there are fewer among {name_groups(too_small)}"
        )

    leading = leading_record(estimated)  # the group that the model is judged by
    if leading["against"] is not None and leading[judged_measure("against", leading)] < 0.5:
        yield decisive(
            f"the AUROC of {analysis.against} is below one half, which inflates the gain; if low values "
            "mean more risk, derive a column with its negative, and compare with that"
        )

    judged = [(record, judged_measure("auroc", record)) for record in estimated]
    # A score that only tells sites apart is often just below one half within them, and not reversed.
    if below_chance := [
        record["group"] + _SCOPES[key]
        for record, key in judged
        if (record[key] < 0.5 if key == "auroc" else is_below_chance(key, record))
    ]:
        yield alarm(
            compose(
                "the AUROC is below one half in: {}; check that {} is the risk of the event, and which value "
                "of {} is the event",
                ", ".join(below_chance),
                name_column(analysis.risk),
                name_column(analysis.outcome),
            )
        )
    if without_error := [
        record["group"] + _SCOPES[key] for record, key in judged if record[f"{key}_se"] is None
    ]:
        yield decisive(
            f"the AUROC has no interval in: {', '.join(without_error)}; the risks are constant, or separate "
            "the outcomes"
        )

    for measure in ("intercept", "slope"):
        if without_estimate := [record["group"] for record in estimated if record[measure] is None]:
            yield decisive(
                f"the calibration {measure} has no estimate in: {', '.join(without_estimate)}; the risks may "
                "be constant or extreme, or separate the outcomes",
                kind="no calibration",
            )


def _note_pooling(estimated: Sequence[Record], table: Table, plan: AnalysisPlan) -> Iterator[str]:
    """Yield the limits of a pooled AUROC, and the groups that lack one within sites."""
    if plan.rule_set.guards_pairs and 1 < table["members"] < plan.min_sites:
        yield decisive(
            compose(
                "there is no AUROC within sites, since among fewer than {}{} sites it could show each site's "
                "events",
                Wording("min_sites = "),
                plan.min_sites,
            )
        )
    elif plan.rule_set.ranks_within_sites:
        shown = [(record, key) for record in estimated for key in WITHIN if record[key] is not None]
        if lacking := dict.fromkeys(record["group"] for record, key in shown if record[WITHIN[key]] is None):
            yield decisive(
                f"an AUROC within sites is withheld in: {', '.join(lacking)}, since it could show one site's "
                "own or a small count"
            )
    elif table["members"] > 1:
        yield "the AUROC also compares patients of different sites; a new validation gives that within sites"
    yield "the AUROC is approximate, since pooled ranks come from bins"


def _note_heterogeneity(table: Table, plan: AnalysisPlan) -> Iterator[str]:
    """Yield what the comparison of sites lacks; measures that lack the same share their notes.

    The table's `members` are the sites with rows. Its `heterogeneity` has a line for each measure: how many
    `members` have an estimate of it, and, unless they are too few, Cochran's `q` and the mean `coef`.
    """
    measures_by_state: dict[tuple[int, bool, bool], list[str]] = {}
    for line in table["heterogeneity"]:
        state = line["members"], line["q"] is not None, line["coef"] is not None
        measures_by_state.setdefault(state, []).append(MEASURE_NAMES[line["measure"]])

    for (sites, has_test, has_mean), measures in measures_by_state.items():
        of_measures = "" if len(measures_by_state) == 1 else f" of the {' and the '.join(measures)}"
        if sites < table["members"]:
            yield (
                f"heterogeneity{of_measures} leaves out {table['members'] - sites} of {table['members']} "
                "sites, whose own rows give no estimate"
            )
        if not has_mean:
            missing = "prediction interval" if has_test else "test of heterogeneity"
            yield compose(
                "there is no {}{}, since it could show a site's own estimate: the test needs {}{} sites "
                "with an estimate, and the prediction interval one more",
                missing,
                of_measures,
                Wording("min_sites = "),  # a terminal names the setting, and a page only its value
                plan.min_sites,
            )
