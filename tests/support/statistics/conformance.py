"""Runs a case through the public API, and measures how far its result is from the pooled answer.

Rules:
- an answer has the shape that scripts/statistics_answers.R writes, and whatever it holds is compared;
- a figure that is NaN or absent, where the answer has one, is infinitely far from it;
- estimates of a curve count where ten or more are at risk. At an asked time they must be given in any case;
- a level that is a whole number may be spelled 1 or 1.0.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import cache
from math import ceil, floor, inf, isnan, nan, sqrt
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
from scipy.special import chdtrc, ndtri

import ledgerfed as lf
from support.statistics.conformance_cases import Case

R_ANSWERS = Path(__file__).parents[2] / "tasks/statistics/conformance/r_answers.json"

EXACT = 1e-6
"""What counts as exact for a figure that is no count; R's answers have eight digits."""
EXACT_FIT, APPROXIMATE_FIT = (0.01, 0.01), (0.1, 0.02)
"""Of a coefficient in standard errors, and of a standard error as a share."""
SURVIVAL, INTERVAL, MEDIAN = 0.01, 0.015, 0.12
LOG_RANK = {"logrank": 0.1, "stratified_logrank": EXACT}
PH_TEST = {"identity": 0.01, "km": 0.05, "common": 0.15}
"""Like those of the log-rank tests, these limits are of the statistic's root."""
QUARTILE = 0.01
"""As a share of the value."""
SHARE = 0.01
"""Of Q, I², tau², the random-effects estimate, the dispersion and a random intercept's SD."""
AUROC, AUROC_OF_FEW, MANY_PATIENTS = 0.002, 0.01, 2000
"""Of an AUROC or a gain, in a group of many patients and in a smaller one."""
AUROC_SE = 0.05
"""As a share; placements are interpolated within bins."""
SITE_SD, BALANCE = 0.002, 0.005
FEWEST_AT_RISK, FEWEST_FOR_RANDOM_EFFECTS = 10, 5
TESTS_OF_GROUPS = {
    "Pearson's Chi-squared test": "chi-square",
    "Pearson's Chi-squared test with Yates' continuity correction": "chi-square (Yates)",
    "Welch Two Sample t-test": "Welch's t",
    "One-way analysis of means (not assuming equal variances)": "Welch's ANOVA",
}
"""Our names for R's methods."""

Answer = Mapping[str, Any]
Result = (
    lf.Description | lf.SurvivalCurves | lf.CumulativeIncidence | lf.RegressionResult | lf.ValidationResult
)


@dataclass(frozen=True, slots=True)
class Deviation:
    """The `error` of a `quantity` beside its `limit`; `place` names the term, group or time."""

    quantity: str
    place: str
    error: float
    limit: float

    def __str__(self) -> str:
        place = f" ({self.place})" if self.place else ""
        return f"{self.quantity}{place}: {self.error:.2g}, limit {self.limit:g}"

    @property
    def is_miss(self) -> bool:
        """Whether it is beyond its limit."""
        return not self.error <= self.limit

    @property
    def severity(self) -> float:
        """The error as a share of its limit."""
        if self.limit and not isnan(self.error):
            return self.error / self.limit
        return inf if self.is_miss else 0.0


@cache
def r_answers() -> Mapping[str, Answer]:
    """Return R's answers by the cases' names."""
    return json.loads(R_ANSWERS.read_text("utf-8"))["answers"]


def analyse(case: Case, rows: pd.DataFrame) -> Result:
    """Return ledgerfed's result, with its defaults for all that the case does not name."""
    columns: dict[str, Any] = dict(case.derived)
    for name in case.spans if case.widening == 3 else ():
        low = floor(rows[name].min()) if case.method == "describe" else 0
        columns[name] = {"range": [low, low + ceil(3 * (rows[name].max() - low))]}
    if case.widening == 10:
        columns = {
            name: _tenfold(entry) for name, entry in analyse(replace(case, widening=1), rows).codebook.items()
        }
    study = lf.simulate_statistics(rows, member_col="site", columns=columns or None, **case.controls)
    return getattr(study, case.method)(**case.arguments)


