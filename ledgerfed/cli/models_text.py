"""The lines that `ledgerfed models` prints for people."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, Final

from ledgerfed.cli.output import aligned
from ledgerfed.limits import some_of
from ledgerfed.tasks.forecast.families.registry import BUILT_IN, Registered
from ledgerfed.tasks.forecast.model.tried import Row, Tried, in_words, over_all, parameters_in_words

MOST_SHOWN: Final = 10
"""Of more series, only the summary is printed."""
_MOST_PARAMETERS: Final = 5
_UPDATES: Final[Mapping[float | None, str]] = {1: "exact statistics", 0: "distillation", None: "-"}
_LEGEND: Final = (
    "* {}. weight: share of the forecast; local: of the local forecast;",
    "error: RMSE in rolling-origin validation, in the target's unit; --json has all parameters",
)


def registry_lines(families: Sequence[Registered], added: Sequence[Mapping[str, Any]]) -> Iterator[str]:
    """Yield a table of the families, and a line for each model that a member can add."""
    columns = {
        "family": [one.name for one in families],
        "update by": [_UPDATES.get(one.exchange_weight, "both") for one in families],
        "auto tries it": ["yes" if one.auto else "no" for one in families],
    }
    yield from _with_text(columns, "what it is", [_what(one) for one in families])
    yield "Name one with --family; the default, auto, selects for each series by rolling-origin validation."
    yield ""
    yield "These take part in forecasts once they are installed, and never in updates:"
    for one in added:
        state = "installed" if one["installed"] else "not installed"
        detail = one["file"] if one["installed"] else one["install"]
        said = f"BROKEN: {one['problem']}" if one["problem"] else f"{state} ({detail})"
        yield f"{one['name']:11}{one['description']}; {said}"


def chosen_lines(by_series: Tried, families: Mapping[str, str], *, of_network: bool = False) -> Iterator[str]:
    """Yield a table of the models of each series, if they are few, and a summary if they are several."""
    if len(by_series) <= MOST_SHOWN:
        for name, rows in by_series.items():
            yield ""
            yield f"{name}, family = {families[name]}"
            yield from _series_lines(rows) if rows else ["too few rows for a model of its own"]
        yield ""
        chosen = "is your family's choice" if of_network else "makes the update, if updates are open"
        yield from (line.format(chosen) for line in _LEGEND)
    if len(by_series) > 1:
        yield ""
        yield from _summary_lines(by_series)


def _series_lines(rows: Sequence[Row]) -> Iterator[str]:
    columns = {
        "  model": [f"{'*' if row['chosen'] else ' '} {row['model']}" for row in rows],
        "weight": [f"{row['weight']:.0%}" for row in rows],
        "local": [f"{row['weight_alone']:.0%}" for row in rows],
        "error": [in_words(row["validation_error"]) for row in rows],
    }
    return _with_text(
        columns, "parameters", [parameters_in_words(row["parameters"], _MOST_PARAMETERS) for row in rows]
    )


def _summary_lines(by_series: Tried) -> Iterator[str]:
    totals = over_all(by_series)
    yield f"over all {len(by_series):,} series; --series NAME shows one, and --json has all"
    yield from aligned(
        {
            "model": [total["model"] for total in totals],
            "tried for": [f"{total['tried']:,}" for total in totals],
            "chosen for": [f"{total['chosen']:,}" for total in totals],
            "mean weight": [f"{total['weight']:.0%}" for total in totals],
            "local": [f"{total['weight_alone']:.0%}" for total in totals],
        }
    )
    if short := [name for name, rows in by_series.items() if not rows]:
        yield f"too few rows for a model of their own: {some_of(short)}"


def _with_text(columns: Mapping[str, Sequence[str]], heading: str, texts: Sequence[str]) -> Iterator[str]:
    """Return aligned columns, followed by one of text that begins at the left."""
    lines = zip(aligned(columns), (heading, *texts), strict=True)
    return (f"{line}  {text}".rstrip() for line, text in lines)


def _what(one: Registered) -> str:
    what = one.description if one.problem is None else f"BROKEN: {one.problem}"
    return what if one.package == BUILT_IN else f"{what} (package {one.package})".lstrip()
