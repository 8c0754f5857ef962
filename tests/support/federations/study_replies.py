"""Replies to the analyses of a statistics plan that no members have computed, and both replays of them.

`METHODS` has a small analysis for each step and method, of the generated patients of `sites`.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterable, Mapping, Sequence
from functools import cache
from math import isqrt
from random import Random

import numpy as np
import pandas as pd

from ledgerfed.consensus.totals.quantities import decode
from ledgerfed.consensus.totals.statistics.analyses import most_numbers, steps_of
from ledgerfed.consensus.totals.steps import NO_CONSENT, Consent, Reply
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.statistics.analysis_plan import AnalysisPlan
from ledgerfed.protocol.totals import COUNT, FLAG, MAX_SUMS, Ask, require_one_sum
from ledgerfed.results.statistics.analysis import build_result
from ledgerfed.results.statistics.disclosure.release import release_analysis
from ledgerfed.results.statistics.tables import table_of
from ledgerfed.tasks.statistics.plans.planning import make_plan
from support.histories.second_verifier import second_verifier

UNIT = 1 << 64
COLUMNS = {
    "age": {"range": [18, 100]},
    "pain": {"range": [0, 40]},
    "grade": {"range": [1, 3], "levels": ["1", "2", "3"]},
    "arm": {"levels": ["0", "1"]},
    "rare": {"levels": ["0", "1"]},
    "copies": {"range": [0, 4]},
    "years": {"range": [0.5, 3]},
    "level": {"range": [-50, 150]},
    "ill": {"levels": ["0", "1"]},
    "visits": {"range": [0, 200]},
    "spike": {"range": [0, 5000]},
    "start": {"range": [0, 30]},
    "days": {"range": [0, 30]},
    "dead": {"levels": ["0", "1"]},
}
_LINEAR = {"kind": "glm", "formula": "level ~ age + arm"}
_LOGISTIC = {"kind": "glm", "family": "binomial", "formula": "ill ~ age + arm"}
_POISSON = {"kind": "glm", "family": "poisson", "formula": "visits ~ age + arm"}
_COX = {"kind": "cox", "formula": "days ~ age + arm", "event": "dead"}
_FILTERS = {"subset": ["age >= 40", "pain < 35"]}
METHODS = {
    "filters and exact quartiles": _FILTERS
    | {
        "kind": "describe",
        "columns": ["pain", "years", "level", "grade"],
        "by": "arm",
        "categorical": ["grade"],
    },
    "split curves": {"kind": "kaplan_meier", "time": "days", "event": "dead", "by": "grade", "times": [10]},
    "linear with filters and HC1": _LINEAR | _FILTERS | {"cov_type": "HC1", "offset": "pain"},
    "linear with frequencies": _LINEAR | {"freq_weights": "copies", "heterogeneity": ["arm"]},
    "linear with fixed sites": _LINEAR | {"site_effects": "fixed", "var_weights": "years"},
    "linear with random sites": _LINEAR | {"site_effects": "random"},
    "logistic of three members": _LOGISTIC | {"heterogeneity": ["arm"]},
    "logistic intercept": _LOGISTIC | {"formula": "ill ~ 1"},
    "logistic with an offset and errors by site": _LOGISTIC | {"offset": "years", "cov_type": "cluster"},
    "logistic with fixed sites": _LOGISTIC | {"site_effects": "fixed", "heterogeneity": True},
    "logistic with random sites": _LOGISTIC | {"site_effects": "random"},
    "logistic with a propensity": _LOGISTIC | {"formula": "ill ~ arm", "propensity": "arm ~ age"},
    "linear with a separated propensity": _LINEAR | {"propensity": "arm ~ age + rare", "estimand": "ATT"},
    "poisson with exposure and HC0": _POISSON
    | {"exposure": "years", "cov_type": "HC0", "var_weights": "copies"},
    "poisson with fixed sites": _POISSON
    | {"site_effects": "fixed", "freq_weights": "copies", "cov_type": "HC1"},
    "poisson with random sites": _POISSON | {"site_effects": "random", "exposure": "years"},
    "poisson with a widened closing sum": _POISSON | {"formula": "spike ~ 1"},
    "cox with strata and entry": _COX | {"strata": ["grade"], "entry": "start", "ph_test": "km"},
    "cox with errors by site": _COX
    | {"cov_type": "cluster", "ph_test": "identity", "heterogeneity": ["age"]},
    "cox with a common baseline": _COX | {"baseline": "common", "strata": ["ill"], "entry": "start"},
    "cox with a common baseline and weights": _COX
    | {"baseline": "common", "weights_col": "years", "cov_type": "HC0", "ph_test": "km"},
}
_CURVES = {"kind": "kaplan_meier", "time": "days", "event": "dead", "by": "arm", "times": [10]}
_INCIDENCE = _CURVES | {"kind": "cumulative_incidence", "competing": "ill"}
METHODS_9 = {
    "searched quartiles": {"kind": "describe", "columns": ["level", "years"], "by": "arm"},
    "incidence": _INCIDENCE,
    "incidence with weights": _INCIDENCE | {"weights_col": "years", "by": "rare"},
    "curves with a propensity": _CURVES | {"propensity": "arm ~ age"},
    "fine and gray": _COX | {"competing": "ill"},
    "cox with a spline": _COX | {"formula": "days ~ rcs(age, [40, 60, 80]) + arm"},
    "logistic with a separated term": _LOGISTIC | {"formula": "arm ~ age + rare"},
    "linear with an empty reference": _LINEAR
    | {"formula": "level ~ C(grade)", "subset": "grade + rare * 0 > 1"},
    "random sites with an aliased term": _LINEAR
    | {"formula": "level ~ age + spike", "site_effects": "random", "subset": "spike < 1"},
}
"""What only rules 9 have."""


def sites(members: int = 5, rows: int = 300, seed: int = 0) -> pd.DataFrame:
    """Return generated patients with the COLUMNS. Sites differ, and no `rare` patient is treated."""
    rng, order = np.random.default_rng(seed), np.arange(rows)
    site, rare, age = order % members, order < 12, rng.integers(30, 90, rows)
    arm, years = (rng.random(rows) < age / 120) & ~rare, rng.integers(1, 7, rows) / 2
    risk = (age - 60) / 40 + (site - 2) / 3 - arm * site / 3
    death, seen = rng.exponential(20 / np.exp(risk)), rng.uniform(5, 40, rows).clip(max=30)
    days = np.ceil(np.minimum(death, seen))
    columns = {
        "site": site,
        "age": np.where(order % 50 == 49, np.nan, age),
        "pain": rng.integers(0, 41, rows),
        "grade": rng.integers(1, 4, rows),
        "arm": arm * 1,
        "rare": rare * 1,
        "copies": rng.integers(0, 5, rows),
        "years": years,
        "level": rng.normal(50 + 10 * risk, 10),
        "ill": rng.binomial(1, 1 / (1 + np.exp(-risk))),
        "visits": rng.poisson(years * np.exp(risk)),
        "spike": np.where(order == 0, 5000, 0),
        "start": np.floor(days * rng.random(rows) / 2),
        "days": days,
        "dead": (death <= seen) * 1,
    }
    return pd.DataFrame(columns)


def plan_of_methods(names: Iterable[str], **controls) -> AnalysisPlan:
    """Return the plan of these METHODS."""
    return make_plan([{"name": name, **(METHODS | METHODS_9)[name]} for name in names], COLUMNS, **controls)


def outline(table: Mapping) -> dict:
    """Return the part of a table that a golden vector spells out; its hashes cover the rest."""
    return {key: table[key] for key in ("status", "rows", "sums", "params", "chi2") if key in table}


def played(
    plan: AnalysisPlan, reply_to: Callable[[Ask], list], index: int = 0, consent: Consent = NO_CONSENT
) -> tuple[dict, list[Ask]]:
    """Return an analysis's table and asks, once the second verifier has asked and found the same."""
    ours, asks, (document, most) = steps_of(plan, consent)[index], [], _read(plan)
    consents = {member: member in consent.named for member in range(len(consent.named) + consent.others)}
    theirs = second_verifier().statistics_steps(document, consents=consents)[index]
    found, second = next(ours), next(theirs)
    while isinstance(found, Ask):
        assert second == found.document()
        require_one_sum(found.quantities)
        assert sum(quantity.integers for quantity in found.quantities) <= most
        asks.append(found)
        assert len(asks) < MAX_SUMS
        values = tuple(map(tuple, reply_to(found)))
        found = _sent(ours, Reply(values, ((1,), (), (3,))))
        second = _sent(theirs, ([*map(list, values)], [[1], [], [3]]))
    assert canonical_json(second) == canonical_json(found)
    return found, asks


