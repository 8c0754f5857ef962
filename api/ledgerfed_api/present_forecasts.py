"""A member's forecasts and their models as pages, with the field names that the other resources have."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from hashlib import sha256
from typing import Any, Final

from ledgerfed_api.cursors import CursorKey
from ledgerfed_api.paging import Cut, PageRequest, cut_in_order

_LOWER: Final = "ledgerfed-lo-"
_UPPER: Final = "ledgerfed-hi-"
Row = Mapping[str, Any]


def forecasts_page(document: Row, key: CursorKey, asked: PageRequest) -> dict[str, Any]:
    """Return the answer of /v1/forecasts for a `forecasts_document`; raises as `cut_in_order`."""
    rows = document["forecasts"]
    columns = rows[0] if rows else ()
    levels = sorted((name.removeprefix(_LOWER) for name in columns if name.startswith(_LOWER)), key=float)
    page = _page(rows, key, asked)
    return {
        **_without(document, "forecasts"),
        "level": float(levels[-1]) if levels else None,
        "items": [_forecast(row, levels) for row in page.items],
        "next_cursor": page.next_cursor,
        "next": page.next,
    }


def models_page(document: Row, key: CursorKey, asked: PageRequest) -> dict[str, Any]:
    """Return the answer of /v1/forecasts/models for a `models_document`; raises as `cut_in_order`."""
    page = _page(document["series"], key, asked)
    items = [{**series, "models": _with_local_weights(series["models"])} for series in page.items]
    return {
        **_without(document, "series"),
        "items": items,
        "summary": _with_local_weights(document["summary"]),
        "next_cursor": page.next_cursor,
        "next": page.next,
    }


def _page(rows: Sequence[Row], key: CursorKey, asked: PageRequest) -> Cut[Row]:
    """Cut rows whose version is their hash, so that no list is put together from two forecasts."""
    version = "" if asked.is_whole else sha256(json.dumps(rows).encode()).hexdigest()[:16]
    return cut_in_order(None, key, asked, rows, version)


def _forecast(row: Row, levels: Sequence[str]) -> dict[str, Any]:
    intervals = [
        {"level": float(level), "lower": row[_LOWER + level], "upper": row[_UPPER + level]}
        for level in levels
    ]
    return {
        "unique_id": row["unique_id"],
        "ds": row["ds"],
        "forecast": row["ledgerfed"],
        **{end: intervals[-1][end] if intervals else None for end in ("lower", "upper")},
        "intervals": intervals,
        "local": row["alone"],
        "baseline": row["naive"],
        **{name: row[name] for name in ("cutoff", "round", "model")},
        "manifest": row.get("manifest"),
    }


def _with_local_weights(models: Sequence[Row]) -> list[dict[str, Any]]:
    return [{**_without(model, "weight_alone"), "local_weight": model["weight_alone"]} for model in models]


def _without(row: Row, key: str) -> dict[str, Any]:
    return {name: value for name, value in row.items() if name != key}
