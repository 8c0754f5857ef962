"""The groups of patients in the validation of a risk model, and each group's measures with 95 % intervals.

The groups are all patients; those outside and inside the model's training, if the plan has a column that
marks them (`trained`); and a subgroup for each level of the plan's column `by`. The certified table has one
*stratum* for each, in that order: the group's exact totals and estimates, with these keys:
- `rows` and `patients`, which differ if a patient has several rows; `events` and `non_events`, the patients
  with and without an event; `censored`, the rows whose follow-up ended before the outcome was known. The
  other rows are weighted to stand for these;
- `status`, which is "done" unless the group is too small for estimates, and then has only its counts;
- `expected`, the mean predicted risk; and a `value` and `variance` for the `observed` share with an event,
  and for each measure in RANGES;
- `within`, from rules 12 on and if enough sites have both outcomes: the AUROCs within sites and their gain,
  the `events` and `non_events` of those sites, and the `share` of all pairs that lies within sites.

A *record* is a group's row of the result, by the names of the HEADER; a figure that it lacks is None.

Intervals are normal, and end where the measure does; for the AUROC that is pROC's. The observed share has
Wilson's interval at the effective sample size, and its ratio to the mean risk takes that mean as known. An
AUROC or gain has no error and no interval where DeLong's variance is 0, as it is for an AUROC of 1.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from math import erfc, inf, sqrt
from typing import Any, Final

from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.protocol.statistics.validation import Validation
from ledgerfed.results.statistics.words import ALL, Z_95, Row, Table
from ledgerfed.results.value import DONE

EXTERNAL, TRAINED = "not in the training", "in the training"
"""The names of the two groups into which the model's training divides the patients."""
UNKNOWN, NOBODY, SOME, EVERYBODY = "unknown", "none", "some", "all"
"""Which of the patients were in the model's training."""
COUNTS: Final = ("rows", "patients", "events", "non_events")
RANGES: Final = {
    "auroc": (0.0, 1.0),
    "against": (0.0, 1.0),  # the AUROC of an existing score that the model is compared with
    "gain": (-1.0, 1.0),  # the model's AUROC less that one
    "intercept": (-inf, inf),  # the calibration intercept, ideally 0
    "slope": (-inf, inf),  # the calibration slope, ideally 1
    "brier": (0.0, 1.0),
}
"""The measures with a normal interval, and the values that each can take."""
WITHIN: Final = {measure: f"{measure}_within" for measure in ("auroc", "against", "gain")}
"""By pooled measure, the one that compares only patients of the same site."""

Record = Mapping[str, Any]


def columns_of(measure: str) -> tuple[str, str, str, str]:
    """Return the columns of a measure's estimate, standard error and interval."""
    return measure, f"{measure}_se", f"{measure}_lower", f"{measure}_upper"


HEADER: Final = (
    "group",
    *COUNTS,
    "expected",
    *(column for measure in ("observed", "oe_ratio", *RANGES) for column in columns_of(measure)),
    "gain_p",
)
"""The result's columns; `oe_ratio` is observed / expected, and `gain_p` the p-value against a gain of 0."""
_WITHIN_COLUMNS: Final = tuple(column for measure in WITHIN.values() for column in columns_of(measure))


@dataclass(frozen=True, slots=True)
class Groups:
    """The certified strata that have rows.

    Attributes:
        whole: that of all rows.
        by_training: those outside and inside the training, by name; empty unless both have rows.
        by_level: the subgroups, by names such as "sex = female".
        training: who was in the training: UNKNOWN, NOBODY, SOME or EVERYBODY.
        unfollowed: the names of the groups that have patients, of whom none was followed to the horizon.
    """

    whole: Table
    by_training: Mapping[str, Table]
    by_level: Mapping[str, Table]
    training: str
    unfollowed: tuple[str, ...] = ()

    @property
    def by_name(self) -> dict[str, Table]:
        """All of them, in the order of the result's rows."""
        return {ALL: self.whole, **self.by_training, **self.by_level}


def groups_of(analysis: Validation, table: Table, plan: AnalysisPlan) -> Groups:
    """Return the strata of a certified table under their names."""
    whole, *subgroups = table["strata"]
    training, by_training, divided = UNKNOWN, {}, {}
    if analysis.trained is not None:
        external, trained, *subgroups = subgroups
        divided = {EXTERNAL: external, TRAINED: trained}
        if not trained["rows"] + trained["unfollowed"]:
            training = NOBODY
        elif not external["rows"] + external["unfollowed"]:
            training = EVERYBODY
        else:
            training = SOME
        if trained["rows"] and external["rows"]:
            by_training = divided
    named_subgroups = dict(zip(level_names(analysis, plan), subgroups, strict=True))
    by_level = {name: stratum for name, stratum in named_subgroups.items() if stratum["rows"]}
    strata = divided | named_subgroups
    unfollowed = tuple(
        name for name, stratum in strata.items() if stratum["unfollowed"] and not stratum["rows"]
    )
    return Groups(whole, by_training, by_level, training, unfollowed)


def level_names(analysis: Validation, plan: AnalysisPlan) -> list[str]:
    """Return the name of the subgroup of each level of `by`."""
    if analysis.by is None:
        return []
    return [f"{analysis.by} = {level}" for level in plan.variable(analysis.by).levels]


