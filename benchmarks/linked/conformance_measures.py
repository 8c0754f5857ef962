"""The measurements of the task `linked`'s conformance suite. Each adds one draw's values to a table."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field

import numpy as np
from scipy.special import chdtrc, expit

from benchmarks.linked.conformance_data import Draw, Rows
from benchmarks.linked.conformance_references import (
    cross_validated,
    read_outcomes_from,
    ridge_logistic,
    tuned_logistic,
    with_score,
)
from benchmarks.linked.conformance_totals import noise_at, reply_in_clear
from ledgerfed.consensus.intersection.layout import RADIUS
from ledgerfed.data.metrics import auroc, calibration
from ledgerfed.data.series.arrays import Floats
from ledgerfed.display.notes import kind_of
from ledgerfed.errors import FitError
from ledgerfed.tasks.linked.model.contradiction import FALSE_ALARMS, find_opposed
from ledgerfed.tasks.linked.model.difference import MeanDifference, Population, add_totals
from ledgerfed.tasks.linked.model.fit import NO_SIGNAL, Fit, fit_model
from ledgerfed.tasks.linked.model.scores import without_own_outcomes
from ledgerfed.tasks.linked.model.totals import NoisyTotals
from ledgerfed.tasks.linked.options import EPSILON

REVERSED = ", one reversed"
NOISE_DRAWS = 5
STUDIES = 20
"""For each draw, where a share of studies is measured."""


@dataclass
class Table:
    """Measured values by row and column, in the order in which these first come."""

    title: str
    values: dict[tuple[str, str], list[float]] = field(default_factory=lambda: defaultdict(list))

    def add(self, row: str, column: str, value: float) -> None:
        """Add one value to a cell."""
        self.values[row, column].append(float(value))

    def mean(self, row: str, column: str) -> float:
        """Return a cell's mean."""
        return float(np.mean(self.values[row, column]))

    def lines(self) -> list[str]:
        """Return the means as Markdown."""
        rows, columns = ([*dict.fromkeys(keys)] for keys in zip(*self.values, strict=True))
        lines = [f"| {self.title} | {' | '.join(columns)} |", "|---" * (len(columns) + 1) + "|"]
        for row in rows:
            cells = [self._text(row, column) for column in columns]
            lines.append(f"| {row} | {' | '.join(cells)} |")
        return lines

    def _text(self, row: str, column: str) -> str:
        if (row, column) not in self.values:
            return ""
        mean = self.mean(row, column)
        if "%" in row + column:
            return f"{100 * mean:.1f}"
        return f"{mean:.0f}" if column == "events" else f"{mean:.3f}"


@dataclass(frozen=True)
class Tables:
    """All that is measured on one data set."""

    service: Table
    hospital: Table
    optimism: Table
    hospitals: Table
    few_events: Table
    disclosure: Table
    whole_run: Table


def replies_of(
    draw: Draw, hospitals: Sequence[Rows], y: Floats, epsilon: float = EPSILON
) -> dict[int, NoisyTotals]:
    """Return the replies of hospitals with these linked patients, and these outcomes of everybody."""
    return {
        index: reply_in_clear(draw.rows[patients], y[patients], noise_at(epsilon), draw.rng)
        for index, patients in enumerate(hospitals, start=1)
    }


def fit_of(draw: Draw, replies: dict[int, NoisyTotals]) -> Fit | None:
    """Return the service's fit; None if it has too few events."""
    try:
        return fit_model(draw.users, draw.directions, replies)
    except FitError:
        return None


def auroc_of(draw: Draw, fit: Fit | None) -> float:
    """Return the service's AUROC on the test cases; without a model, that of chance."""
    if fit is None:
        return 0.5
    return auroc(draw.data.y[draw.test], fit.model.log_odds(draw.data.signal_columns[draw.test]))


