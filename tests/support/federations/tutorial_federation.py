"""The tutorial's four clinics as a federation of real processes, and the page of one of them."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pandas as pd

from support.harness.command_line import PROGRAM
from support.harness.node_processes import Running

TABLES = Path(__file__).parents[3] / "docs" / "tutorial"
MEMBERS = ("North", "South", "East", "West")


def visits() -> pd.DataFrame:
    """Return what all clinics know: a row a clinic and day."""
    found = []
    for name in MEMBERS:
        table = pd.read_csv(TABLES / f"{name.lower()}.csv", sep=None, engine="python")
        known = table["visits"].dropna()
        days = pd.date_range("2026-03-02", periods=len(known))
        found.append(pd.DataFrame({"day": days, "clinic": name, "visits": known}))
    return pd.concat(found, ignore_index=True)


@contextmanager
def clinics(directory: Path, table: pd.DataFrame) -> Iterator[tuple[str, Path]]:
    """Run a process for each clinic until this is left; yield the URL of North's page, and the table.

    All have a forecast by then. Whoever adds rows to the table makes them train again.
    """
    place = directory / "visits.csv"
    table.to_csv(place, index=False)
    federation = Running(
        *PROGRAM,
        "up",
        "--simulate",
        str(place),
        "--dir",
        str(directory / "members"),
        "--json",
    )
    try:
        for name in MEMBERS:
            federation.expect(
                lambda line, name=name: line.get("event") == "forecast" and line["member"] == name
            )
        home = directory / "members" / "North"
        served = Running(*PROGRAM, "serve", "--dir", str(home), "--port", "0", "--json")
        try:
            yield str(served.expect(lambda line: "url" in line)["url"]), place
        finally:
            served.end()
    finally:
        federation.end()
