"""Generated filters and derived columns give what pandas gives, whatever types the table has.

pandas evaluates the same text on nullable columns, whose logic has three values too. Only functions and
quotients are computed beforehand, with what is not finite as missing.
"""

import random

import numpy as np
import pandas as pd
import pyarrow as pa
import pytest

from ledgerfed.tasks.statistics.plans.plan_file import WrittenPlan
from ledgerfed.tasks.statistics.pooled_plan import pooled_plan
from ledgerfed.tasks.statistics.pooled_table import open_pooled
from ledgerfed.tasks.statistics.subsets import apply_filters

N, FILTERS = 60, 10
ZONES = ("Europe/Berlin", "America/Los_Angeles", "Asia/Kolkata", "Pacific/Auckland", None)
SIGNS = ("<", "<=", ">", ">=", "==", "!=")
FORMS = {
    "({} + {})": np.add,
    "({} - {})": np.subtract,
    "({} * {})": np.multiply,
    "({} / {})": np.divide,
    "min({}, {})": np.minimum,
    "max({}, {})": np.maximum,
    "log({})": np.log,
    "sqrt({})": np.sqrt,
    "abs({})": np.abs,
}


def patients(seed):
    """Return generated rows with gaps and zeros, from the days on which Europe's clocks go forward."""
    rng = np.random.default_rng(seed)
    hours = pd.date_range("2021-03-27", periods=72, freq="h", tz=ZONES[seed % len(ZONES)])
    columns = {
        "a": pd.array(rng.integers(-2, 4, N)),
        "b": pd.array(rng.integers(0, 3, N) / 2),
        "icu": pd.array(rng.random(N) < 0.5),
        "dead": pd.array(rng.integers(0, 2, N)),
        "arm": pd.array(rng.choice(["A&E", "x | y", "ward"], N), "string[python]"),
        "seen": rng.permutation(hours)[:N],
        "day": pd.Timestamp("2021-03-27") + pd.to_timedelta(rng.integers(0, 3, N), unit="D"),
    }
    return pd.DataFrame(columns).mask(rng.random((N, len(columns))) < 0.1).assign(site="s", row=range(N))


def stored(rows, seed):
    arrow = pa.table(rows.assign(day=rows.day.dt.date)).replace_schema_metadata()
    return (arrow.to_pandas(types_mapper=pd.ArrowDtype), arrow, arrow.to_pandas(), rows)[seed % 4]


class Expressions:
    """Draws an expression together with what pandas makes of it."""

    def __init__(self, rows, seed):
        self.rows, self.rng, self.names = rows, random.Random(seed), dict(rows.items())

    def number(self, depth):
        if not depth:
            name = self.rng.choice(["a", "b", "dead"])
            return name, self.rows[name].astype(float)
        form = self.rng.choice([*FORMS, "({} / {})", "log({})"])
        parts = [self.number(self.rng.randrange(depth)) for _ in range(form.count("{}"))]
        with np.errstate(all="ignore"):
            found = FORMS[form](*(values for _, values in parts))
        return form.format(*(text for text, _ in parts)), found.where(np.isfinite(found))

    def named(self, values):
        self.names[name := f"v{len(self.names)}"] = values
        return name

    def comparison(self):
        sign, kind = self.rng.choice(SIGNS), self.rng.randrange(7)
        if kind < 2:
            text = self.rng.choice(["icu", "~icu", "icu == True", "dead == 0", "0 <= a < 2"])
            return text, text
        if kind == 2:
            level = self.rng.choice(["A&E", "x | y"])
            return f"arm != {level!r}", self.named(self.rows.arm != level)
        if kind < 5:
            times = self.rows[self.rng.choice(["seen", "seen", "day"])]
            day = f"2021-03-{self.rng.choice([28, 29])}"
            since = (times - pd.Timestamp(day, tz=times.dt.tz)).dt.total_seconds()
            return f'{times.name} {sign} "{day}"', f"{self.named(since.astype('Float64'))} {sign} 0"
        text, values = self.number(2)
        if self.rng.random() < 0.3:
            return f"missing({text})", self.named(values.isna())
        return f"{text} {sign} 1", f"{self.named(values.astype('Float64'))} {sign} 1"

    def condition(self, depth):
        if not depth:
            return self.comparison()
        form = self.rng.choice(["{} & {}", "{}|{}", "{} & {}", "{} and {}", "{} or {}", "({}) | ({})"])
        form = self.rng.choice(["%s", "%s", "(%s)", "~(%s)", "not %s"]) % form
        parts = self.condition(depth - 1), self.condition(self.rng.randrange(depth))
        return tuple(form.format(*texts) for texts in zip(*parts, strict=True))


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(1, 60))])
def test_generated_expressions_give_the_rows_and_values_of_pandas(seed):
    rows = patients(seed)
    draw = Expressions(rows, seed)
    conditions = {f"c{k}": draw.condition(1 + k % 2) for k in range(FILTERS)}
    numbers = {f"n{k}": draw.number(2) for k in range(4)}
    numbers = {name: one for name, one in numbers.items() if one[1].count()}
    columns = {
        name: {"expression": one[0], "range": [-99, 99]} for name, one in (conditions | numbers).items()
    }
    analyses = [
        {"name": name, "kind": "describe", "columns": ["row", name, *numbers], "subset": text}
        for name, (text, _) in conditions.items()
    ]
    table = open_pooled(stored(rows, seed), member_col="site", id_col="", visit_col=None)
    pooled = pooled_plan(table, WrittenPlan(columns=columns, analysis=analyses))

    for name, (text, expected) in numbers.items():
        np.testing.assert_array_equal(pooled.rows.values[name], expected, text)
    for analysis in pooled.plan.analyses:
        text, in_pandas = conditions[analysis.name]
        expected = pd.eval(in_pandas, engine="python", resolvers=[draw.names])
        kept, _ = apply_filters(pooled.rows, analysis.subset, pooled.plan)
        assert kept.values["row"].tolist() == rows.row[expected].tolist(), text
        np.testing.assert_array_equal(pooled.rows.values[analysis.name], expected.astype(float), text)
