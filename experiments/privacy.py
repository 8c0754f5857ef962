"""What can others read from what a member sends? The figures of docs/measurements/privacy.md.

    python -m experiments.privacy [--trials 12]

Each line is an attack by somebody who hears all that members send, and knows the public basis and the models.
The first lines are about the heart rates of the shipped patients, where one stands behind what is sent and
where several do.
The last lines are about railway stations, and generated loads of a grid by the hour, in the units of the
columns that `ledgerfed init` chooses.
"""

from __future__ import annotations

import argparse
import sys
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import pairwise

import numpy as np
from scipy.optimize import least_squares

from experiments.clinical_basis import ALL_CHANNELS
from experiments.honest_panels import hourly, panels
from ledgerfed.cli.evaluation.attacks.byzantine import AttackContext, Hostile, ScoringContext, play_rounds
from ledgerfed.cli.evaluation.demo import HEART_RATE, WARD
from ledgerfed.data.datasets.health import load_health_patients
from ledgerfed.data.datasets.transit import load_transit
from ledgerfed.data.regression import Basis, dequantise
from ledgerfed.data.regression.features import shared_columns
from ledgerfed.data.regression.quantise import model_to_precision, model_to_theta
from ledgerfed.data.regression.random_effects import add_up
from ledgerfed.data.series import Panel
from ledgerfed.data.series.arrays import Floats
from ledgerfed.data.series.frequency import HOUR
from ledgerfed.errors import FitError, InvalidValueError
from ledgerfed.protocol.model import GlobalModel
from ledgerfed.protocol.payload import Update
from ledgerfed.protocol.score import GATED, NOT_HELD, ONE
from ledgerfed.tasks.forecast.defaults import configuration
from ledgerfed.tasks.forecast.families import load_family
from ledgerfed.tasks.forecast.min_cohort import BLUR, blurred
from ledgerfed.tasks.forecast.model.training.local import (
    LocalModel,
    PreparedSeries,
    fit_local,
    prepare,
    until,
    windows,
)
from ledgerfed.tasks.forecast.model.training.update import make_update

MEMBERS, CROWD, ROUNDS = 8, 5, 10
BPM, CENTRE = 8.0, 85.0
"""The public units of the heart rate on its basis: a step in beats a minute, and where zero lies."""
SHORT_STAYS = {
    "moment_band": 64 * ONE,
    "copy_alignment_bits": 6,
    "twin_alignment_bits": 3,
    "lag_spread": 8 * ONE,
}
"""Limits with which stays of two days are admitted."""
Person = tuple[PreparedSeries, LocalModel]


def fitted(panels: Sequence[Panel], basis: Basis) -> list[Person]:
    """Return the panels as series of members, without those that are too short to send anything."""
    found, family = [], load_family("ar")
    base = configuration("study", basis, MEMBERS).genesis_model()
    for panel in panels:
        try:
            whole = until(panel, 1)
            prepared = prepare(whole, windows(whole, basis, 1), basis)
            person = prepared, fit_local(prepared, family)
            sent([person], base)
            found.append(person)
        except FitError, InvalidValueError:
            continue
    return found


def sent(people: Sequence[Person], base: GlobalModel) -> Update:
    """Return the update of a member with these people."""
    return add_up([make_update(prepared, local, base) for prepared, local in people])


def products(update: Update) -> Floats:
    """Return what an update says of the sums of products of its columns and, last, its target."""
    own = dequantise(update)
    root = np.column_stack([own.R, own.z])
    found = root.T @ root
    found[-1, -1] += own.residual
    return np.asarray(found)


def level(people: Sequence[Person]) -> float:
    """Return the true mean of the rows that people are trained on, in beats a minute."""
    return CENTRE + BPM * float(np.concatenate([prepared.train.sample()[1] for prepared, _ in people]).mean())


def read_level(found: Floats) -> float:
    """Return the mean heart rate that sums of products show: the intercept is 1 in every row."""
    return CENTRE + BPM * float(found[-2, -1] / found[-2, -2])


