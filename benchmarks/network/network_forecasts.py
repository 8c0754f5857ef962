"""Measures the Transformer's forecasts beside the linear task's, both with open updates.

    python benchmarks/network/network_forecasts.py DIRECTORY [NAME ...] [--scoring-loss plain] [--shuffle]

It needs the extra `torch`. The directory has, each with a column `ds` and one for every series:
- `flu.csv`, weekly influenza admissions (github.com/cdcepi/FluSight-forecast-hub, MIT);
- `rki.csv`, weekly consultations for respiratory illness (Robert Koch-Institut, CC BY 4.0);
- `beijing.csv`, 4,000 hours of PM2.5 (Chen 2017, doi:10.24432/C5RK5G, CC BY 4.0).
The railway stations and the dryers ship with the package.

Six series are members. All models are trained, and all weights earned, without the tested rows, and forecast
from each of these, all horizons up to h. A figure is the geometric mean over members of an RMSE over that of
the seasonal naive forecast; for the dryers that is the last value. The Transformer's defaults were chosen on
generated series, and on four other railway stations before 2007.
"""

from __future__ import annotations

import argparse
import sys
import time
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from pathlib import Path

import numpy as np
import pandas as pd

from ledgerfed.data.datasets.episodes import episodes
from ledgerfed.data.datasets.industry import load_industry
from ledgerfed.data.datasets.transit import load_transit
from ledgerfed.data.gain import Losses, gain_over_time
from ledgerfed.data.regression.design import back
from ledgerfed.data.series import Panel
from ledgerfed.data.tables.dataframe import read_series
from ledgerfed.membership.vector_plan import NetworkPlan
from ledgerfed.protocol.network.basis import PLAIN, REFITTED
from ledgerfed.tasks.forecast.log_transform import suits_logarithm
from ledgerfed.tasks.forecast.model.forecaster import Forecaster, OwnModels
from ledgerfed.tasks.forecast.model.one_series import forecast
from ledgerfed.tasks.forecast.model.parallel import one_thread
from ledgerfed.tasks.forecast.model.selection import AUTO
from ledgerfed.tasks.forecast.model.validation import unseen_errors
from ledgerfed.tasks.forecast.simulation.backtest import truth
from ledgerfed.tasks.forecast.simulation.covariates import chosen_basis
from ledgerfed.tasks.forecast.simulation.request import ROUNDS as LINEAR_ROUNDS
from ledgerfed.tasks.forecast.simulation.rounds import play
from ledgerfed.tasks.forecast.simulation.training_plan import TrainingPlan
from ledgerfed.tasks.network.clients.schedule import Schedule
from ledgerfed.tasks.network.simulation.round_options import RoundOptions
from ledgerfed.tasks.transformer.model.forecast_client import ForecastClient, torch
from ledgerfed.tasks.transformer.model.forecast_model import ForecastTransformer
from ledgerfed.tasks.transformer.model.forecast_plan import ForecastPlan
from ledgerfed.tasks.transformer.model.forecast_windows import trainable
from ledgerfed.tasks.transformer.simulation.forecast import ROUNDS, play_transformer
from ledgerfed.transport.links import Links

MEMBERS = 6
CUTOFFS = 4
"""From so many tested rows, the forecasts are made again with their 80 % intervals."""
WAYS = (
    "own Transformer",
    "federated Transformer",
    "own models",
    "linear federation",
    "with Transformer",
    "with both",
)


@dataclass(frozen=True)
class Case:
    """Long rows, of which the newest `tested` are forecast up to `h` rows ahead."""

    rows: Callable[[Path], pd.DataFrame]
    h: int
    tested: int


def stations(days: int) -> Callable[[Path], pd.DataFrame]:
    """Return what reads the newest days of six stations, with the weather as observed covariates."""

    def rows(panel: Panel) -> pd.DataFrame:
        weather = {name: panel.modality("weather").column(name) for name in ("temp", "weather_rain")}
        return pd.DataFrame({"unique_id": panel.name, "ds": panel.times, "y": panel.target, **weather}).tail(
            days
        )

    return lambda _: pd.concat(map(rows, load_transit()[1::2][:MEMBERS]))