@cache
def _read(plan):
    return json.loads(plan.to_bytes()), most_numbers(plan)


def _sent(steps, reply):
    try:
        return steps.send(reply)
    except StopIteration as end:
        return end.value


def arbitrary(ask: Ask, rng: Random) -> list[list[int]]:
    """Return totals within the bounds of 2^24 rows; most are just plausible enough to be asked for more."""
    found = []
    for place, quantity in enumerate(ask.quantities):
        if quantity.kind == FLAG:
            share = rng.choice([0.2, 0.9, 1, 1, 1])
            found.append([int(rng.random() < share) for _ in range(quantity.size)])
        elif quantity.kind == COUNT:
            choices = rng.choice([(0, 0, 1, 2), (-1, 5), (0, 1 << 24), (300, 999), (300, 999), (300, 999)])
            found.append([rng.choice(choices) for _ in range(quantity.size)])
        else:
            is_matrix = (ask.step, place) in (("products", 0), ("matrix", 1), ("start", 1))
            is_matrix |= ask.step == "first" and place == bool(ask.numbers)
            most = rng.choice([UNIT >> 20, UNIT >> 4, UNIT, 100 * UNIT, quantity.bound * UNIT << 24])
            draw = _definite if is_matrix and rng.random() < 0.95 else _uniform
            found.append(draw(quantity.size, most, rng))
    return found