def edges(update: Update, rows: int) -> Floats:
    """Return the last three and the first three values that sums over `rows` rows show, float64 [6].

    Sums of a column and of the same column one row later differ by the values at the two ends.
    """
    order = [4, 0, 1, 2, 3]  # the target, its three lags, the intercept
    found = products(update)[np.ix_(order, order)]
    found *= rows / found[4, 4]
    pairs = [(0, 0), (1, 1), (2, 2), (0, 1), (1, 2), (0, 2)]
    size = np.sqrt(np.diag(found))
    sums = found[4, :3] - found[4, 1:4]
    squares = np.array([found[i, j] - found[i + 1, j + 1] for i, j in pairs])
    rounding = 2e-4 * size[:3] * size[4], 3e-4 * np.array([size[i] * size[j] for i, j in pairs])

    def off(values: Floats) -> Floats:
        last, first = values[:3], values[3:]
        ends = np.array([last[i] * last[j] - first[i] * first[j] for i, j in pairs])
        return np.concatenate(
            [(last - first - sums) / (rounding[0] + 1e-3), (ends - squares) / (rounding[1] + 1e-3)]
        )

    mean = found[4, 0] / rows
    tried = [least_squares(off, np.full(6, mean + start)) for start in (-1.4, -0.7, 0, 0.7, 1.4)]
    return np.asarray(min(tried, key=lambda result: float(result.cost)).x)


def edge_hits(person: Person, behind: Sequence[Person], base: GlobalModel) -> float:
    """Return which share of a person's first and last three hours is read to within 1 bpm."""
    prepared = person[0]
    rows = np.flatnonzero(prepared.train.rows)
    X, y = prepared.train.sample()
    true = np.array([y[-1], X[-1, 0], X[-1, 1], *X[0, :3]])
    read = edges(sent(behind, base), len(rows))
    return float((np.abs(read - true) * BPM <= 1).mean())


@dataclass(slots=True, eq=False)
class Overheard:
    """What a member hears in some rounds: updates with their base, models, and one validator's scores."""

    updates: dict[tuple[int, int], Update] = field(default_factory=dict)
    bases: dict[int, GlobalModel] = field(default_factory=dict)
    scores: dict[int, tuple[int, ...]] = field(default_factory=dict)


def overheard(wards: Sequence[Sequence[Person]], listened_to: int) -> Overheard:
    """Play rounds of a federation of wards in which each validator holds out the hours of one patient."""
    config = configuration("study", HEART_RATE, len(wards), SHORT_STAYS)
    heard = Overheard()

    def member(index: int) -> Hostile:
        def update(context: AttackContext) -> Update:
            heard.bases[context.round] = context.base
            heard.updates[context.round, index] = sent(wards[index], context.base)
            return heard.updates[context.round, index]

        def scores(context: ScoringContext) -> tuple[int, ...]:
            if index == listened_to:
                heard.scores[context.round] = context.own
            return context.own

        return Hostile(update, scores)

    series, locals_ = zip(*(ward[0] for ward in wards), strict=True)
    members = {index: member(index) for index in range(len(wards))}
    play_rounds(config, series, locals_, members, ROUNDS)
    return heard


