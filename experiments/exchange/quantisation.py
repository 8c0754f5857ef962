"""What an update costs in bytes, and what its integers cost in error, on the transit benchmark.

    python -m experiments.exchange.quantisation [--days 60]

The same fused model is made from the information as it is and from what comes back from the payloads, at
several origins that end before the default holdout begins, so that no test row chooses a number of bits.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import cycle
from typing import Final

from experiments.cases.fusion import fuse, personal
from experiments.cases.metrics import geometric_mean, last_values, rmse_ratio, seasonal_naive
from ledgerfed.cli.evaluation.demo import DEMO_STATIONS, FAMILIES
from ledgerfed.data.datasets.transit import TRANSIT_BASIS, load_transit
from ledgerfed.data.regression import Basis, Design, Information, dequantise, design, information, quantise
from ledgerfed.data.series import Panel, Split, Window, align, split, standardisation
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.payload import BITS_MAX, BITS_MIN, encode_update, family_tag, payload_size
from ledgerfed.tasks.forecast.families import Family, Fitted, load_family
from ledgerfed.tasks.forecast.model.personalisation import KAPPA

WIDTHS: Final = (10, 17, 40)
BITS: Final = (BITS_MIN, 14, BITS_MAX)
ORIGINS: Final = 6
STRIDE: Final = 400
"""Days between two origins."""
BASES: Final[tuple[Basis, ...]] = (TRANSIT_BASIS, replace(TRANSIT_BASIS, lags=tuple(range(1, 14))))
"""The basis of the demonstration, and one of 17 columns."""


@dataclass(frozen=True, slots=True, eq=False)
class Station:
    """A station after local training: its rows, windows, fitted native model and information."""

    name: str
    design: Design
    windows: Split
    family: Family
    fitted: Fitted
    information: Information


def train(panel: Panel, basis: Basis, family: Family, windows: Split) -> Station:
    """Return the station with its native model fitted and its information made.

    Raises:
        FitError: the native model cannot be fitted.
    """
    aligned = align(panel)
    whole = design(aligned, basis, standardisation(aligned, windows.train))
    rows = whole.within(windows.train)
    fitted = family.fit(rows)
    X, y = rows.sample()
    info = information(X, y, fitted.one_step(rows)[rows.rows], family.exchange_weight)
    return Station(panel.name, whole, windows, family, fitted, info)


def errors_on_test(station: Station, coefficients: Mapping[str, Floats], season: int = 7) -> dict[str, float]:
    """Return RMSE / naive RMSE on the test window of `local`, the native model, and of each linear model.

    `coefficients` are float64 [d] by method.
    """
    test = station.design.within(station.windows.test)
    X, y = test.sample()
    forecasts = {"local": _native(station, test)}
    forecasts |= {method: X @ theta for method, theta in coefficients.items()}
    naive = seasonal_naive(last_values(test.y, test.basis.hold), season)[test.rows]
    return {method: rmse_ratio(y, forecast, naive) for method, forecast in forecasts.items()}


def _native(station: Station, test: Design) -> Floats:
    """Run the native model from the training window on, so that its filter arrives warm at the test."""
    windows = station.windows
    through = station.design.within(Window(windows.train.start, windows.test.stop))
    return station.fitted.one_step(through)[test.rows]


def cost(stations: Sequence[Station], bits: int) -> dict[str, float]:
    """Return RMSE with `bits` per mantissa over RMSE without rounding, less 1, by method: geometric means."""
    exact = [station.information for station in stations]
    sent = [_through_payload(info, bits) for info in exact]
    kinds = {"exact": exact, "sent": sent}
    fused = {name: fuse(infos, [1.0] * len(infos)) for name, infos in kinds.items()}
    ratios: dict[str, list[float]] = {"global": [], "personal": []}
    for k, station in enumerate(stations):
        found = errors_on_test(station, _coefficients(kinds, fused, k))
        for method, values in ratios.items():
            values.append(found[f"{method} sent"] / found[f"{method} exact"])
    return {method: geometric_mean(values) - 1 for method, values in ratios.items()}


def _coefficients(
    kinds: Mapping[str, Sequence[Information]], fused: Mapping[str, tuple[Floats, Floats]], k: int
) -> dict[str, Floats]:
    found = {}
    for name, infos in kinds.items():
        theta, precision = fused[name]
        found[f"global {name}"] = theta
        found[f"personal {name}"] = personal(infos[k], theta, precision / len(infos), KAPPA)
    return found


def _through_payload(info: Information, bits: int) -> Information:
    nothing, family = bytes(32), family_tag("study")
    update = quantise(info, schema=nothing, base_model=nothing, family=family, bits=bits)
    assert len(encode_update(update)) == payload_size(info.width, bits)
    return dequantise(update)


def _stations(basis: Basis, days: int, origin: int) -> list[Station]:
    panels = {panel.name: panel for panel in load_transit()}
    end = split(panels[DEMO_STATIONS[0]]).holdout.start - STRIDE * origin
    families = [load_family(name) for name, _ in zip(cycle(FAMILIES), DEMO_STATIONS, strict=False)]
    chosen = [panels[name].head(end) for name in DEMO_STATIONS]
    return [train(p, basis, f, split(p, train=days)) for p, f in zip(chosen, families, strict=True)]


def main(arguments: Sequence[str] | None = None) -> int:
    """Print sizes and costs as tables; return the exit code."""
    parser = argparse.ArgumentParser(prog="python -m experiments.exchange.quantisation", description=__doc__)
    parser.add_argument("--days", type=int, default=60, help="days of training")
    options = parser.parse_args(arguments)
    out = sys.stdout.write
    out("bytes of a payload" + " " * 12 + "".join(f"{bits:>4} bits" for bits in BITS) + "\n")
    for d in WIDTHS:
        out(f"d = {d:<26}" + "".join(f"{payload_size(d, bits):9}" for bits in BITS) + "\n")
    out(f"\ncost in RMSE, %, mean and worst of {ORIGINS} origins\n")
    for basis in BASES:
        origins = [_stations(basis, options.days, origin) for origin in range(ORIGINS)]
        found = [[cost(stations, bits) for stations in origins] for bits in BITS]
        for method in found[0][0]:
            out(f"{f'd = {basis.width}, {method}':20}")
            for costs in found:
                values = [100 * cost[method] for cost in costs]
                out(f"{sum(values) / len(values):10.4f}{max(values):9.4f}")
            out("\n")
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
