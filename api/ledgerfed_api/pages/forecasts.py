"""A member's own forecasts, from the directory of its node; nobody but its owner may see them."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any, Final

import numpy as np

from ledgerfed.errors import NotFoundError
from ledgerfed_api.pages.charts import Line, chart

PAST: Final = 8
"""How many times as many rows as are forecast are shown before them."""
MOST: Final = 50
"""How many series a page shows."""
_LEVEL: Final = 80.0


def newest(directory: Path) -> dict[str, Any]:
    """Return for the page: each series with its chart and its rows, and how far off earlier forecasts were.

    Raises:
        NotFoundError: it is no node's directory, or no round has been certified since it started.
    """
    from ledgerfed.forecasting.accuracy import ALONE, accuracy, newest_forecasts, over_all_series
    from ledgerfed.forecasting.frame import MODEL, SERIES, TIME, band
    from ledgerfed.runtime.member import open_node

    member = open_node(directory)
    found, rows = newest_forecasts(directory), member.rows()
    panels = {panel.name: panel for panel in rows.panels}
    series = []
    for name, table in list(found.groupby(SERIES))[:MOST]:
        panel, low_high = panels.get(name), [table[column].to_numpy() for column in band(_LEVEL)]
        times = table[TIME].to_numpy().astype("datetime64[s]")
        start = times[0]
        ahead = _hours(times, start)
        past = [] if panel is None else _past(panel, len(times), start)
        joined = past[-1:]
        outline = [*zip(ahead, low_high[0], strict=True), *reversed([*zip(ahead, low_high[1], strict=True)])]
        lines = [
            Line("past", past),
            Line("alone", [*joined, *zip(ahead, table[ALONE], strict=True)]),
            Line("together", [*joined, *zip(ahead, table[MODEL], strict=True)]),
        ]
        labels = [(x, _day(start, x)) for x in (past[0][0] if past else ahead[0], ahead[-1])]
        title = f"{name}: what was, and the next {len(times)} rows with a band that shall hold {_LEVEL:g} %"
        numbers = [table[MODEL], *low_high]
        series.append(
            {
                "name": name,
                "chart": chart(title, lines, labels, outline),
                "rows": [
                    (str(time).removesuffix("T00:00:00").replace("T", " "), *values)
                    for time, *values in zip(times, *numbers, strict=True)
                ],
            }
        )
    errors = over_all_series(accuracy(directory, rows)).to_dict("records")
    if not series:
        raise NotFoundError("the newest round has no forecasts; the node says why")
    return {"measured": member.basis.measured, "series": series, "errors": errors}


def newest_rows(directory: Path) -> str:
    """Return for programs, as JSON: the rows of the newest round, each with the model that made it.

    Raises:
        NotFoundError: it is no node's directory, or no round has been certified since it started.
    """
    from ledgerfed.forecasting.accuracy import newest_forecasts
    from ledgerfed.runtime.member import open_node

    basis, found = open_node(directory).basis, newest_forecasts(directory)
    rows = found.to_json(orient="records", date_format="iso")
    return f'{{"target":{json.dumps(basis.target)},"unit":{json.dumps(basis.unit)},"forecasts":{rows}}}'


def _past(panel: Any, ahead: int, until: np.datetime64) -> list[tuple[float, float]]:
    known = panel.times < until
    times, values = panel.times[known][-PAST * ahead :], panel.target[known][-PAST * ahead :]
    return list(zip(_hours(times, until), values.tolist(), strict=True))


def _hours(times: Any, start: np.datetime64) -> list[float]:
    return [float(seconds) / 3600 for seconds in (times - start).astype(np.int64)]


def _day(start: np.datetime64, hours: float) -> str:
    return str((start + np.timedelta64(round(hours * 3600), "s")).astype("datetime64[D]"))