def measure_service(draw: Draw, table: Table) -> None:
    """Measure the service's model at each size, beside a regression on the outcomes themselves."""
    y, signals, test = draw.data.y, draw.data.signal_columns, draw.test
    for size in draw.data.sizes:
        linked, column = draw.people[:size], f"{size:,}"
        for _ in range(NOISE_DRAWS):
            fit = fit_of(draw, replies_of(draw, [linked], y))
            table.add("AUROC at epsilon 3", column, auroc_of(draw, fit))
            table.add(
                "AUROC at epsilon 1", column, auroc_of(draw, fit_of(draw, replies_of(draw, [linked], y, 1)))
            )
            if fit is not None:
                risks = expit(fit.model.log_odds(signals[test]))
                table.add("calibration slope", column, calibration(y[test], risks)[1])
                table.add("mean risk over event rate", column, risks.mean() / y[test].mean())
        reference = tuned_logistic(signals[linked], y[linked])
        table.add(
            "AUROC if it is sent all outcomes", column, auroc(y[test], reference.log_odds(signals[test]))
        )


def measure_hospital(draw: Draw, table: Table, optimism: Table) -> None:
    """Measure a hospital's own model with and without scores, and how far its own estimate is too high."""
    y, test, own = draw.data.y, draw.test, draw.data.own_columns
    both = np.column_stack([own, draw.data.signal_columns])
    for size in draw.data.sizes:
        linked, column = draw.people[:size], f"{size:,}"
        alone = tuned_logistic(own[linked], y[linked])
        alone_auroc = auroc(y[test], alone.log_odds(own[test]))
        table.add("alone", column, alone_auroc)
        estimate = auroc(y[linked], cross_validated(own[linked], y[linked], alone))
        optimism.add("without scores", column, estimate - alone_auroc)

        fit = fit_of(draw, replies_of(draw, [linked], y))
        scores = np.zeros(len(y)) if fit is None else fit.model.log_odds(draw.data.signal_columns)
        effects = {
            "with scores": 0.0 if fit is None else fit.own_event_effect,
            "with uncorrected scores": 0.0,
        }
        for row, effect in effects.items():
            columns = np.column_stack([without_own_outcomes(scores[linked], y[linked], effect), own[linked]])
            model = ridge_logistic(columns, y[linked], with_score(alone).ridges, with_score(alone))
            held_out = auroc(y[test], model.log_odds(np.column_stack([scores[test], own[test]])))
            table.add(row, column, held_out)
            optimism.add(row, column, auroc(y[linked], cross_validated(columns, y[linked], model)) - held_out)
        reference = tuned_logistic(both[linked], y[linked])
        table.add("if it is sent all signals", column, auroc(y[test], reference.log_odds(both[test])))


def measure_disclosure(draw: Draw, table: Table) -> None:
    """Measure how many events are among a service's best guesses, as many as there are events."""
    y, signals = draw.data.y, draw.data.signal_columns
    predictor = tuned_logistic(signals[draw.test], y[draw.test])
    for size in draw.data.sizes:
        linked, column = draw.people[:size], f"{size:,}"
        predicted, events = predictor.log_odds(signals[linked]), int(y[linked].sum())
        table.add("by prediction alone, %", column, y[linked][np.argsort(-predicted)[:events]].mean())
        for reply in replies_of(draw, [linked] * NOISE_DRAWS, y).values():
            read = read_outcomes_from(reply, draw.rows[linked] / RADIUS, predicted)
            table.add("with the reply, %", column, y[linked][np.argsort(-read)[:events]].mean())


def measure_few_events(draw: Draw, table: Table) -> None:
    """Measure how often one hospital's few patients give a model, and what that is worth."""
    y = draw.data.y
    for size in (0, 100, 150, 200, 300, 500, 1000):
        for _ in range(STUDIES):
            _add_small_study(draw, table, f"{size:,}", draw.rng.permutation(draw.people)[:size], y)
    for _ in range(STUDIES):
        linked = draw.rng.permutation(draw.people)[:1000]
        _add_small_study(draw, table, "1,000, outcomes shuffled", linked, draw.rng.permutation(y))


