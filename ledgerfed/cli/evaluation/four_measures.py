"""One table for both tasks: rounds to converge, bytes, accuracy against local and centralized, and fairness.

Rules:
- `evaluation.convergence` defines rounds and bytes. A line has the median rounds of its trials, and the mean
  bytes of those of its members that send an update;
- an error is the RMSE of forecasts, or the log loss of risks, on held-out rows. Its ratio to another is a
  geometric mean over members, with a 95 % confidence interval over trials, or over patients;
- `alone` is ledgerfed without partners. `centralized` is one LightGBM on all members' rows for forecasts, and
  the same logistic model on all cases for risks;
- fairness describes the members' measured ratios to `alone`, without intervals: the share below 1, and the
  largest.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from statistics import fmean, median_high
from typing import Any, Final

from ledgerfed.cli.evaluation.convergence import SETTLED
from ledgerfed.cli.evaluation.ratios import WITH_OPEN, by_line, markdown, over_trials, ratio_cell
from ledgerfed.data.gain import Gain
from ledgerfed.protocol.privacy import OPEN
from ledgerfed.tasks.forecast.simulation.comparison import ALONE, OWN, POOLED, TOGETHER
from ledgerfed.tasks.risk.simulation.comparison import HeldOut
from ledgerfed.tasks.risk.simulation.federation import CENTRALIZED, FEDERATED, LOCAL

HEAD: Final = (
    *(
        "scenario",
        "updates",
        "rounds to converge",
        "bytes a member and round",
        "error / local",
        "error / centralized",
    ),
    *("error / best local model", "members that gain", "worst member"),
)
LEGEND: Final = (
    "updates: hidden (secure-sum) is the default, as in a study; `federated` in other tables is that mode",
    f"rounds: until the global model's error stays within {100 * SETTLED:g} % of its last value; "
    "bytes: the payload of a member's open update",
    "error: RMSE of forecasts, log loss of risks; the 95 % confidence interval is in brackets, and bold "
    "excludes 1; one table gives none",
    "members that gain, worst member: the share whose measured error is smaller than their local one, and "
    "the largest error / local",
)


@dataclass(frozen=True, slots=True)
class Relative:
    """The federation's error over another's, and the ends of its 95 % confidence interval if it has one."""

    ratio: float
    low: float | None
    high: float | None

    @classmethod
    def of(cls, gain: Gain) -> Relative:
        """Return a gain as a ratio."""
        return cls(gain.ratio, *(gain.ratios() or (None, None)))


@dataclass(frozen=True, slots=True)
class Measures:
    """A row of the table; what was not measured is None. `most_rounds` are those of the slowest trial."""

    task: str
    scenario: str
    privacy: str
    members: int
    rounds_to_converge: int | None
    most_rounds: int | None
    bytes_per_round: int | None
    to_alone: Relative
    to_centralized: Relative | None
    to_best_local: Relative | None
    share_that_gain: float
    worst_member: float


def forecast_measures(
    series: Sequence[Mapping[str, Any]], rounds: Sequence[Mapping[str, Any]], privacy: str
) -> Iterator[Measures]:
    """Yield a row for each line, from the errors by series and each trial's `convergence.of_forecasts`."""
    if privacy == OPEN:
        series = [{**one, TOGETHER: one[WITH_OPEN]} for one in series]
    by_trial = {one["trial"]: one for one in rounds}
    for line, own in by_line(series).items():
        played = [by_trial[trial] for trial in dict.fromkeys(one["trial"] for one in own)]
        sent = [size for one in own if (size := by_trial[one["trial"]]["bytes"].get(one["series"]))]
        rivals = (
            Relative.of(over_trials(own, rival)) if rival in own[0] else None for rival in (POOLED, OWN)
        )
        accuracy = Relative.of(over_trials(own, ALONE)), next(rivals), next(rivals)
        yield _row(
            "forecast", line, privacy, played, sent, accuracy, [one[TOGETHER] / one[ALONE] for one in own]
        )


def risk_measures(held_out: HeldOut, rounds: Mapping[str, Any], privacy: str) -> Measures:
    """Return the row of the liver trial, from its held-out risks and its `convergence.of_risks`."""
    errors = [losses.errors() for losses in held_out.losses().values()]
    accuracy = Relative.of(held_out.gain()), Relative.of(held_out.gain(CENTRALIZED)), None
    name, ratios = f"liver patients in {len(errors)} clinics", [own[FEDERATED] / own[LOCAL] for own in errors]
    return _row("risk", name, privacy, [rounds], [*rounds["bytes"].values()], accuracy, ratios)


def _row(
    task: str,
    scenario: str,
    privacy: str,
    played: Sequence[Mapping[str, Any]],
    sent: Sequence[float],
    accuracy: tuple[Relative, Relative | None, Relative | None],
    ratios: Sequence[float],
) -> Measures:
    rounds = [one["rounds"] for one in played if one["rounds"] is not None]
    usual = median_high(rounds) if rounds else None
    size = round(fmean(sent or [0])) if privacy == OPEN else None
    fairness = fmean(ratio < 1 for ratio in ratios), max(ratios)
    return Measures(
        task, scenario, privacy, len(ratios), usual, max(rounds, default=None), size, *accuracy, *fairness
    )


def table(measures: Sequence[Mapping[str, Any]]) -> Iterator[str]:
    """Yield the table in Markdown, from `Measures` as JSON objects."""
    return markdown(HEAD, [*map(_cells, measures)])


def _cells(row: Mapping[str, Any]) -> list[str]:
    usual, most = row["rounds_to_converge"], row["most_rounds"]
    rounds = str(usual or "-")
    if most != usual:
        rounds += f" (at most {most})"
    accuracy = (row[name] for name in ("to_alone", "to_centralized", "to_best_local"))
    return [
        f"{row['task']}: {row['scenario']}",
        "open" if row["privacy"] == OPEN else "hidden",
        rounds,
        "-" if row["bytes_per_round"] is None else f"{row['bytes_per_round']:,}",
        *("-" if ratio is None else ratio_cell(**ratio) for ratio in accuracy),
        f"{row['share_that_gain']:.0%} of {row['members']}",
        f"{row['worst_member']:.2f}",
    ]