def wide(name: str) -> Callable[[Path], pd.DataFrame]:
    """Return what reads six evenly spaced columns of a file."""

    def rows(directory: Path) -> pd.DataFrame:
        table = pd.read_csv(directory / name, index_col="ds", parse_dates=True)
        chosen = table.iloc[:, :: table.shape[1] // MEMBERS].iloc[:, :MEMBERS]
        return chosen.reset_index().melt("ds", var_name="unique_id", value_name="y")

    return rows


def dryers(_: Path) -> pd.DataFrame:
    """Return the temperature in five batches of six dryers, one after the other and ending together."""
    found = []
    for dryer in load_industry("DryerTemp")[:MEMBERS]:
        values = dryer.target[: episodes(dryer)[4].stop]
        times = pd.date_range(end="2020-01-02", periods=len(values), freq="min")
        found.append(pd.DataFrame({"unique_id": dryer.name, "ds": times, "y": values}))
    return pd.concat(found)


CASES: Mapping[str, Case] = {
    "railway stations, 200 days": Case(stations(260), 7, 60),
    "railway stations, 3 years": Case(stations(1_277), 7, 182),
    "influenza admissions, weekly": Case(wide("flu.csv"), 4, 52),
    "respiratory consultations, weekly": Case(wide("rki.csv"), 4, 52),
    "PM2.5, hourly": Case(wide("beijing.csv"), 24, 720),
    "temperature of dryers": Case(dryers, 10, 120),
}


def trained_alone(plan: ForecastPlan, panel: Panel) -> ForecastTransformer:
    """Return the Transformer after a member's steps of all rounds, on its own rows only."""
    windows = trainable(plan, [panel])
    client = ForecastClient(plan, lambda _: windows, Schedule())
    weights = client.get_parameters({})
    for number in range(1, ROUNDS + 1):
        weights, _, _ = client.fit(weights, {"server_round": number})
    return ForecastTransformer(plan, np.concatenate([tensor.ravel() for tensor in weights]))


def shuffle_member(rows: pd.DataFrame, member: str) -> pd.DataFrame:
    """Return the rows with one member's values in random order, as after a wrong join on the time."""
    values = rows["y"].to_numpy(copy=True)
    is_member = (rows["unique_id"] == member).to_numpy()
    values[is_member] = np.random.default_rng(0).permutation(values[is_member])
    return rows.assign(y=values)


def line(name: str, case: Case, directory: Path, *, scoring_loss: str, shuffle: bool) -> str:
    """Return a case's row of the table; its figures leave a shuffled member out."""
    h, ahead = case.h, case.h + case.tested
    rows, faulty = case.rows(directory), None
    if shuffle:
        faulty = sorted(rows["unique_id"].unique())[1]
        rows = shuffle_member(rows, faulty)
    table = read_series(rows, h)
    panels = table.panels
    logarithm = suits_logarithm([panel.head(len(panel) - ahead) for panel in panels])
    basis = chosen_basis(table, ahead, (), logarithm=logarithm)
    linear = play(panels, basis, ahead, TrainingPlan(rounds=LINEAR_ROUNDS, horizon=h)).model
    training = TrainingPlan(rounds=ROUNDS, horizon=h)
    options = RoundOptions(NetworkPlan(scoring_loss=scoring_loss), Links())
    played = play_transformer(
        panels, basis, ahead, training, lambda _: None, schedule=Schedule(), round_options=options
    )
    network, losses, weights, inside = played.shared, [], [], []
    assert isinstance(network, ForecastTransformer), played.given_up
    honest = [panel for panel in panels if panel.name != faulty]
    for panel in honest:
        own, seen, season = OwnModels(panel, basis, ahead, AUTO), len(panel) - ahead, panel.frequency.season
        season = season if season < seen else 1
        together, alone = Forecaster(own, basis, network).forecasts(h)
        made = (
            trained_alone(played.plan, panel.head(seen)).paths(panel, seen, h),
            network.paths(panel, seen, h),
            alone.paths,
            Forecaster(own, basis, linear).forecasts(h)[0].paths,
            together.paths,
            Forecaster(own, basis, linear, network).forecasts(h)[0].paths,
        )
        naive = np.array([back(panel.target, season * -(-step // season)) for step in range(1, h + 1)])
        paths = {"naive": naive, **dict(zip(WAYS, made, strict=True))}
        missed = {way: unseen_errors(found, panel.target, seen) for way, found in paths.items()}
        losses.append(Losses.of_errors(panel.times[seen:], missed))
        weights.append(together.parts[-1].weight)
        for stop in np.linspace(seen, len(panel) - 2 * h, CUTOFFS).astype(int).tolist():
            found = forecast(panel.head(stop), basis, network, h, (80,))
            came, (low, high) = truth(panel, found), found.bands[80]
            inside += ((low <= came) & (came <= high))[~np.isnan(came)].tolist()
    gain = gain_over_time(losses, "with Transformer", "linear federation", h)
    ends = gain.ratios() or (np.nan, np.nan)
    verdicts = [verdict for manifest in played.decided for verdict in manifest.verdicts]
    refused = sum(not verdict.admitted for verdict in verdicts if played.names[verdict.index] != faulty)
    cells = [
        *(name, str(h), *(f"{gain_over_time(losses, way, 'naive', h).ratio:.3f}" for way in WAYS)),
        f"{gain.ratio:.3f} ({ends[0]:.2f} to {ends[1]:.2f})",
        *(
            f"{np.mean(weights):.2f}",
            f"{np.mean(inside):.0%}",
            f"{refused} of {len(honest) * len(played.decided)}",
        ),
    ]
    return f"| {' | '.join(cells)} |\n"


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("directory", type=Path)
    parser.add_argument("names", nargs="*", help="only the cases whose names contain one of these")
    parser.add_argument("--scoring-loss", choices=(REFITTED, PLAIN), default=REFITTED)
    parser.add_argument("--shuffle", action="store_true", help="put the second member's values out of order")
    given = parser.parse_args()
    torch.set_num_threads(1)
    headings = (
        "data",
        "h",
        *WAYS,
        "with Transformer over linear (95 %)",
        "weight",
        "in 80 % interval",
        "rejected",
    )
    sys.stdout.write(f"| {' | '.join(headings)} |\n{'|---' * len(headings)}|\n")
    for name, case in CASES.items():
        if any(part in name for part in given.names or [""]):
            with one_thread():
                row = line(
                    name, case, given.directory, scoring_loss=given.scoring_loss, shuffle=given.shuffle
                )
            sys.stdout.write(row)
            sys.stdout.flush()
    sys.stdout.write(f"\n{time.process_time():.0f} s of CPU\n")


if __name__ == "__main__":
    main()
