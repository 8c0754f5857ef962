"""Does a network that the members train together, over many rounds, beat what they forecast now?

    ledgerfed pretrained                      # today's forecast needs its weights
    python -m studies.trained_together dryers patients stations births.csv …

Every member trains on its own rows, which stay with it:

- *the network* starts from nothing. In each of 30 rounds every member takes 20 steps from the common weights,
  and a trimmed mean of these changes, in integers, is added to them;
- *random columns* of the same inputs are never trained. Members add up sums of squares and products, and one
  round gives the coefficients. So are those of the *correction*, from the pretrained model's last hidden
  states to its errors.

Batches of a dryer and stays of patients are episodes; members also learn from earlier ones. The study prints
errors over those of today's forecast, geometric means with 95 % confidence intervals. Nothing was chosen on
the rows that it tests. docs/architecture.md says why no such network is shipped.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache
from itertools import pairwise
from typing import Any, Final

import numpy as np
from numpy.random import Generator

from ledgerfed.datasets.episodes import LONGEST_LAG, episodes
from ledgerfed.datasets.industry import load_industry
from ledgerfed.evaluation.evaluate import beside
from ledgerfed.evaluation.tables import find_cases
from ledgerfed.exchange.features import shared_columns
from ledgerfed.forecasting.predict import forecast_all, newest
from ledgerfed.forecasting.zero_shot import place
from ledgerfed.membership.defaults import hostile_bound
from ledgerfed.models.chronos import MEDIAN, QUANTILES, Chronos
from ledgerfed.models.safetensors import Singles
from ledgerfed.protocol.rule import Rule
from ledgerfed.series import Panel
from ledgerfed.series.arrays import Floats
from ledgerfed.series.frequency import DAY
from ledgerfed.simulation.backtest import most_tested
from ledgerfed.simulation.comparison import TOGETHER, places
from ledgerfed.simulation.rounds import play
from ledgerfed.training.local import until
from studies.vectors.grid import GRID_BITS, Stack
from studies.vectors.rules import aggregate
from studies.worth_joining import KNOWN, MEMBERS, tables

ROUNDS, STEPS, AT_ONCE, HIDDEN, RATE = 30, 20, 64, 32, 3e-3
DECAY: Final = 1e-4
SCALE: Final = 18
"""Changes of weights are integers at 2^-18."""
NEWEST, WEEK = 32, 7 * 24
"""How many of the newest rows the network sees; of hours that are forecast a day ahead, a week."""
RIDGE, HEAD_RIDGE = 30.0, 1_000.0
DRAWN: Final = 400
"""How many columns are drawn at random, for one round."""
PLACES: Final = (0.7, 0.75, 0.8, 0.85, 0.9, 0.95)
"""Where in the history of long series the forecasts end."""
TAGS: Final = ("AgitatorPower", "DryerTemp", "AgitatorTorque", "AgitatorSpeed")
FIRST_BATCH, FIRST_PATIENTS = 3, 8
"""The first that are tested. On those before, everything was chosen."""
TODAY: Final = "today"
WAYS: Final = (
    ("without the pretrained model", "own", TODAY),
    ("the network by itself", "network", TODAY),
    ("the network in place of the pretrained half", "half network", TODAY),
    ("a network of each member's own in place of it", "half alone", TODAY),
    ("the network as a third", "third network", TODAY),
    ("random columns in place of the pretrained half", "half columns", TODAY),
    ("the pretrained half, corrected together", "corrected", TODAY),
    ("the pretrained half, corrected by each alone", "corrected alone", TODAY),
    ("the pretrained half, shown earlier episodes", "shown", TODAY),
    ("*the network over a network of one's own*", "half network", "half alone"),
    ("*the network over random columns*", "half network", "half columns"),
)
"""The lines of the table: what makes the forecast, its name here, and what its errors are divided by."""

Forecast = Callable[[Floats], Floats]
"""Gives the next rows after those that are known."""
Rows = tuple[Floats, Floats]
"""Inputs [n, inputs] and targets [n, h]."""
Layers = list[tuple[Floats, Floats]]


@dataclass(frozen=True, slots=True)
class Case:
    """Members' series as they were forecast from so many rows before their end.

    Each member also knows its `earlier` episodes. Series whose errors count as one trial share `trial`, which
    is empty if each is its own. The pretrained model's errors are looked at every so many rows.
    """

    trial: str
    panels: Sequence[Panel]
    earlier: Sequence[Sequence[Floats]]
    h: int
    cutoffs: Sequence[int]
    every: int


def dryers(tag: str) -> Iterator[Case]:
    """Yield the fourth to sixth batches of twelve dryers."""
    found = load_industry(tag)
    for number in range(FIRST_BATCH, 6):
        panels, earlier = [], []
        for dryer in found:
            batches = [dryer.target[batch.start : batch.stop] for batch in episodes(dryer)]
            if number < len(batches):
                now = batches[number]
                times = dryer.times[:201][-len(now) :]
                panels.append(replace(dryer, times=times, target=now, modalities=()))
                earlier.append(batches[:number])
        yield Case("", panels, earlier, 10, places(most_tested(panels, 10), 10), 10)


def patients() -> Iterator[Case]:
    """Yield eight patients at a time, one in each of eight hospitals that had others before."""
    (case,) = find_cases("heart-rates")
    found = [[replace(panel, modalities=()) for panel in next(iter(t.values()))] for t in case.tables()]
    for number in range(FIRST_PATIENTS, len(found)):
        earlier = [[table[bed].target for table in found[:number]] for bed in range(len(found[0]))]
        cutoffs = places(most_tested(found[number], case.h), case.h)
        yield Case(str(number), found[number], earlier, case.h, cutoffs, case.h)


def histories(panels: Sequence[Panel], known: int) -> Iterator[Case]:
    """Yield six long series at six places of their history, with so many rows known."""
    members = panels[:: max(1, len(panels) // MEMBERS)][:MEMBERS]
    h = 7 if members[0].period == DAY else 24
    cutoffs = [(h + 1) * window - 1 for window in range(4, 0, -1)]
    for share in PLACES:
        seen = [panel.head(int(share * len(panel))).newest(known + cutoffs[0]) for panel in members]
        yield Case(str(share), seen, [[]] * len(seen), h, cutoffs, max(h, known // 12))


class Watched(Chronos):
    """The pretrained model, which tells its last hidden states."""

    hidden: Singles

    def _perceptron(self, x: Singles, name: str) -> Singles:
        if name == "output_patch_embedding":
            self.hidden = x
        return super()._perceptron(x, name)


@cache
def pretrained() -> Watched:
    """Return the pretrained model on this machine."""
    file = place()
    if file is None or not file.is_file():
        raise SystemExit("install the weights first: ledgerfed pretrained")
    return Watched.read(file)  # type: ignore[return-value]  # read is a class method


@cache
def thought(past: bytes, h: int) -> tuple[Floats, Floats, float]:
    """Return the pretrained model's forecast [h], its hidden state, and the mean width of its 80 % band."""
    said = pretrained().forecast(np.frombuffer(past), h)
    low, high = (said[QUANTILES.index(level)] for level in (0.1, 0.9))
    return said[MEDIAN], pretrained().hidden.ravel().astype(np.float64), float(np.mean(high - low)) + 1e-9