def _tenfold(entry: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return a number's entry as a generous person writes it; one of 0 and 1 may be an event, and stays."""
    low, high = entry.get("range", (0, 1))
    if (low, high) == (0, 1):
        return entry
    return {**entry, "range": [low, low + 10 * (high - low)], "skewed": False}


def deviations(case: Case, result: Result, answer: Answer) -> Iterator[Deviation]:
    """Yield every error of a result beside its limit."""
    yield Deviation("rows", "", abs(result.nobs - answer["nobs"]), 0)
    compare = {"describe": _table_one, "kaplan_meier": _curves, "validate": _validation}.get(
        case.method, _fit
    )
    yield from (_adjusted if "adjusted" in answer else compare)(case, result, answer)
    if "flow" in answer:
        yield from _flow(result.flow, answer["flow"])


def exact_curve(steps: Answer, times: Iterable[float]) -> pd.DataFrame:
    """Return Kaplan and Meier's `survival` at `times`, and Greenwood's 95 % interval on the log-log scale.

    `steps` has each `time` of an event, with those `at_risk` and the `events`. An interval of 0 or 1 is NaN.
    """
    at_risk, events = (np.array(steps[key], float) for key in ("at_risk", "events"))
    passed = np.searchsorted(steps["time"], [*times], side="right")
    with np.errstate(divide="ignore", invalid="ignore"):
        survival = np.r_[1, np.cumprod(1 - events / at_risk)][passed]
        variance = np.r_[0, np.cumsum(events / at_risk / (at_risk - events))][passed]
        power = np.exp(ndtri(0.975) * np.sqrt(variance) / -np.log(survival))
        ends = pd.DataFrame({"lower": survival**power, "upper": survival ** (1 / power)})
    return ends.where(pd.Series((survival > 0) & (survival < 1)), axis=0).assign(survival=survival)


def plain(name: object) -> str:
    return re.sub(r"(?<=\d)\.0(?=\]|$)", "", str(name))


def _as_c(term: str) -> str:
    return term.replace("factor(", "C(")


def by_name(table: pd.DataFrame, column: str) -> dict[str, pd.DataFrame]:
    return {plain(name): own for name, own in table.groupby(column, sort=False)}


def _records(table: pd.DataFrame, column: str) -> dict[str, dict[str, Any]]:
    return {plain(row[column]): row for row in table.to_dict("records")}


def _names(quantity: str, ours: Iterable[str], theirs: Iterable[str]) -> Deviation:
    """Return how many names only one side has."""
    odd = sorted({*ours} ^ {*theirs})
    return Deviation(quantity, ", ".join(odd), len(odd), 0)


def _share(ours: float, theirs: float, least: float = 0.0) -> float:
    """Return the error as a share of the answer, or of `least` where the answer is nearer to 0."""
    return abs(ours - theirs) / max(abs(theirs), least)


def _flow(flow: pd.DataFrame, remaining: list[int]) -> Iterator[Deviation]:
    yield Deviation("steps of the flow", "", abs(len(flow) - len(remaining)), 0)
    removed = [0, *-np.diff(remaining)]
    for row, gone, left in zip(flow.to_dict("records"), removed, remaining, strict=False):
        error = abs(row["removed"] - gone) + abs(row["remaining"] - left)
        yield Deviation("rows of the flow", row["step"], error, 0)


def _test(quantity: str, place: str, ours: Answer, theirs: Answer, limit: float) -> Iterator[Deviation]:
    """Yield the errors of a chi-square test; the p-value must be that of our own statistic."""
    root = sqrt(ours["statistic"]) if ours["statistic"] >= 0 else nan
    yield Deviation(f"root of {quantity}", place, abs(root - sqrt(theirs["statistic"])), limit)
    yield Deviation(f"df of {quantity}", place, abs(ours["df"] - theirs["df"]), 0)
    yield Deviation(f"p of {quantity}", place, abs(ours["p"] - chdtrc(ours["df"], ours["statistic"])), EXACT)


# Table 1


def _table_one(case: Case, result: lf.Description, answer: Answer) -> Iterator[Deviation]:
    columns = by_name(result.table, "column")
    yield _names("columns", columns, answer["columns"])
    for column in (name for name in answer["columns"] if name in columns):
        groups, theirs = by_name(columns[column], "group"), answer["columns"][column]
        yield _names("groups", groups, theirs["groups"])
        for group in (name for name in theirs["groups"] if name in groups):
            place, shown, wanted = f"{column}, {group}", groups[group], theirs["groups"][group]
            yield Deviation(
                "missing", place, (shown["missing"] - wanted["missing"]).abs().max(skipna=False), 0
            )
            if "levels" in wanted:
                yield from _levels(place, _records(shown, "level"), wanted["levels"])
            else:
                yield from _numbers(place, shown.iloc[0], wanted, None if column in case.scores else QUARTILE)
        if "smd" in theirs and "all" in groups:
            yield Deviation(
                "SMD", column, (groups["all"]["smd"] - theirs["smd"]).abs().max(skipna=False), EXACT
            )
        if "test" in theirs:
            yield from _test_of_groups(result, column, theirs["test"])


def _test_of_groups(result: lf.Description, column: str, wanted: Answer) -> Iterator[Deviation]:
    ours = _records(result.tests, "column")[column]
    # R does not name the correction where that is 0.
    method = TESTS_OF_GROUPS[wanted["method"]]
    name, _, warning = ours["test"].partition("; ")
    is_named = name == method or (wanted["statistic"] == 0 and name.startswith(method))
    yield Deviation("method of a test", column, int(not is_named), 0)
    figures = {"statistic": wanted["statistic"], "p": wanted["p"]}
    figures |= zip(("df", "df2"), wanted["df"], strict=False)
    for name, theirs in figures.items():
        yield Deviation("test of groups", f"{column}, {name}", _share(ours[name], theirs, 1e-300), EXACT)
    yield Deviation("note on expected counts", column, int(bool(warning) != wanted["is_rough"]), 0)


def _levels(place: str, rows: Answer, counts: Mapping[str, int]) -> Iterator[Deviation]:
    yield _names("levels", rows, counts)
    for level in (name for name in counts if name in rows):
        percent = 100 * counts[level] / sum(counts.values())
        yield Deviation("count", f"{place}, {level}", abs(rows[level]["count"] - counts[level]), 0)
        yield Deviation("percent", f"{place}, {level}", abs(rows[level]["percent"] - percent), EXACT)


def _numbers(place: str, row: pd.Series, wanted: Answer, limit: float | None) -> Iterator[Deviation]:
    """Yield the errors of a numeric column; a score has no `limit` of its quartiles."""
    yield Deviation("count", place, abs(row["count"] - wanted["count"]), 0)
    yield Deviation("mean", place, _share(row["mean"], wanted["mean"], wanted["sd"]), EXACT)
    yield Deviation("SD", place, _share(row["sd"], wanted["sd"]), EXACT)
    for name in ("q25", "median", "q75"):
        error = abs(row[name] - wanted[name])
        if limit is None:
            yield Deviation("quartile of a score", f"{place}, {name}", error, EXACT)
        else:
            yield Deviation("quartile", f"{place}, {name}", _share(row[name], wanted[name], EXACT), limit)


# Curves


def _curves(case: Case, result: lf.SurvivalCurves, answer: Answer) -> Iterator[Deviation]:
    tables = by_name(result.table, "group")
    yield _names("groups", tables, answer["groups"])
    groups = {name: wanted for name, wanted in answer["groups"].items() if name in tables}
    for group, wanted in groups.items():
        yield from _life_table(group, tables[group], wanted)
    for name in (name for name in LOG_RANK if name in answer):
        test = getattr(result, name)
        ours = {"statistic": test.statistic, "df": test.df, "p": test.pvalue}
        yield from _test(name, "", ours, answer[name], LOG_RANK[name])
    for group, wanted in groups.items():
        yield from _medians(group, _records(result.medians, "group")[group], wanted)
        if "at_times" in wanted:
            yield from _at_times(group, by_name(result.at_times, "group")[group], tables[group], wanted)


def _life_table(group: str, table: pd.DataFrame, wanted: Answer) -> Iterator[Deviation]:
    events = sum(wanted["steps"]["events"])
    yield Deviation("events", group, abs(table["events"].sum() - events), 0)
    yield Deviation("censored", group, abs(table["censored"].sum() - (wanted["rows"] - events)), 0)
    left_before = (table["events"] + table["censored"]).cumsum().shift(fill_value=0)
    error = (table["at_risk"] + left_before - wanted["rows"]).abs().max(skipna=False)
    yield Deviation("at risk in the table", group, error, 0)
    counted = table[table["time"] <= _ten_at_risk_until(wanted)]
    yield from _estimates("in the table", group, counted, exact_curve(wanted["steps"], counted["time"]))


def _at_times(group: str, shown: pd.DataFrame, table: pd.DataFrame, wanted: Answer) -> Iterator[Deviation]:
    exact = pd.DataFrame(wanted["at_times"], dtype=float)
    shown = shown.astype({"time": float}).set_index("time").reindex(exact["time"]).reset_index()
    within = exact["time"][(exact["time"] > 0) & (exact["at_risk"] > 0)]
    yield Deviation("asked times not in the table", group, (~within.isin(table["time"])).sum(), 0)
    yield Deviation("asked times without survival", group, shown["survival"].isna().sum(), 0)
    error = (shown["at_risk"] - exact["at_risk"]).abs().max(skipna=False)
    yield Deviation("at risk at asked times", group, error, 0)
    counts = exact["at_risk"] >= FEWEST_AT_RISK
    yield from _estimates("at asked times", group, shown[counts], exact[counts])


def _estimates(where: str, group: str, shown: pd.DataFrame, exact: pd.DataFrame) -> Iterator[Deviation]:
    for ours, theirs in zip(shown.to_dict("records"), exact.to_dict("records"), strict=True):
        place = f"{group}, {ours['time']:g}"
        yield Deviation(f"survival {where}", place, abs(ours["survival"] - theirs["survival"]), SURVIVAL)
        for end in ("lower", "upper") if 0 < theirs["survival"] < 1 else ():
            yield Deviation(f"interval {where}", f"{place}, {end}", abs(ours[end] - theirs[end]), INTERVAL)


def _medians(group: str, ours: Answer, wanted: Answer) -> Iterator[Deviation]:
    until = _ten_at_risk_until(wanted)
    for name, theirs in wanted["medians"].items():
        quantity = "median" if name == "median" else "interval of the median"
        if theirs is None:
            yield Deviation(
                f"{quantity} that is not reached", f"{group}, {name}", int(ours[name] <= until), 0
            )
        elif theirs <= until:
            yield Deviation(quantity, f"{group}, {name}", _share(ours[name], theirs), MEDIAN)


def _adjusted(case: Case, result: lf.SurvivalCurves, answer: Answer) -> Iterator[Deviation]:
    """Yield the errors of curves with weights or a competing event, in the share without the event."""
    shown = result.at_times
    if case.method == "cumulative_incidence":
        shown = shown.assign(
            survival=1 - shown["incidence"], lower=1 - shown["upper"], upper=1 - shown["lower"]
        )
    groups = by_name(shown, "group")
    yield _names("groups", groups, answer["adjusted"])
    for group in (name for name in answer["adjusted"] if name in groups):
        ours, exact = groups[group].reset_index(), pd.DataFrame(answer["adjusted"][group], dtype=float)
        error = (ours["at_risk"] - exact["at_risk"]).abs().max(skipna=False)
        yield Deviation("at risk at asked times", group, error, 0)
        free, counts = exact["free"], exact["at_risk"] >= FEWEST_AT_RISK
        power = np.exp(ndtri(0.975) * exact["se"] / free / -np.log(free))
        exact = exact.assign(survival=free, lower=free**power, upper=free ** (1 / power))
        yield from _estimates("at asked times", group, ours[counts], exact[counts])


def _ten_at_risk_until(wanted: Answer) -> float:
    return -inf if wanted["ten_at_risk_until"] is None else wanted["ten_at_risk_until"]


# Regressions


def _fit(case: Case, result: lf.RegressionResult, answer: Answer) -> Iterator[Deviation]:
    is_common = case.arguments.get("baseline") == "common"
    in_ses, share = APPROXIMATE_FIT if is_common or "propensity" in case.arguments else EXACT_FIT
    params, bse = (own.rename(plain).rename(_as_c) for own in (result.params, result.bse))
    yield _names("terms without an estimate", params.index[params.isna()], answer.get("not_estimable", ()))
    if "spline_tests" in answer:
        yield from _spline(result, answer, in_ses, share)
    else:
        yield _names("terms", params.dropna().index, answer["params"])
    yield Deviation("no convergence", "", int(not result.converged), 0)
    for term in (name for name in answer["params"] if name in params):
        se = answer["bse"][term]
        yield Deviation("coefficient in SEs", term, abs(params[term] - answer["params"][term]) / se, in_ses)
        yield Deviation("SE", term, _share(bse[term], se), share)
    if "dispersion" in answer:
        yield Deviation("dispersion", "", _share(result.dispersion, answer["dispersion"]), SHARE)
    if "site_sd" in answer:
        yield Deviation("SD of sites", "", _share(result.site_sd, answer["site_sd"], SITE_SD / SHARE), SHARE)
    if "heterogeneity" in answer:
        yield from _heterogeneity(_records(result.heterogeneity, "term"), answer["heterogeneity"])
    if "ph_test" in answer:
        limit = PH_TEST["common" if is_common else case.arguments["ph_test"]]
        yield from _ph_test(_records(result.ph_test, "term"), answer["ph_test"], limit)
    if "balance" in answer:
        yield from _balance(_records(result.balance, "term"), answer["balance"])
    if "contrasts" in answer:
        yield from _contrasts(case, result, answer)


def _contrasts(case: Case, result: lf.RegressionResult, answer: Answer) -> Iterator[Deviation]:
    """Yield the errors of the differences and of the adjusted means; a release may leave one blank."""
    column, by = case.arguments["contrasts"], case.arguments.get("by")
    differences = result.contrasts(column, by)
    found = {"contrasts": differences.assign(name=differences.group + " - " + differences.reference)}
    if "means" in answer:
        found["means"] = result.adjusted_means(column, by).rename(
            columns={"group": "name", "mean": "estimate"}
        )
    for key, rows in found.items():
        ours = {(row["name"], row.get(by, "")): row for row in rows.to_dict("records")}
        theirs = [*zip(*answer[key].values(), strict=True)]
        yield Deviation(key, "rows", abs(len(ours) - len(theirs)), 0)
        for name, level, estimate, se in theirs:
            row = ours[name, level]
            if not (result.is_released and isnan(row["se"])):
                yield Deviation(
                    f"{key} in SEs", f"{name} {level}", abs(row["estimate"] - estimate) / se, EXACT_FIT[0]
                )
                yield Deviation(f"SE of {key}", f"{name} {level}", _share(row["se"], se), EXACT_FIT[1])


def _spline(result: lf.RegressionResult, answer: Answer, in_ses: float, share: float) -> Iterator[Deviation]:
    """Yield the errors of what does not depend on the spline's basis."""
    tests, curve = _records(result.spline_tests, "test"), result.spline_curves.set_index("value")
    for name, wanted in answer["spline_tests"].items():
        yield from _test("a spline's test", name, tests[name], wanted, in_ses)
    for wanted in pd.DataFrame(answer["spline_curve"]).itertuples():
        ours, place = curve.loc[wanted.value], f"spline at {wanted.value:g}"
        yield Deviation("coefficient in SEs", place, abs(ours["coef"] - wanted.coef) / wanted.se, in_ses)
        yield Deviation("SE", place, _share(ours["se"], wanted.se), share)


def _heterogeneity(rows: Answer, wanted: Answer) -> Iterator[Deviation]:
    yield _names("terms of heterogeneity", rows, wanted)
    for term in (name for name in wanted if name in rows):
        ours, theirs = rows[term], wanted[term]
        for name in ("sites", "df"):
            yield Deviation(f"{name} of Q", term, abs(ours[name] - theirs[name]), 0)
        yield Deviation("Q", term, _share(ours["Q"], theirs["Q"]), SHARE)
        yield Deviation("p of Q", term, abs(ours["p"] - chdtrc(ours["df"], ours["Q"])), EXACT)
        # I², tau² and the estimate can be 0, where no share exists.
        yield Deviation("I²", term, _share(ours["I2"], theirs["I2"], 0.01), SHARE)
        if theirs["sites"] >= FEWEST_FOR_RANDOM_EFFECTS:
            se = theirs["se"]
            yield Deviation("tau²", term, _share(ours["tau2"], theirs["tau2"], 0.01 * se**2), SHARE)
            yield Deviation("random-effects estimate", term, _share(ours["coef"], theirs["coef"], se), SHARE)
            yield Deviation("random-effects SE", term, _share(ours["se"], se), SHARE)


def _ph_test(rows: Answer, wanted: Answer, limit: float) -> Iterator[Deviation]:
    yield _names("terms of ph_test", rows, wanted)
    for term in (name for name in wanted if name in rows):
        yield from _test("ph_test", term, rows[term], wanted[term], limit)


def _balance(rows: Answer, wanted: Answer) -> Iterator[Deviation]:
    yield _names("terms of the balance", rows, wanted)
    for term in (name for name in wanted if name in rows):
        for name, limit in (("smd_before", EXACT), ("smd_after", BALANCE)):
            yield Deviation(name, term, abs(rows[term][name] - wanted[term][name]), limit)


# Validations


def auroc_limit(group: Answer) -> float:
    return AUROC if group["rows"] >= MANY_PATIENTS else AUROC_OF_FEW


def _validation(_: Case, result: lf.ValidationResult, answer: Answer) -> Iterator[Deviation]:
    groups = _records(result.table, "group")
    yield _names("groups", groups, answer["groups"])
    for group in (name for name in answer["groups"] if name in groups):
        yield from _performance(group, groups[group], answer["groups"][group])
    for name, wanted in answer["net_benefit"].items():
        yield Deviation(
            "net benefit", name, (result.net_benefit[name] - wanted).abs().max(skipna=False), EXACT
        )
    spreads = _records(result.heterogeneity, "measure")
    for measure, wanted in answer["heterogeneity"].items():
        yield from _spread(measure, spreads[measure], wanted)


def _performance(group: str, ours: Answer, wanted: Answer) -> Iterator[Deviation]:
    for name in ("rows", "events"):
        yield Deviation(name, group, abs(ours[name] - wanted[name]), 0)
    for name, value in wanted["means"].items():
        yield Deviation(
            "mean risk, observed risk or Brier score", f"{group}, {name}", abs(ours[name] - value), EXACT
        )
    for name, (value, se) in wanted["areas"].items():
        quantity, place = "gain" if name == "gain" else "AUROC", f"{group}, {name}"
        yield Deviation(quantity, place, abs(ours[name] - value), auroc_limit(wanted))
        yield Deviation(f"SE of the {quantity}", place, _share(ours[f"{name}_se"], se), AUROC_SE)
    if "within" not in wanted and not pd.isna(ours["auroc_within"]):  # only a group at one site may have one
        yield Deviation("AUROC within too few sites", group, abs(ours["auroc_within"] - ours["auroc"]), 0)
    for name, (value, se) in wanted.get("within", {}).items():
        error = max(abs(ours[f"{name}_within"] - value), abs(ours[f"{name}_within_se"] - se))
        yield Deviation("AUROC or gain within sites, or its SE", f"{group}, {name}", error, EXACT)
    for name, (value, se) in wanted["calibration"].items():
        yield Deviation("coefficient in SEs", f"{group}, {name}", abs(ours[name] - value) / se, EXACT_FIT[0])
        yield Deviation("SE", f"{group}, {name}", _share(ours[f"{name}_se"], se), EXACT_FIT[1])


def _spread(measure: str, ours: Answer, wanted: Answer) -> Iterator[Deviation]:
    yield Deviation("sites of Q", measure, abs(ours["sites"] - wanted["sites"]), 0)
    for name in wanted.keys() & {"Q", "I2", "tau2"}:
        yield Deviation("Q, I² or tau²", f"{measure}, {name}", _share(ours[name], wanted[name], EXACT), SHARE)
    if wanted["sites"] >= FEWEST_FOR_RANDOM_EFFECTS:
        means = wanted["means"]
        se = (means["upper"] - means["lower"]) / (2 * ndtri(0.975))
        for name, value in means.items():
            error = abs(ours[name] - value) / se
            yield Deviation(
                "mean of sites and its intervals, in SEs", f"{measure}, {name}", error, EXACT_FIT[0]
            )
