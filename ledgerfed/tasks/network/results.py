"""What a member of a network adds to the certified results: the metrics of its client."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from math import isfinite
from pathlib import Path
from typing import Any

from ledgerfed.node.runtime.storage.directory import require_founded
from ledgerfed.results.value import Curve, LineChart, Results, Table
from ledgerfed.store.round_metrics import member_rows
from ledgerfed.tasks.network.member import open_network


def with_own_metrics(home: Path, certified: Results) -> Results:
    """Return the results with a row for each round and stage of the member's client, if it has any."""
    kept = open_network(home).stored_metrics()
    rows = member_rows(kept.entries, require_founded(home).names)
    if not rows:
        return certified.with_notes(*kept.notes)
    stages = dict.fromkeys(row["stage"] for row in rows)
    curves = [*filter(None, (_loss(stage, rows) for stage in stages))]
    chart = LineChart(title="Learning curves", x_title="round", y_title="loss", curves=curves)
    table = Table.of_records(
        rows,
        name="metrics",
        title="Your client's metrics",
        notes=kept.notes,
        figures=[chart] if curves else [],
    )
    return certified.with_tables(table)


def _loss(stage: str, rows: Sequence[Mapping[str, Any]]) -> Curve | None:
    known = [row for row in rows if row["stage"] == stage and row.get("loss") is not None]
    points = [(row["round"], row["loss"]) for row in known if isfinite(row["loss"])]
    return Curve(stage, *zip(*points, strict=True)) if points else None