def _add_small_study(draw: Draw, table: Table, row: str, linked: Rows, y: Floats) -> None:
    fit = fit_of(draw, replies_of(draw, [linked], y))
    table.add(row, "events", y[linked].sum())
    table.add(row, "a model, %", fit is not None)
    if fit is not None:
        table.add(row, "its AUROC", auroc_of(draw, fit))
        table.add(row, 'the note "no signal", %', NO_SIGNAL in map(kind_of, fit.notes))


def measure_hospitals(draw: Draw, table: Table) -> None:
    """Measure several hospitals, honest or with the first one's outcomes reversed, and who is named."""
    data, most = draw.data, draw.data.sizes[-1]
    severity = tuned_logistic(data.signal_columns[draw.test], data.y[draw.test]).log_odds(data.signal_columns)
    population = Population.of(draw.directions.rows(draw.users.columns), draw.directions.shares)
    for study in range(STUDIES):
        everybody = draw.people if study < NOISE_DRAWS else draw.rng.permutation(draw.people)
        linked = everybody[:most]
        by_severity = everybody[np.argsort(severity[everybody] + draw.rng.gumbel(size=len(everybody)))]
        unlike_sizes = np.split(linked, [most // 30, most // 30 + most // 10])
        honest = {
            f"3 of {most // 3:,}": np.array_split(linked, 3),
            f"10 of {most // 10:,}": np.array_split(linked, 10),
            f"3 of {', '.join(f'{len(part):,}' for part in unlike_sizes)}": unlike_sizes,
            "all users, by kind of hospital": [
                everybody[data.kinds[everybody] == kind] for kind in np.unique(data.kinds)
            ],
            "all users, in thirds by severity": np.array_split(by_severity, 3),
        }
        for row, hospitals in honest.items():
            _add_study(draw, table, row, replies_of(draw, hospitals, data.y), population)
        shuffled = replies_of(draw, np.array_split(linked, 10), draw.rng.permutation(data.y))
        _add_study(draw, table, f"10 of {most // 10:,}, all outcomes shuffled", shuffled, population)
        with_reversed = {
            f"3 of {most // 3:,}": np.array_split(linked, 3),
            "3 of 300": np.split(linked[:900], 3),
            "2 of 1,000": np.split(linked[:2000], 2),
            "2 of 300": np.split(linked[:600], 2),
        }
        for row, hospitals in with_reversed.items():
            y = np.where(np.isin(np.arange(len(data.y)), hospitals[0]), 1 - data.y, data.y)
            _add_study(draw, table, f"{row}{REVERSED}", replies_of(draw, hospitals, y), population)


def _add_study(
    draw: Draw, table: Table, row: str, replies: dict[int, NoisyTotals], population: Population
) -> None:
    is_reversed = row.endswith(REVERSED)
    fit = fit_of(draw, replies)
    named = {*find_opposed(replies, population)}
    table.add(row, "AUROC", auroc_of(draw, fit))
    table.add(row, "an honest one is named, %", bool(named - {1} if is_reversed else named))
    if is_reversed:
        table.add(row, "the reversed one is named, %", 1 in named)
    table.add(row, "a test of equality rejects, %", _rejects_equality(replies, population))


def _rejects_equality(replies: dict[int, NoisyTotals], population: Population) -> bool:
    """Return whether a Wald test finds any hospital's difference of means unlike the others'."""
    for hospital, reply in replies.items():
        own = MeanDifference.of(reply, population)
        others = MeanDifference.of(
            add_totals([replies[key] for key in replies if key != hospital]), population
        )
        gap = own.value - others.value
        if chdtrc(len(gap), gap @ np.linalg.solve(own.error + others.error, gap)) < FALSE_ALARMS / len(
            replies
        ):
            return True
    return False