def level_from_scores(heard: Overheard, scorer: int, said: Mapping[int, Sequence[int]]) -> float:
    """Return the mean of a validator's held-out hours as its scores show it.

    A score compares the squared errors of two known models on the same rows, so each is one linear equation
    in the sums of products of those rows.
    """
    equations = []
    upper = np.triu_indices(5)
    twice = np.where(upper[0] == upper[1], 1, 2)

    def error(theta: Floats) -> Floats:
        signed = np.append(theta, -1.0)
        return np.asarray(np.outer(signed, signed)[upper] * twice)

    for number, scores in said.items():
        base = heard.bases[number]
        if not base.contributors:
            continue
        theta, precision = model_to_theta(base), model_to_precision(base) / base.contributors
        shown = {i: dequantise(u) for (r, i), u in heard.updates.items() if r == number}
        sizes = {i: float(np.trace(own.precision())) for i, own in shown.items()}
        usual = sorted(sizes.values())[(len(sizes) - 1) // 2]
        for index, score in enumerate(scores[: len(shown)]):
            if index == scorer or score in (NOT_HELD, GATED, ONE, -ONE):
                continue
            weight = min(1.0, 2 * usual / sizes[index])
            left = precision + weight * shown[index].precision()
            joined = np.asarray(np.linalg.solve(left, precision @ theta + weight * shown[index].eta()), float)
            equations.append(error(joined) - (1 - score / ONE) * error(theta))
    system = np.array(equations)
    size = np.linalg.norm(system, axis=0)
    solution = np.linalg.svd(system / size)[2][-1] / size
    found = np.zeros((5, 5))
    found[upper] = solution
    return read_level(found)


def told_apart(people: Sequence[Person], crowd: int, base: GlobalModel, rng: np.random.Generator) -> float:
    """Return how surely one tells who is behind an update from who is not, when one has a record of both: the
    area under the curve, 0.5 by guessing. Nobody's sums can exceed those of a group that holds the person."""
    each = [dequantise(sent([person], base)).precision() for person in people]
    inside: list[float] = []
    outside: list[float] = []
    for _ in range(60):
        chosen = rng.permutation(len(people))[: crowd + 1]
        group = dequantise(sent([people[i] for i in chosen[:-1].tolist()], base)).precision()
        half = np.linalg.inv(np.linalg.cholesky(group))
        for place, found in ((chosen[0], inside), (chosen[-1], outside)):
            found.append(float(np.linalg.eigvalsh(half @ each[place] @ half.T)[-1]))
    return float(np.mean(np.array(inside)[:, None] < np.array(outside)))


def by_weekday(panel: Panel, basis: Basis) -> tuple[Floats, Floats, Floats]:
    """Return what an update shows of a station, and the truth.

    First how many rows each weekday has, and the sums of their lags [7, lags], which are in standard
    deviations about the mean; then the true newest row.
    """
    (own,) = fitted([panel], basis)
    found = products(sent([own], configuration("study", basis, MEMBERS).genesis_model()))
    weekdays, X = slice(len(basis.lags), basis.width), own[0].train.sample()[0]
    counts = np.diag(found)[weekdays]
    share = len(X) / counts.sum()
    return np.rint(share * counts), share * found[weekdays, : len(basis.lags)], X[-1]


def newest_value(station: Panel, days: int) -> tuple[float, float]:
    """Return how far off a day's value is read from the differences of daily updates, in standard deviations:
    a day later, and a week later.

    An update blurs the products with the target (`data.regression.own_error`), but not those of the lags.
    From one day to the next, the sums of one weekday grow by the new row; the others show how the units have
    moved.
    """
    panel = replace(station.newest(days), modalities=())
    basis = shared_columns(panel.target_name, panel.unit, panel.period, days)
    shown, off = [by_weekday(panel.head(days - back), basis) for back in range(7, -1, -1)], []
    for lag, ((counts, before, _), (grown, after, row)) in enumerate(pairwise(shown)):
        moved = np.stack([before, np.broadcast_to(counts[:, None], before.shape)], 2)
        same, day = counts == grown, int(row[len(basis.lags) :].argmax())
        units = np.linalg.lstsq(moved[same].reshape(-1, 2), after[same].ravel())[0]
        off.append(after[day, lag] - moved[day, lag] @ units - row[lag])
    return abs(float(off[0])), abs(float(np.median(off)))


def newest_hours(load: Panel) -> tuple[float, float]:
    """Return how far off the newest day of hours is read from an update, in standard deviations, by somebody
    who knows all hours before; and how far off the day before is as a guess. Both are medians of 24 hours."""
    basis = shared_columns(load.target_name, load.unit, load.period, len(load))
    spread, known, true = float(np.nanstd(load.target)), load.target[:-24], load.target[-24:]

    def rows(day: Floats) -> PreparedSeries:
        whole = until(replace(load, target=np.concatenate([known, day * spread])), 1)
        return prepare(whole, windows(whole, basis, 1), basis)

    member = rows(true / spread)
    person = member, fit_local(member, load_family("ar"))
    shown = products(sent([person], configuration("study", basis, MEMBERS).genesis_model()))
    size, upper = np.sqrt(np.outer(np.diag(shown), np.diag(shown))), np.triu_indices(len(shown))

    def off(day: Floats) -> Floats:
        sums = np.column_stack(rows(day).train.sample())
        found = sums.T @ sums
        share = float((found * shown / size**2).sum() / ((found / size) ** 2).sum())
        return np.asarray(((share * found - shown) / size)[upper] * 1e4)

    yesterday, rng = known[-24:] / spread, np.random.default_rng(1)
    starts = [yesterday, *(yesterday + 0.5 * rng.standard_normal(24) for _ in range(5))]
    best = min((least_squares(off, start, max_nfev=100) for start in starts), key=lambda result: result.cost)
    read, guess = (np.median(np.abs(day - true / spread)) for day in (best.x, yesterday))
    return float(read), float(guess)


def read_in_rounds(people: Sequence[Person], rng: np.random.Generator) -> tuple[float, ...]:
    """Return how far off four readings are in one federation of wards, in beats a minute, and one spread.

    The mean of a patient who joins a ward of CROWD between the last two rounds, the same if CROWD join, and
    the mean of the hours that a validator with one patient holds out, from its scores and from blurred ones;
    then the standard deviation of these scores.
    """
    chosen = [people[i] for i in rng.permutation(len(people))[: CROWD * (MEMBERS + 1)].tolist()]
    *wards, new = (chosen[CROWD * i : CROWD * (i + 1)] for i in range(MEMBERS + 1))
    heard = overheard(wards, listened_to=0)
    last = products(sent(wards[0], heard.bases[ROUNDS - 1]))
    joined = [products(sent([*wards[0], *some], heard.bases[ROUNDS])) for some in (new[:1], new)]
    held_out = CENTRE + BPM * float(wards[0][0][0].holdout.sample()[1].mean())
    hidden = {number: blurred(said, 0, number.to_bytes(32)) for number, said in heard.scores.items()}
    given = [score / ONE for said in heard.scores.values() for score in said[1:] if abs(score) < ONE]
    return (
        *(abs(read_level(sums - last) - level(new[:1])) for sums in joined),
        *(abs(level_from_scores(heard, 0, scores) - held_out) for scores in (heard.scores, hidden)),
        float(np.std(given)),
    )


def lines(trials: int) -> Iterator[str]:
    """Yield what each attack reads."""
    rng = np.random.default_rng(29)
    patients = [replace(panel, modalities=()) for panel in load_health_patients()]
    people = fitted([panel for panel in patients if np.isfinite(panel.target).sum() > 44], HEART_RATE)
    base = configuration("study", HEART_RATE, MEMBERS).genesis_model()
    groups = [[people[i] for i in rng.permutation(len(people))[:CROWD]] for _ in range(4 * trials)]

    alone, among = (
        np.median([abs(read_level(products(sent(g[:size], base))) - level(g[:1])) for g in groups])
        for size in (1, CROWD)
    )
    yield f"a person's mean heart rate, from one update: {alone:.3f} bpm off; of {CROWD} people: {among:.0f}"

    whole = [g for g in groups if (np.diff(np.flatnonzero(g[0][0].train.rows)) == 1).all()]
    alone, among = (
        np.mean([edge_hits(g[0], g[:size], base) for g in whole[: 2 * trials]]) for size in (1, CROWD)
    )
    yield f"first and last three hours, read to within 1 bpm: {alone:.0%}; of {CROWD} people: {among:.0%}"

    found = np.median([read_in_rounds(people, rng) for _ in range(trials)], axis=0)
    joins, join, scores, hidden, spread = found
    yield f"who joined a ward of {CROWD}, from two updates: {joins:.2f} bpm off; if {CROWD} join: {join:.0f}"
    yield f"a validator's patient, from {ROUNDS} rounds' scores: {scores:.2f} bpm off; blurred {hidden:.0f}"
    yield f"these scores have a standard deviation of {spread:.2f}; the blur is at most {BLUR / ONE:.3f}"

    for basis in (HEART_RATE, WARD, ALL_CHANNELS):
        known = fitted(load_health_patients(), basis)
        start = configuration("study", basis, MEMBERS).genesis_model()
        said = [f"{told_apart(known, size, start, rng):.2f} of {size}" for size in (1, CROWD, 20)]
        yield f"a known person is told to be behind {basis.width} columns (0.5 is a guess): {', '.join(said)}"

    stations = load_transit()
    for days in (100, 400):
        drawn = [stations[i].head(int(rng.integers(1500, 5000))) for i in rng.integers(0, len(stations), 20)]
        day, week = np.median([newest_value(station, days) for station in drawn], 0)
        yield (
            f"the newest of {days} days of a station, a day later: {day:.3f} standard deviations off; a week "
            f"later: {week:.3f}"
        )

    for days in (20, 60):
        loads = [panels(HOUR, hourly, rng, 1)[0] for _ in range(trials)]
        read, guess = np.median(
            [newest_hours(load.head(len(load) - 1).newest(24 * days)) for load in loads], 0
        )
        yield (
            f"the newest day of {days} days of hours, by who knows the others: {read:.2f} standard "
            f"deviations off; the day before is {guess:.2f} off"
        )


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--trials", type=int, default=12)
    for line in lines(parser.parse_args().trials):
        sys.stdout.write(f"{line}\n")
        sys.stdout.flush()


if __name__ == "__main__":
    main()