def is_subgroup(record: Record) -> bool:
    """Return whether a record is of a level of `by`."""
    return record["group"] not in (ALL, EXTERNAL, TRAINED)


def leading_record(records: Sequence[Record]) -> Record:
    """Return the record that the model is judged by.

    That is the one of the patients outside its training, if it has estimates; or else that of all patients.
    """
    for record in records:
        if record["group"] == EXTERNAL and record["observed"] is not None:
            return record
    return records[0]


def judged_measure(measure: str, record: Record) -> str:
    """Return the measure that a verdict on discrimination rests on: that within sites, if there is one."""
    return measure if record.get(WITHIN[measure]) is None else WITHIN[measure]


def is_below_chance(measure: str, record: Record) -> bool:
    """Return whether an AUROC is below one half with its whole interval, if it has one."""
    upper = record[f"{measure}_upper"]
    return bool((record[measure] if upper is None else upper) < 0.5)


def record_of(name: str, stratum: Table, plan: AnalysisPlan) -> dict[str, Any]:
    """Return a group's exact figures under the columns of the HEADER."""
    record = empty_record(name) | {count: stratum[count] for count in COUNTS}
    if stratum["status"] != DONE:
        return record

    within = stratum.get("within", {})
    if plan.rule_set.ranks_within_sites and stratum["members"] == 1:  # all its pairs lie within that site
        within = stratum
    estimates = [(measure, stratum.get(measure), RANGES[measure]) for measure in RANGES]
    estimates += [(WITHIN[key], within.get(key), RANGES[key]) for key in WITHIN]
    for measure, estimate, (least, most) in estimates:
        if estimate is None:  # no score is compared, or a calibration fit has no solution
            continue
        value = float(estimate["value"])
        error = sqrt(max(0.0, float(estimate["variance"])))
        if not error and measure.removesuffix("_within") in WITHIN:
            record[measure] = value
            continue
        interval = max(least, value - Z_95 * error), min(most, value + Z_95 * error)
        record.update(zip(columns_of(measure), (value, error, *interval), strict=True))
    if record["gain_se"]:  # a two-sided z-test
        record["gain_p"] = erfc(abs(record["gain"]) / record["gain_se"] / sqrt(2))

    share = float(stratum["observed"]["value"])
    effective_size = stratum["rows"] / design_effect(stratum)
    interval = wilson_interval(share, effective_size)
    return record | observed_columns(share, effective_size, interval, float(stratum["expected"]))


def empty_record(name: str) -> dict[str, Any]:
    """Return a group's record without any figure."""
    return dict.fromkeys(HEADER + _WITHIN_COLUMNS) | {"group": name}


def observed_columns(
    share: float, effective_size: float, interval: tuple[float, float], expected: float
) -> dict[str, float]:
    """Return a record's columns of the observed `share`, of the mean risk (`expected`) and of their ratio."""
    observed = share, sqrt(share * (1 - share) / effective_size), *interval
    columns = {"expected": expected, **dict(zip(columns_of("observed"), observed, strict=True))}
    if expected > 0:
        ratios = [figure / expected for figure in observed]
        columns.update(zip(columns_of("oe_ratio"), ratios, strict=True))
    return columns


def header_of(plan: AnalysisPlan) -> tuple[str, ...]:
    """Return the HEADER, and from rules 12 on the columns of the measures within sites."""
    return HEADER + _WITHIN_COLUMNS if plan.rule_set.ranks_within_sites else HEADER


def rows_of(records: Sequence[Record], plan: AnalysisPlan) -> tuple[Row, ...]:
    """Return the records as rows under the plan's header."""
    return tuple(tuple(record[column] for column in header_of(plan)) for record in records)


def is_weighted(stratum: Table) -> bool:
    """Return whether a patient can count more than once, for the censored or by having several rows."""
    return bool(stratum["censored"] or stratum["patients"] < stratum["rows"])


def design_effect(stratum: Table) -> float:
    """Return by what factor, 1 or more, censoring and clusters raise the variance of the observed share.

    The rows divided by it are the *effective size*: so many independent rows would give the same variance.
    """
    share, variance = float(stratum["observed"]["value"]), float(stratum["observed"]["variance"])
    if not is_weighted(stratum) or not 0 < share < 1:
        return 1.0
    return max(1.0, variance * float(stratum["rows"]) / (share * (1 - share)))


def wilson_interval(share: float, size: float) -> tuple[float, float]:
    """Return the 95 % score interval of a share among so many rows (Wilson 1927)."""
    shrinkage = Z_95**2 / size
    centre = share + shrinkage / 2
    half_width = sqrt(shrinkage * share * (1 - share) + shrinkage**2 / 4)
    lower, upper = (centre - half_width) / (1 + shrinkage), (centre + half_width) / (1 + shrinkage)
    # Rounding must not move an end past the share, or out of 0 to 1.
    return max(0.0, min(lower, share)), min(1.0, max(upper, share))


def name_groups(groups: Sequence[str]) -> str:
    """Return such as "the patients in the training; the patients with sex = F"."""
    names = {ALL: "all patients", EXTERNAL: f"the patients {EXTERNAL}", TRAINED: f"the patients {TRAINED}"}
    return "; ".join(names.get(group, f"the patients with {group}") for group in groups)
