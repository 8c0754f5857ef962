"""Compares multi-centre statistics with the pooled analysis, through the public API and with its defaults.

    python benchmarks/statistics/statistics_accuracy.py FOLDER [STUDY ...] [--privacy secure-sum open]

FOLDER holds `trials/indo.csv` and `trials/IST.csv`. The exit code is 1 if a figure of the studies `indo` and
`countries` misses its limit. docs/measurements/statistics.md has the last results.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

import pandas as pd
from statsmodels.duration.survfunc import survdiff

import ledgerfed as lf
from benchmarks.statistics.statistics_reference import (
    curve_error,
    fit_errors,
    generated,
    pooled_cox,
    pooled_glm,
    table_errors,
)

COEFFICIENTS, STANDARD_ERRORS, CURVES, MEANS = 0.01, 0.01, 0.003, 1e-12
"""The limits: in standard errors, as a share, in survival, and in SDs (float precision)."""
HELD = ("indo", "countries")
STROKE = "AGE + RSBP + RDELAY + SEX + RCONSC + RATRIAL + RVISINF + C(RXASP)"
DEFICITS = [f"RDEF{k}" for k in range(1, 9)]
TRIAL = "age + C(arm) + C(stage) + np.log(crp)"


@dataclass(frozen=True)
class Case:
    """Rows, and the analyses to compare; a fit is a family and a formula."""

    rows: pd.DataFrame
    member: str
    described: Sequence[str]
    by: str
    fits: Sequence[tuple[str, str]]
    time: str = ""
    event: str = ""
    curves: Sequence[str | None] = ()


def indomethacin(folder: Path) -> Case:
    rows = pd.read_csv(folder / "trials/indo.csv")
    rows = rows.assign(pancreatitis=(rows.outcome == "1_yes").astype(int))
    fits = [
        ("binomial", "pancreatitis ~ C(rx) + age + risk + gender + sod + pep"),
        ("gaussian", "risk ~ age + C(rx) + gender * sod"),
    ]
    return Case(rows, "site", ["age", "risk", "gender", "sod", "pep", "type", "outcome"], "rx", fits)


def stroke(folder: Path, member: str) -> Case:
    rows = pd.read_csv(folder / "trials/IST.csv", low_memory=False)
    rows = rows.assign(deficits=(rows[DEFICITS] == "Y").sum(axis=1))
    fits = [
        ("binomial", f"DIED ~ {STROKE} + STYPE + RDEF1 + RDEF2 + RDEF3"),
        ("gaussian", "RSBP ~ AGE + I(AGE**2) + SEX * RCONSC + RATRIAL"),
        ("poisson", f"deficits ~ {STROKE}"),
        ("cox", f"TD ~ {STROKE} + STYPE"),
    ]
    described = ["AGE", "RSBP", "RDELAY", "SEX", "RCONSC", "RATRIAL", "STYPE", "DIED"]
    return Case(rows, member, described, "RXASP", fits, "TD", "DIED", [None, "RXASP", "SEX", "RCONSC"])


def trial(sizes: Sequence[int]) -> Case:
    outcomes = {"binomial": "relapse", "gaussian": "pressure", "poisson": "visits", "cox": "time"}
    fits = [(family, f"{outcome} ~ {TRIAL}") for family, outcome in outcomes.items()]
    rows = generated(sizes, missing=0.05)
    return Case(rows, "hospital", ["age", "crp", "pressure", "sex"], "arm", fits, "time", "dead", ["arm"])


STUDIES = {
    "indo": indomethacin,
    "countries": lambda folder: stroke(folder, "COUNTRY"),
    "hospitals": lambda folder: stroke(folder, "HOSPNUM"),
    "unequal": lambda _: trial([2000, 600, 200, 100, 50, 20, 3]),
    "10-of-50": lambda _: trial([50] * 10),
    "30-of-8": lambda _: trial([8] * 30),
}
Line = tuple[str, bool]


def table_line(study: lf.Study, case: Case) -> Line:
    table = study.describe(case.described, by=case.by)
    errors = table_errors(table, case.rows, case.by)
    worst = errors.drop(columns="column").max()
    quartiles = errors.groupby("column", sort=False)[["quartile_in_units", "quartile"]].max().dropna()
    each = ", ".join(f"{name} {units:.2g} ({sds:.2f} SD)" for name, (units, sds) in quartiles.iterrows())
    lacking = sorted({*case.described} - {*errors["column"]})
    counts = max(worst["count"], worst["missing"])
    line = (
        f"Table 1: counts {counts:g}, means {worst['mean']:.0e} SD, SDs {worst['sd']:.0e}; quartiles: {each}"
    )
    is_exact = counts == 0 and max(worst["mean"], worst["sd"]) < MEANS
    return f"{line}; withheld: {', '.join(lacking) or 'none'}", is_exact and not lacking


def curve_line(study: lf.Study, case: Case, by: str | None) -> Line:
    curves = study.kaplan_meier(case.time, event=case.event, by=by)
    site = case.member if "standardised by site" in curves.summary() else None
    error = curve_error(curves, case.rows, case.time, case.event, by, site)
    survival = curves.survival_function
    ends = "/".join(f"{survival[group].last_valid_index() or 0:g}" for group in survival)
    bins = "/".join(map(str, curves.table.groupby("group", sort=False).size()))
    line = f"curves by {by}: {error:.4f}, {bins} bins, shown until {ends}"
    if by is not None:
        known = case.rows.dropna(subset=[case.time, case.event, by])
        exact, _ = survdiff(known[case.time], known[case.event], known[by].factorize()[0])
        line += f"; log-rank {curves.logrank.statistic:.2f}, on exact times {exact:.2f}"
    return line, error <= CURVES


def fit_line(study: lf.Study, case: Case, family: str, formula: str) -> Line:
    if family == "cox":
        fit, pooled = (
            study.cox(formula, event=case.event),
            pooled_cox(case.rows, formula, case.event, case.member),
        )
    else:
        fit, pooled = study.glm(formula, family=family), pooled_glm(case.rows, formula, family, case.member)
    coefficients, errors = fit_errors(fit, pooled)
    line = (
        f"{family}, {len(fit.params)} terms, {fit.nobs} rows: coefficients {coefficients:.0e} SE, SEs "
        f"{errors:.3%}; {fit.sums} sums, {fit.matrices} matrices, largest pull {fit.pulls.max()}"
    )
    return line, coefficients <= COEFFICIENTS and errors <= STANDARD_ERRORS


def lines(case: Case, privacy: str) -> Iterator[Line]:
    study = lf.simulate_statistics(case.rows, member_col=case.member, privacy=privacy)
    yield repr(study), True
    curves = ((curve_line, by) for by in case.curves)
    for measure, *arguments in [(table_line,), *curves, *((fit_line, *fit) for fit in case.fits)]:
        try:
            yield measure(study, case, *arguments)
        except lf.FitError as error:
            yield f"no result for {arguments}: {error}", False


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("folder", type=Path)
    parser.add_argument("studies", nargs="*", metavar="STUDY", help=", ".join(STUDIES))
    parser.add_argument("--privacy", nargs="+", default=["secure-sum", "open"])
    asked = parser.parse_args()
    if unknown := {*asked.studies} - STUDIES.keys():
        parser.error(f"there is no study {unknown.pop()!r}; choose among {', '.join(STUDIES)}")
    missed = 0
    for name in asked.studies or STUDIES:
        case = STUDIES[name](asked.folder)
        for privacy in asked.privacy:
            for line, is_within in lines(case, privacy):
                sys.stdout.write(f"{name}: {line}{'' if is_within else '  <- beyond the limits'}\n")
                missed += name in HELD and not is_within
    return int(missed > 0)


if __name__ == "__main__":
    sys.exit(main())
