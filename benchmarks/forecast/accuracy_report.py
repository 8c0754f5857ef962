"""The arithmetic of the accuracy benchmark, and its Markdown tables.

- Accuracy is the geometric mean over the cases of one RMSE relative to another. It is undefined where an
  RMSE is zero; such cases are counted, and they enter the ratio of mean RMSSE.
- The best rival of a set has the smallest geometric mean RMSE. The best rival of each series is picked with
  hindsight, so no user can have it.
- Bias is the sum of the errors relative to the sum of the true values, each series in units of its history's
  mean absolute value. It is negative where the forecasts are too low.
- Cases of one federation share a model and often a date, so a 95 % confidence interval takes federations as
  the independent units: the ratio estimator of cluster sampling, with Student's t.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

import numpy as np
import numpy.typing as npt
from scipy.stats import t as student

from benchmarks.forecast.accuracy_data import Case
from ledgerfed.data.series.arrays import Floats

TOGETHER, ALONE = "ledgerfed", "alone"
HINDSIGHT = "best of each series"


@dataclass(frozen=True, slots=True, eq=False)
class Scored:
    """A case with the point `forecasts` of ledgerfed, `alone` and the rivals, and the 80 % interval."""

    case: Case
    federation: str
    forecasts: Mapping[str, Floats]
    band: tuple[Floats, Floats]

    def rmse(self, model: str) -> float:
        return float(np.sqrt(np.mean((self.forecasts[model] - self.case.truth) ** 2)))

    def covered(self) -> float:
        return float(np.mean((self.band[0] <= self.case.truth) & (self.case.truth <= self.band[1])))


@dataclass(frozen=True, slots=True)
class Rounds:
    """How many rounds a federation certified and aborted, and how many updates it judged and refused."""

    certified: int
    aborted: int
    updates: int
    refused: int


@dataclass(frozen=True, slots=True, eq=False)
class Result:
    """What a set gave. `missing` says for each case without a forecast which it is, and why."""

    name: str
    kind: str
    rivals: tuple[str, ...]
    scored: Sequence[Scored]
    rounds: Sequence[Rounds]
    missing: Sequence[str]
    cpu_seconds: float


@dataclass(frozen=True, slots=True)
class Estimate:
    """A value and its 95 % confidence interval, whose ends are NaN if there is one federation only."""

    value: float
    low: float
    high: float

    def text(self, form: str, times: float = 1) -> str:
        value, low, high = (format(times * number, form) for number in (self.value, self.low, self.high))
        return value if np.isnan(self.low) else f"{value} ({low} to {high})"


def ratio_of_sums(above: npt.ArrayLike, below: npt.ArrayLike, clusters: npt.ArrayLike) -> Estimate:
    """Return the sum of `above` over that of `below`; rows of one cluster may depend on each other."""
    places = np.unique(clusters, return_inverse=True)[1]
    tops, bottoms = np.bincount(places, above), np.bincount(places, below)
    count = len(tops)
    value = float(tops.sum() / bottoms.sum()) if bottoms.sum() else np.nan
    if count < 2:
        return Estimate(value, np.nan, np.nan)
    error = np.sqrt(count / (count - 1) * np.sum((tops - value * bottoms) ** 2)) / bottoms.sum()
    half = float(student.ppf(0.975, count - 1) * error)
    return Estimate(value, value - half, value + half)


def geometric_ratio(own: Floats, other: Floats, clusters: npt.ArrayLike) -> Estimate:
    """Return the geometric mean of `own / other` over the rows in which neither is zero."""
    defined = (own != 0) & (other != 0)
    logs = np.log(np.divide(own, other, out=np.ones(len(own)), where=defined))
    mean = ratio_of_sums(logs, defined, clusters)
    return Estimate(*map(float, np.exp([mean.value, mean.low, mean.high])))


def errors(scored: Sequence[Scored], model: str) -> Floats:
    return np.array([one.rmse(model) for one in scored])


def best_rival(scored: Sequence[Scored], rivals: Sequence[str]) -> str:
    first, clusters = errors(scored, rivals[0]), _clusters(scored)
    return min(rivals, key=lambda rival: geometric_ratio(errors(scored, rival), first, clusters).value)


def rmsse_ratio(scored: Sequence[Scored], model: str, rival: str) -> Estimate:
    """Return the ratio of mean RMSEs, each in units of the naive forecast's RMSE on the history."""
    scales = np.array([np.sqrt(np.mean(np.diff(one.case.y) ** 2)) for one in scored])
    return ratio_of_sums(errors(scored, model) / scales, errors(scored, rival) / scales, _clusters(scored))