def origins(values: Floats, h: int, every: int = 1) -> Iterator[tuple[Floats, Floats]]:
    """Yield what was known of a series at its rows, and the next h values."""
    for row in range(min(NEWEST, len(values) // 5), len(values) - h + 1, every):
        if not np.isnan(values[row - 1 : row + h]).any():
            yield values[:row], values[row : row + h]


def seen(past: Floats, h: int) -> tuple[Floats, float, float]:
    """Return what the network sees of a series, its newest value, and the size of its changes."""
    known = past[~np.isnan(past)]
    new = known[-(WEEK if h == 24 else NEWEST) :]
    last, spread = float(new[-1]), float(known.std())
    size, soon = (np.sqrt(np.mean(np.diff(part) ** 2)) + 1e-3 * spread + 1e-9 for part in (new, new[-6:]))
    padding = np.full((WEEK if h == 24 else NEWEST) - len(new), last)
    shape = (np.concatenate([padding, new, [known.mean(), known.max(), known.min()]]) - last) / size
    shape = np.append(shape, spread / size)
    rest = [np.log(len(known)) / 5, soon / size]
    return np.concatenate([np.sign(shape) * np.log1p(np.abs(shape)), rest]), last, float(size)


def rows(series: Sequence[Floats], h: int) -> Rows:
    """Return a member's rows for the network."""
    found = [(*seen(past, h), ahead) for values in series for past, ahead in origins(values, h)]
    targets = [np.clip((ahead - last) / size, -10, 10) for _, last, size, ahead in found]
    return np.array([inputs for inputs, *_ in found]), np.array(targets)


def layers(weights: Floats, wide: Sequence[int]) -> Layers:
    """Return the matrix and the offsets of each layer of a network as wide as this."""
    found, at = [], 0
    for into, out in pairwise(wide):
        matrix, offsets = np.split(weights[at : at + (into + 1) * out], [into * out])
        found.append((matrix.reshape(into, out), offsets))
        at += (into + 1) * out
    return found


def outputs(network: Layers, X: Floats) -> list[Floats]:
    """Return the inputs, what each layer makes of them, and the outputs last."""
    found = [X]
    for matrix, offsets in network[:-1]:
        found.append(np.maximum(found[-1] @ matrix + offsets, 0))
    return [*found, found[-1] @ network[-1][0] + network[-1][1]]


def improved(weights: Floats, wide: Sequence[int], member: Rows, rate: float, rng: Generator) -> Floats:
    """Return the weights after a member's steps on its own rows (Adam, Huber's loss)."""
    (X, Y), mean, square = member, np.zeros_like(weights), np.zeros_like(weights)
    for step in range(1, STEPS + 1):
        drawn = rng.integers(len(X), size=min(AT_ONCE, len(X)))
        network = layers(weights, wide)
        *before, made = outputs(network, X[drawn])
        slope, slopes = np.clip(made - Y[drawn], -1, 1) / len(drawn), list[Floats]()
        for (matrix, _), seen_by in zip(reversed(network), reversed(before), strict=True):
            slopes = [(seen_by.T @ slope + DECAY * matrix).ravel(), slope.sum(axis=0), *slopes]
            slope = slope @ matrix.T * (seen_by > 0)
        every = np.concatenate(slopes)
        mean, square = 0.9 * mean + 0.1 * every, 0.99 * square + 0.01 * every * every
        size = np.sqrt(square / (1 - 0.99**step)) + 1e-6
        weights = weights - rate * mean / (1 - 0.9**step) / size
    return weights


def trained(members: Sequence[Rows], rounds: int = ROUNDS) -> Layers:
    """Return the common network after so many rounds."""
    rng, hostile, most = np.random.default_rng(1), hostile_bound(len(members)), (1 << GRID_BITS) - 1
    wide = (members[0][0].shape[1], HIDDEN, HIDDEN, members[0][1].shape[1])
    parts = list[Floats]()
    for (into, out), first in zip(pairwise(wide), (1.0, 1.0, 0.1), strict=True):
        parts += [first * np.sqrt(2 / into) * rng.normal(size=into * out), np.zeros(out)]
    weights = np.concatenate(parts)
    for number in range(rounds):
        rate = RATE * min(1, 2 * (1 - number / rounds))
        changes = [improved(weights, wide, member, rate, rng) - weights for member in members]
        stack = np.clip(np.rint(np.ldexp(changes, SCALE)), -most, most).astype(np.int32)
        change = aggregate(Rule.TRIMMED_MEAN, Stack(stack, SCALE), hostile, range(len(stack)))
        weights = weights + np.ldexp(change.astype(np.float64), -SCALE)
    return layers(weights, wide)


def solved(members: Sequence[Rows], ridge: float) -> Floats:
    """Return the coefficients that fit all members' rows, from the sums that each of them sends."""
    gram = np.sum([X.T @ X for X, _ in members], axis=0)
    moment = np.sum([X.T @ Y for X, Y in members], axis=0)
    return np.asarray(np.linalg.solve(gram + ridge * np.eye(len(gram)), moment), dtype=np.float64)


def standard(members: Sequence[Rows]) -> tuple[list[Rows], Callable[[Floats], Floats]]:
    """Return members' rows with inputs of a common scale, and what puts others on it."""
    every = np.concatenate([X for X, _ in members])  # members would add up sums and sums of squares
    mean, spread = every.mean(axis=0), every.std(axis=0) + 1e-3

    def scaled(X: Floats) -> Floats:
        return np.asarray(np.clip((X - mean) / spread, -5, 5))

    return [(scaled(X), Y) for X, Y in members], scaled


def networks(known: Sequence[Sequence[Floats]], h: int) -> dict[str, list[Forecast]]:
    """Return each member's forecasts by the common network, by one of its own, and by random columns."""
    members, scaled = standard([rows(series, h) for series in known])

    def forecast(made: Callable[[Floats], Floats]) -> Forecast:
        def of(past: Floats) -> Floats:
            inputs, last, size = seen(past, h)
            return last + size * made(scaled(inputs))

        return of

    rng, wide = np.random.default_rng(1), members[0][0].shape[1]
    drawn, offsets = rng.normal(size=(wide, DRAWN)) / np.sqrt(wide), rng.normal(size=DRAWN) / 2

    def columns(X: Floats) -> Floats:
        return np.concatenate([np.maximum(X @ drawn + offsets, 0), X, np.ones((*X.shape[:-1], 1))], axis=-1)

    common, theta = trained(members), solved([(columns(X), Y) for X, Y in members], RIDGE)
    own = [trained([one], ROUNDS // 3) for one in members]  # more rounds fit few rows too closely
    return {
        "network": [forecast(lambda x: outputs(common, x)[-1])] * len(known),
        "alone": [forecast(lambda x, one=one: outputs(one, x)[-1]) for one in own],  # type: ignore[misc]
        "columns": [forecast(lambda x: columns(x) @ theta)] * len(known),
    }


def corrections(known: Sequence[Sequence[Floats]], h: int, every: int) -> dict[str, list[Forecast]]:
    """Return each member's forecasts by the pretrained model, corrected together and alone."""
    members = []
    for series in known:
        pairs = [pair for values in series for pair in origins(values, h, every)]
        said = [(*thought(past.tobytes(), h), ahead) for past, ahead in pairs]
        errors = [np.clip((ahead - median) / width, -2, 2) for median, _, width, ahead in said]
        members.append((np.array([hidden for _, hidden, *_ in said]), np.array(errors)))
    members, scaled = standard(members)

    def corrected(theta: Floats) -> Forecast:
        def of(past: Floats) -> Floats:
            median, hidden, width = thought(past.tobytes(), h)
            return median + width * (scaled(hidden) @ theta)

        return of

    return {
        "corrected": [corrected(solved(members, HEAD_RIDGE))] * len(known),
        "corrected alone": [corrected(solved([one], HEAD_RIDGE)) for one in members],
    }


def measured(case: Case) -> list[dict[str, Any]]:
    """Return for each series the root mean squared errors of all forecasts."""
    panels, h, last = case.panels, case.h, newest(case.panels)

    def known(back: int) -> list[Panel]:
        after = last - np.timedelta64(back * panels[0].period, "s")
        return [panel.head(int(np.searchsorted(panel.times, after, side="right"))) for panel in panels]

    first = known(case.cutoffs[0])
    ordinary = int(np.median([np.isfinite(panel.target).sum() for panel in first]))
    basis = shared_columns(panels[0].target_name, panels[0].unit, panels[0].period, ordinary)
    model = play([until(panel, h) for panel in first], basis, h, {}, 2, lambda _: None).model
    rows_now = [[*earlier, panel.target] for earlier, panel in zip(case.earlier, first, strict=True)]
    made = networks(rows_now, h) | corrections(rows_now, h, case.every)
    missed: list[dict[str, list[Floats]]] = [{} for _ in panels]
    for back in case.cutoffs:
        now = known(back)
        after = newest(now)
        own = {f.series: f.mean for f in forecast_all(now, basis, model, h, (), after).found}
        for at, (panel, past) in enumerate(zip(panels, now, strict=True)):
            mine, values = own[panel.name], past.target
            said, _, _ = thought(values.tobytes(), h)
            before = [part for one in case.earlier[at] for part in (one, np.full(LONGEST_LAG, np.nan))]
            shown, _, _ = thought(np.concatenate([*before, values]).tobytes(), h)
            net, alone, drawn, tuned, tuned_alone = (forecasts[at](values) for forecasts in made.values())
            ways = {
                TODAY: (mine + said) / 2,
                "own": mine,
                "network": net,
                "half network": (mine + net) / 2,
                "half alone": (mine + alone) / 2,
                "third network": (mine + said + net) / 3,
                "half columns": (mine + drawn) / 2,
                "corrected": (mine + tuned) / 2,
                "corrected alone": (mine + tuned_alone) / 2,
                "shown": (mine + shown) / 2,
            }
            truth = panel.target[len(values) : len(values) + h]
            for way, found in ways.items():
                missed[at].setdefault(way, []).append(truth - found)
    return [
        {"trial": case.trial or panel.name}
        | {way: float(np.sqrt(np.nanmean(np.square(errors)))) for way, errors in ways.items()}
        for panel, ways in zip(panels, missed, strict=True)
    ]


def lines(names: Sequence[str]) -> Iterator[tuple[str, Iterator[Case]]]:
    """Yield the lines of the table for the names on the command line."""
    if "dryers" in names:
        yield from ((f"{tag} of dryers", dryers(tag)) for tag in TAGS)
    if "patients" in names:
        yield "heart rates of patients", patients()
    read = list(tables([name for name in names if name.endswith(".csv")]))
    for name, panels in read if "stations" in names else read[1:]:
        for known in KNOWN[panels[0].period][: 2 if panels[0].period == DAY else 1]:  # long hours take long
            yield f"{name}, {known * panels[0].period // DAY} days known", histories(panels, known)


def cell(series: Sequence[Mapping[str, Any]], way: str, rival: str) -> str:
    """Return errors over those of a rival with their confidence interval; bold if that does not hold 1."""
    found = beside([{**one, TOGETHER: one[way]} for one in series], rival)
    assert found.low is not None
    assert found.high is not None
    bold = "**" * (found.high < 1 or found.low > 1)
    return f"{bold}{found.ratio:.2f}{bold} ({found.low:.2f} to {found.high:.2f})"


def table(found: Mapping[str, Sequence[Mapping[str, Any]]]) -> str:
    """Return the table of these lines of data, in Markdown."""
    rows = [["", *found], ["---"] * (1 + len(found))]
    rows += [[label, *(cell(one, way, rival) for one in found.values())] for label, way, rival in WAYS]
    return "".join(f"| {' | '.join(row)} |\n" for row in rows)


def main() -> None:
    """Print the table; the tags of dryers together are its first column."""
    asked = lines(sys.argv[1:] or ["dryers", "patients", "stations"])
    found = {name: [one for case in cases for one in measured(case)] for name, cases in asked}
    every = [one for name, series in found.items() if "dryers" in name for one in series]
    sys.stdout.write(table({"all of dryers": every, **found} if every else found))


if __name__ == "__main__":
    main()
