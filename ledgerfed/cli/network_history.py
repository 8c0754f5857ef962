"""What `ledgerfed models --history` does: it prints the metrics of the member's client, or exports them."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from ledgerfed.cli.output import aligned, emit
from ledgerfed.display.numbers import readable
from ledgerfed.errors import NotFoundError

if TYPE_CHECKING:
    from ledgerfed.store.round_metrics import RoundMetrics

MOST_ROWS: Final = 40
MOST_METRICS: Final = 8
_WITH_NAN: Final = (".csv", ".parquet")
"""The files that can hold a number which is not finite."""


def show_history(directory: Path, export: Path | None, *, as_json: bool) -> None:
    """Print a network's metrics by round, or write them as a table; NotFoundError: it trains no network."""
    from ledgerfed.node.runtime.storage.directory import require_founded
    from ledgerfed.store.round_metrics import member_rows
    from ledgerfed.tasks.network.member import open_network

    file = require_founded(directory)
    if file.config.network is None:
        raise NotFoundError(f"--history is for networks, and the federation of {directory} trains none")
    kept = open_network(directory).stored_metrics()
    rows = member_rows(kept.entries, file.names)
    if export is None:
        document: dict[str, Any] = {"history": _without_nan(rows), "notes": [*kept.notes]}
        emit(document, as_json=as_json, lines=[*_lines(kept.entries, rows), *kept.notes])
        return
    _write(export, rows)
    document = {"file": str(export), "rows": len(rows), "notes": [*kept.notes]}
    emit(document, as_json=as_json, lines=[f"wrote {export}: {len(rows):,} rows", *kept.notes])


def _write(path: Path, rows: Sequence[dict[str, Any]]) -> None:
    from ledgerfed.data.tables.formats.write import write_table

    if not rows:
        raise NotFoundError("no metrics are kept here yet; they come with the member's first round")
    write_table(path, _columns(rows if path.suffix.lower() in _WITH_NAN else _without_nan(rows)))


def _lines(entries: Sequence[RoundMetrics], rows: Sequence[dict[str, Any]]) -> Iterator[str]:
    from ledgerfed.store.round_metrics import COLUMNS, mean_rows

    if not rows:
        yield "no metrics are kept here yet; they come with the member's first round"
        return
    if len({one.member for one in entries}) > 1:
        yield "the members' means, weighted by their examples"
        rows = mean_rows(entries)
    columns = _columns(rows[-MOST_ROWS:])
    columns.pop("member", None)
    metrics = [name for name in columns if name not in COLUMNS]
    texts = {
        name: values if name in COLUMNS else ["" if value is None else readable(value) for value in values]
        for name, values in columns.items()
        if name not in metrics[MOST_METRICS:]
    }
    yield from map(str.rstrip, aligned(texts))
    if len(rows) > MOST_ROWS:
        yield f"the last {MOST_ROWS} of {len(rows):,} rows"
    if len(metrics) > MOST_METRICS:
        yield f"the first {MOST_METRICS} of {len(metrics)} metrics"
    yield "`ledgerfed models --history --export metrics.csv` writes all values"


def _columns(rows: Sequence[dict[str, Any]]) -> dict[str, list[Any]]:
    names = dict.fromkeys(name for row in rows for name in row)
    return {name: [row.get(name) for row in rows] for name in names}


def _without_nan(rows: Sequence[dict[str, Any]]) -> list[dict[str, Any]]:
    from ledgerfed.store.round_metrics import in_json

    return [{name: in_json(v) if isinstance(v, float) else v for name, v in row.items()} for row in rows]