def bias(scored: Sequence[Scored], model: str) -> Estimate:
    levels = np.array([np.abs(one.case.y).mean() for one in scored])
    truth = np.array([one.case.truth.mean() for one in scored])
    forecast = np.array([one.forecasts[model].mean() for one in scored])
    return ratio_of_sums((forecast - truth) / levels, truth / levels, _clusters(scored))


def coverage(scored: Sequence[Scored]) -> Estimate:
    """Return the mean over the cases of the share of true values within the interval."""
    return ratio_of_sums([one.covered() for one in scored], np.ones(len(scored)), _clusters(scored))


def _clusters(scored: Sequence[Scored]) -> list[str]:
    return [one.federation for one in scored]


def table(heading: Sequence[str], rows: Iterable[Sequence[object]]) -> str:
    return "\n".join(f"| {' | '.join(map(str, row))} |" for row in (heading, ["---"] * len(heading), *rows))


def accuracy_table(results: Sequence[Result], model: str) -> str:
    rivals = [*dict.fromkeys(rival for result in results for rival in result.rivals)]
    heading = ["set", "cases", "best baseline", "to it", *rivals, HINDSIGHT, "mean RMSSE to best"]
    return table(heading, (_accuracy_row(result, model, rivals) for result in results))


def _accuracy_row(result: Result, model: str, columns: Sequence[str]) -> list[object]:
    scored, best = result.scored, best_rival(result.scored, result.rivals)
    others = {rival: errors(scored, rival) for rival in result.rivals}
    others[HINDSIGHT] = np.min([*others.values()], axis=0)
    own, clusters = errors(scored, model), _clusters(scored)
    cells = {name: geometric_ratio(own, other, clusters).text(".3f") for name, other in others.items()}
    exact = np.count_nonzero(own * others[HINDSIGHT] == 0)
    return [
        *(result.name, f"{len(scored)}, {exact} exact" if exact else len(scored), best, f"**{cells[best]}**"),
        *(cells.get(name, "") for name in (*columns, HINDSIGHT)),
        rmsse_ratio(scored, model, best).text(".3f"),
    ]


def _set_row(result: Result) -> list[str]:
    scored = result.scored
    gain = geometric_ratio(errors(scored, TOGETHER), errors(scored, ALONE), _clusters(scored))
    models = TOGETHER, ALONE, best_rival(scored, result.rivals)
    biases = [bias(scored, model).text("+.1f", 100) for model in models]
    return [result.name, gain.text(".3f"), *biases, coverage(scored).text(".1f", 100)]


def _coverage_rows(results: Sequence[Result]) -> Iterator[list[object]]:
    for kind in dict.fromkeys(result.kind for result in results):
        scored = [one for result in results if result.kind == kind for one in result.scored]
        yield [kind, len(scored), coverage(scored).text(".1f", 100)]


def _rounds_row(result: Result) -> list[object]:
    updates, refused = sum(r.updates for r in result.rounds), sum(r.refused for r in result.rounds)
    aborted, certified = sum(r.aborted for r in result.rounds), sum(r.certified for r in result.rounds)
    return [
        result.name,
        f"{refused} of {updates} ({100 * refused / updates:.1f} %)" if updates else "no updates",
        f"{aborted} of {aborted + certified}",
        len(result.missing),
        f"{result.cpu_seconds / (len(result.scored) + len(result.missing)):.2f}",
    ]


def report(results: Sequence[Result]) -> str:
    """Return all tables, and a line for each case that got no forecast."""
    measured = [result for result in results if result.scored]
    of_sets = ["set", "RMSE to local", "bias, %", "local bias, %", "best baseline's bias, %", "coverage, %"]
    of_rounds = ["set", "updates rejected", "rounds aborted", "no forecast", "CPU a series, s"]
    sections = {
        "RMSE of the federated forecast relative to the baselines'": accuracy_table(measured, TOGETHER),
        "RMSE of the local forecast relative to the baselines'": accuracy_table(measured, ALONE),
        "Gain from joining, bias and coverage": table(of_sets, map(_set_row, measured)),
        "Coverage of the 80 % interval": table(["series", "cases", "coverage, %"], _coverage_rows(measured)),
        "Honest rounds": table(of_rounds, map(_rounds_row, results)),
    }
    if missing := [f"- {result.name}, {line}" for result in results for line in result.missing]:
        sections["Cases without a forecast, left out for all models"] = "\n".join(missing)
    return "\n\n".join(f"### {title}\n\n{text}" for title, text in sections.items())
