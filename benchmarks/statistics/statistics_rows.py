"""Which real tables the checks of rows and cells refuse, or read otherwise than they stand.

    python benchmarks/statistics/statistics_rows.py FOLDER [PACKAGE ...]

FOLDER is `csv` in a clone of Rdatasets (github.com/vincentarelbundock/Rdatasets). Each table of these R
packages with 30 rows or more, up to 600 kB, is opened as one site's, and each column is read. A Cox model
without `entry` is planned for each column whose heading says that it is a time. No sum is computed.
"""

from __future__ import annotations

import re
import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pandas as pd

from ledgerfed.errors import InvalidValueError
from ledgerfed.tasks.statistics.plans.planning import make_plan
from ledgerfed.tasks.statistics.pooled_table import open_pooled
from ledgerfed.tasks.statistics.row_checks import require_fitting_rows
from ledgerfed.tasks.statistics.rows import Rows

HELD_OUT = ("HSAUR", "asaur", "boot", "lme4", "medicaldata", "mstate", "multgee")
"""The checks were developed on other packages."""
FEWEST_ROWS, MOST_BYTES = 30, 600_000
TIME = re.compile(r"time|stop|days|months|weeks|years|surv|ttr|pfs|exit", re.IGNORECASE)
COX = make_plan(
    [{"kind": "cox", "formula": "follow_up ~ x", "event": "event"}],
    {"follow_up": {"range": [0, 1]}, "x": {"range": [0, 1]}, "event": {"range": [0, 1]}},
)


def check_table(frame: pd.DataFrame) -> Iterator[tuple[str, str]]:
    """Yield the kind and the text of each finding."""
    frame = frame.assign(member="a site")
    try:
        found = open_pooled(frame, member_col="member", id_col=None, visit_col=None)
    except InvalidValueError as error:
        yield "refused", str(error).partition(";")[0]
    else:
        if len(found.members) < len(frame):
            yield "joined", found.patients({}, visit=None, may_be_dates=(), categories=()).notes[0]

    table = open_pooled(frame, member_col="member", id_col="", visit_col=None)
    columns = table.patients(dict.fromkeys(frame), visit=None, may_be_dates=(), categories=())
    yield from (("column refused", doubt) for doubt in columns.doubts.values())
    yield from (("read", note) for note in columns.notes)
    for times in table.numbers():
        if TIME.search(str(times.name)):
            rows = Rows({"follow_up": times.to_numpy(float), "event": np.ones(len(frame))})
            try:
                require_fitting_rows(COX, rows, table.numbers(), str(times.name))
            except InvalidValueError as error:
                yield "intervals", str(error).partition(", and")[0]


def report(folder: Path, packages: list[str]) -> None:
    tables = Counter[str]()
    for path in sorted(path for package in packages for path in (folder / package).glob("*.csv")):
        frame = pd.read_csv(path).drop(columns="rownames", errors="ignore")
        if len(frame) < FEWEST_ROWS or path.stat().st_size > MOST_BYTES:
            continue
        findings = [*check_table(frame)]
        tables.update(["all", *{kind for kind, _ in findings}])
        for kind, text in findings:
            sys.stdout.write(f"{path.parent.name}::{path.stem}, {kind}: {text.replace('the table', '')}\n")
    sys.stdout.write(f"{dict(tables)}\n")


if __name__ == "__main__":
    report(Path(sys.argv[1]), sys.argv[2:] or [*HELD_OUT])