def _uniform(size, most, rng):
    return [rng.randint(-most, most) for _ in range(size)]


def _definite(size, most, rng):
    width = isqrt(2 * size)
    rows = [[rng.randint(-300, 1000) for _ in range(width)] for _ in range(width + 1)]
    products = (sum(row[i] * row[j] for row in rows) for i in range(width) for j in range(i, width))
    return [most * value // (len(rows) * 10**6) for value in products]


class Forger:
    """Replies with `honest` totals, by step, of which it changes a few.

    Where the asks leave the honest ones, and now and then before, it invents totals that a fit accepts.
    """

    def __init__(self, plan: AnalysisPlan, honest: Sequence[tuple[str, Sequence]], rng: Random) -> None:
        self._honest, self._rng, self._ends = [*honest], rng, None
        self._share, self._invents = (
            rng.choice([0.5, 1, 3]) / (len(honest) or 5),
            not honest or rng.random() < 0.25,
        )
        self._size = rng.choice([UNIT >> 20, UNIT, 100 * UNIT, UNIT << 24])
        self._slope = rng.choice([0, 0, self._size >> 10, self._size >> 4, self._size, 4 * self._size])
        self._width = 6 if any(fit.methods.entry for fit in plan.regressions) else 4

    def __call__(self, ask: Ask) -> list[list[int]]:
        if ask.step == "life" and self._invents:
            self._ends = self._invented_ends(ask)
        is_invented = self._invents and ask.step.endswith(("life", "split", "gradient", "matrix", "mixed"))
        totals = self._invented(ask) if is_invented else self._recorded(ask) or self._invented(ask)
        if self._rng.random() < self._share:
            for _ in range(self._rng.choice([1, 1, 2, 5])):
                self._change(*self._rng.choice([*zip(ask.quantities, totals, strict=True)]))
        return totals

    def _recorded(self, ask):
        sizes = [quantity.size for quantity in ask.quantities]
        for at, (step, totals) in enumerate(self._honest):
            if step == ask.step and [*map(len, totals)] == sizes:
                del self._honest[: at + 1]
                return [*map(list, totals)]
        return None

    def _invented(self, ask):
        rng, found = self._rng, []
        for place, (kind, size) in enumerate((one.kind, one.size) for one in ask.quantities):
            is_triangle = isqrt(8 * size + 1) ** 2 == 8 * size + 1
            if place == 0 and self._ends is not None and ask.step in ("life", "split"):
                found.append(self._life_table(ask))
            elif kind in (COUNT, FLAG):
                is_of_rows = ask.step.endswith("first") and size > 1
                found.append([rng.choice([5, 900, 900]) * is_of_rows for _ in range(size)])
            elif is_triangle and (place > 0 or ask.step == "closing" or not ask.numbers):
                found.append(_definite(size, self._size, rng))
            elif ask.step.endswith("first") and place > 0:
                found.append([rng.randint(1, self._size) for _ in range(size)])
            else:
                found.append(_uniform(size, self._slope, rng))
        return found

    def _invented_ends(self, ask):
        """Return times with a group, a fate and a count. Entries have nothing to do with the other fates."""
        rng, times = self._rng, [*map(int, ask.numbers[1::2])]
        groups, times = ask.quantities[0].size // self._width // len(times), [*times, 1, times[-1] - 1]
        return [
            (
                rng.choice([rng.choice(times), rng.randint(0, times[-1])]),
                rng.randrange(groups),
                rng.randrange(self._width // 2),
                rng.choice([1, 1, 2, 30, 1 << 20]),
            )
            for _ in range(rng.choice([0, 1, 3, 40]))
        ]

    def _life_table(self, ask):
        numbers, totals = [*map(int, ask.numbers)], [0] * ask.quantities[0].size
        for cell, (start, end) in enumerate(zip(numbers[::2], numbers[1::2], strict=True)):
            for time, group, fate, rows in self._ends:
                if start < time <= end:
                    place = ((0, 2), (1, 3), (4, 5))[fate][time == end]
                    totals[2 * cell * len(totals) // len(numbers) + group * self._width + place] += rows
        return totals

    def _change(self, quantity, totals):
        rng = self._rng
        most = {FLAG: 1, COUNT: quantity.bound << 24}.get(quantity.kind, quantity.bound * UNIT << 24)
        change = rng.choice(
            [
                *(lambda _: 0, lambda _: 1, lambda _: most, lambda _: -most),
                *(lambda x: -x, lambda x: x + 1, lambda x: x + x // 8, lambda x: x // 2),
                *(lambda x: x >> 20, lambda x: x >> 44, lambda x: x << 10, lambda x: x << 24),
            ]
        )
        for at in range(len(totals)) if rng.random() < 0.4 else [rng.randrange(len(totals))]:
            totals[at] = max(0 if quantity.kind == FLAG else -most, min(most, change(totals[at])))


def show_and_release(plan: AnalysisPlan, table: Mapping, index: int = 0) -> None:
    """Render a table for members and for others, as text and as JSON."""
    shown = build_result(plan.analyses[index], table, plan, {})
    for rendered in map(table_of, (shown, release_analysis(shown))):
        assert [*rendered.lines()]
        json.dumps(rendered.document(), allow_nan=False)


def honest_totals(vector: Mapping) -> list[tuple[str, Sequence]]:
    """Return each step of a golden vector's only analysis, with its decoded totals."""
    is_screened = vector["plan"].get("rules", 0) >= 13  # in each such vector, that takes one sum
    found, sums = [], iter(vector["sums"][is_screened:])

    def reply_to(ask):
        own = next(sums)["total"][: sum(quantity.integers for quantity in ask.quantities)]
        found.append((ask.step, decode(ask.quantities, own, largest=max(vector["sizes"]))))
        return found[-1][1]

    played(AnalysisPlan.from_document(vector["plan"]), reply_to)
    return found
