"""The tables of docs/measurements/risk.md, in Markdown. Cells are means over the splits."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence

import pandas as pd

from benchmarks.risk.conformance.checks import Check, Results, mean
from benchmarks.risk.conformance.fits import ALONE, LIGHTGBM, LOCAL, LOGISTIC, MODES

Cells = Mapping[str, str]


def tables(results: Mapping[str, Results], checks: Sequence[Check]) -> Iterator[str]:
    """Yield each table that has rows, under its heading in the manual."""
    kinds = {name: one for name, one in results.items() if "open, own kind" in one}
    rules = {name: one for name, one in results.items() if LIGHTGBM in one}
    if len(rules) > 1:
        models = [LIGHTGBM, *MODES, *(f"{mode}, rules" for mode in MODES)]
        rules["mean"] = {model: pd.concat([one[model] for one in rules.values()]) for model in models}
    parts: dict[str, list[Cells]] = {
        "Defaults": [{"set": name, **_defaults(one)} for name, one in results.items() if name not in kinds],
        "Layouts": [{"layout/kind": name, **_layout(one)} for name, one in kinds.items()],
        "Rules": [{"set": name, **_rules(one)} for name, one in rules.items()],
        "Local models": [
            {"set": name, **{model: _cell(one[model].over_scikit_learn) for model in LOCAL}}
            for name, one in results.items()
            if LOCAL[0] in one
        ],
        "Machines and signals": [
            {"set": name, **{model: _cell(one[model].personal) for model in (ALONE, *MODES)}}
            for name, one in results.items()
            if ALONE in one
        ],
        "Known misses": _misses(checks),
    }
    for heading, rows in parts.items():
        if rows:
            head, *body = (f"| {' | '.join(cells)} |" for cells in (rows[0], *(row.values() for row in rows)))
            yield "\n".join([f"### {heading}", "", head, "|---" * len(rows[0]) + "|", *body, ""])


def _defaults(results: Results) -> Cells:
    models = (LOGISTIC, *MODES)
    return {
        **_accuracy(results, models),
        "calibration slope": ", ".join(_number(results[model].slope.mean(), 2) for model in models),
        "mean risk over event rate": ", ".join(_cell(results[model].ratio, 2) for model in models),
    }


def _layout(results: Results) -> Cells:
    own = ", ".join(_cell(results[f"{mode}, own kind"].auroc) for mode in MODES)
    return {"own kind: secure, open": own, **_defaults(results)}


def _rules(results: Results) -> Cells:
    models = [f"{mode}, rules" for mode in MODES]
    return {
        "no rules: secure, open": ", ".join(_cell(results[mode].auroc) for mode in MODES),
        **_accuracy(results, [*models, LIGHTGBM]),
        "these three within sites": ", ".join(_cell(results[model].within) for model in [*models, LIGHTGBM]),
        "most rounds": ", ".join(str(results[model].rounds.max()) for model in models),
    }


def _misses(checks: Sequence[Check]) -> list[Cells]:
    places: dict[tuple[str, float], list[str]] = {}
    for check in checks:
        if not check.holds:
            place, _, claim = check.name.partition(": ")
            places.setdefault((claim, check.least), []).append(f"{place} ({_number(check.value)})")
    return [
        {"check": claim, "limit": _number(least), "missed by": "; ".join(found)}
        for (claim, least), found in places.items()
    ]


def _accuracy(results: Results, models: Sequence[str]) -> Cells:
    return {model: f"{_cell(results[model].auroc)} / {_cell(results[model].log_loss)}" for model in models}


def _cell(values: pd.Series, digits: int = 3) -> str:
    return _number(mean(values), digits)


def _number(value: float, digits: int = 3) -> str:
    return re.sub(r"\b0\.", ".", f"{value:.{digits}f}").replace("-", "−")
