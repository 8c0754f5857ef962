"""A member's own forecasts, from the directory of its node; nobody but its owner may see them."""

from __future__ import annotations

from collections.abc import Set
from hashlib import sha256
from itertools import islice
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from ledgerfed.display.labels import Label
from ledgerfed.display.numbers import readable
from ledgerfed.display.wording import Wording, error_wording
from ledgerfed.errors import ConfigurationError, NotFoundError
from ledgerfed.report.page_reader import PageReader
from ledgerfed_api.pages.figures import Axis, Band, Curve, figure

if TYPE_CHECKING:
    import pandas as pd
    from markupsafe import Markup

    from ledgerfed.data.series import Panel
    from ledgerfed.data.series.arrays import Times
    from ledgerfed.data.series.frequency import Frequency
    from ledgerfed.data.series.zones import Zone

PAST: Final = 8
"""How many times as many rows as are forecast are shown before them."""
MOST: Final = 50
"""How many series a page shows."""
TIMES: Final = 1000
"""For how many of the newest times errors are drawn."""
_LEVEL: Final = 80.0
_OPERATOR: Final = PageReader()
_SHRUNK: Final = "This site's table has fewer rows than the node has seen before. Ask your IT to check it."


def newest(directory: Path, reader: PageReader = _OPERATOR) -> dict[str, Any]:
    """Return for the page: each series with its chart and its rows, and how far off earlier forecasts were.

    Raises:
        NotFoundError: it is no node's directory, or no round has been certified since it started.
    """
    from ledgerfed.tasks.forecast.member import open_node
    from ledgerfed.tasks.forecast.model.accuracy import (
        ENOUGH,
        accuracy,
        errors_over_time,
        gain_from_joining,
        newest_forecasts,
        over_all_series,
    )
    from ledgerfed.tasks.forecast.model.frame import SERIES

    member = open_node(directory)
    found, rows = newest_forecasts(directory), member.rows()
    panels = {panel.name: panel for panel in rows.panels}
    series = [
        shown_series(str(name), table, panels.get(name), member.basis.frequency)
        for name, table in islice(found.groupby(SERIES), MOST)
    ]
    errors = over_all_series(accuracy(directory, rows)).to_dict("records")
    joining = (
        gain_from_joining(directory, rows) if any(row["forecasts"] >= ENOUGH for row in errors) else None
    )
    zones, frequency = {panel.zone for panel in rows.panels}, member.basis.frequency
    if not series:
        raise NotFoundError(
            "the newest round has no forecasts; the node says why",
            plain="the newest round has no forecasts; your IT can see why",
        )
    label = reader.labels.get(member.basis.target, Label())
    return {
        "measured": _measured(label) if label.title else member.basis.measured,
        "series": series,
        "errors": errors,
        "error_chart": error_chart(errors_over_time(directory, rows), zones, frequency) if errors else "",
        "joining": [] if joining is None else joining.in_words(),
        "warnings": [Wording(warning, _SHRUNK, is_for_it=True) for warning in member.warnings(rows)],
        "readable": readable,
        "models": shown_models(directory),
    }


def _measured(label: Label) -> str:
    return f"{label.title} ({label.unit})" if label.unit else label.title


def shown_models(directory: Path) -> dict[str, Any]:
    """Return for the page the models behind the newest forecasts, or why they are `missing`."""
    from ledgerfed.tasks.forecast.kept_models import kept_models
    from ledgerfed.tasks.forecast.model.tried import in_words, over_all, parameters_in_words

    try:
        kept, missing = kept_models(directory), "The node lists the models with its next forecasts."
    except ConfigurationError as error:
        kept, missing = None, error_wording(error, "The list of models cannot be read; tell your IT.")
    if kept is None:
        return {"missing": missing, "series": {}}
    words = {"number": in_words, "parameters": parameters_in_words}
    return {
        "missing": "",
        "family": kept.family,
        "series": kept.series,
        "summary": over_all(kept.series),
        **words,
    }


def shown_series(name: str, table: pd.DataFrame, panel: Panel | None, frequency: Frequency) -> dict[str, Any]:
    """Return the chart and the rows of a series' stored forecasts, on its local clock.

    `panel` is None if the member's table no longer has the series.
    """
    from ledgerfed.tasks.forecast.model.accuracy import ALONE, LEVELS
    from ledgerfed.tasks.forecast.model.frame import MODEL, TIME, band

    times = table[TIME].to_numpy().astype("datetime64[s]")
    if panel is not None and panel.zone is not None:
        times = panel.zone.walls(times)
    before = np.flatnonzero([] if panel is None else panel.times < times[0])[-PAST * max(4, len(times)) :]
    every = times if panel is None else np.concatenate([panel.times[before], times])
    dates, key = _dates(every, frequency), sha256(name.encode()).hexdigest()[:16]
    past: list[float | None] = [] if panel is None else panel.target[before].tolist()
    ahead = {column: [*[None] * len(past), *table[column]] for column in table.select_dtypes("number")}
    curves = [
        Curve("observed", "past", [*past, *[None] * len(times)]),
        Curve("local", "alone", ahead[ALONE]),
        Curve("federated", "together", ahead[MODEL]),
    ]
    ends = {level: band(level) for level in LEVELS if band(level)[0] in ahead}
    bands = [Band(f"{level:g} %", ahead[low], ahead[high]) for level, (low, high) in ends.items()]
    title = f"{name}: observed values, and forecasts with prediction intervals up to horizon {len(times)}"
    return {
        "name": name,
        "key": key,
        "chart": figure(f"chart-{key}", title, _axis(every, dates), curves, bands),
        "rows": list(zip(dates[len(past) :], *(table[c] for c in (MODEL, *band(_LEVEL))), strict=True)),
    }


def error_chart(errors: pd.DataFrame, zones: Set[Zone | None], frequency: Frequency) -> Markup:
    """Return the chart of `errors_over_time`: on the series' clock if they have one zone, else in UTC."""
    from ledgerfed.tasks.forecast.model.accuracy import ALONE, NAIVE
    from ledgerfed.tasks.forecast.model.frame import MODEL, TIME

    newest = errors.tail(TIMES)
    times = newest[TIME].to_numpy().astype("datetime64[s]")
    zone = next(iter(zones)) if len(zones) == 1 else None
    dates = _dates(times if zone is None else zone.walls(times), frequency)
    kinds = (
        ("baseline", "naive", NAIVE),
        ("local", "alone", ALONE),
        ("federated", "together", MODEL),
    )
    curves = [Curve(name, kind, newest[column].tolist()) for name, kind, column in kinds]
    return figure("errors", "Error of the forecasts for each time", _axis(times, dates), curves)


def _axis(times: Times, dates: list[str]) -> Axis:
    return Axis(times.astype("datetime64[s]").astype(np.int64).tolist(), dates)


def _dates(walls: Times, frequency: Frequency) -> list[str]:
    """Return times as briefly as they are exact: 2026, 2026-01, 2026-01-31, 2026-01-31 14:00, or row 84."""
    from ledgerfed.data.series.frequency import Rule

    if frequency.rule is Rule.STEPS:
        return [frequency.label(time) for time in walls]
    units = ("Y", "M", "D", "m", "s") if frequency.rule is Rule.MONTHS else ("D", "m", "s")
    brief = (walls.astype(f"datetime64[{unit}]") for unit in units)
    return [str(time).replace("T", " ") for time in next(times for times in brief if (times == walls).all())]
