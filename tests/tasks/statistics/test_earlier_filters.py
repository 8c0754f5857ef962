"""A plan of release 13704274 keeps the rows that its nodes choose, and its successor gets the right ones."""

import numpy as np
import pandas as pd
import pytest

from ledgerfed.data.tables.source import Source
from ledgerfed.protocol.statistics.analysis_plan import read_plan
from ledgerfed.tasks.statistics.plans.planning import make_plan, require_derivable
from ledgerfed.tasks.statistics.plans.successor import as_written
from ledgerfed.tasks.statistics.site_file import read_rows
from ledgerfed.tasks.statistics.site_sums.cases import cases_of

TABLE = {
    "y": [0, 1, 2, 3],
    "icu": [0, 0, 1, 1],
    "dead": [0, 1, 0, 1],
    "wbc": [2, 0, 1, 2],
    "k": np.float32([3, 3.1, 3.2, 3.3]),
    "day": pd.date_range("2020-12-31", periods=4, tz="Europe/Berlin"),
}
COLUMNS = {
    **{name: {"range": [0, 1]} for name in ("icu", "dead")},
    **{name: {"range": [0, 9]} for name in ("y", "k")},
    "wbc": {"levels": [0, 1, 2]},
    "day": {"date": True},
    "survived": "icu & dead == 0",
    "high": "y / wbc > 1",
}
CASES = [
    ("icu & dead == 0", [0, 1, 2], [2], "if 'icu and dead == 0' is meant"),
    ("survived", [0, 1, 2], [2], "if 'icu and dead == 0' is meant"),
    ("not icu | dead", [0], [0, 1, 3], "applies & and | first"),
    ("icu | dead and y < 3", [1, 2], [1, 2], ""),  # the plan has it as two filters
    ("1 / wbc > 0", [0, 1, 2, 3], [0, 2, 3], "infinite"),
    ("high", [1, 2, 3], [2, 3], "infinite"),
    ("day >= '2021-01-01'", [2, 3], [1, 2, 3], "in UTC"),
    ("k >= 3.1", [2, 3], [1, 2, 3], ""),
]


@pytest.mark.parametrize(("subset", "approved", "right", "note"), CASES, ids=[case[0] for case in CASES])
def test_only_a_new_plan_has_other_rows(subset, approved, right, note, tmp_path):
    pd.DataFrame(TABLE).to_parquet(file := str(tmp_path / "site.parquet"))
    analysis = {"kind": "glm", "formula": "y ~ C(wbc)", "subset": subset}
    earlier = read_plan(make_plan([analysis], COLUMNS, rules=None).to_bytes())
    for plan, expected in ((earlier, approved), (as_written(earlier).finished(), right)):
        require_derivable(plan)
        [fit] = plan.regressions
        design = cases_of(plan, fit, read_rows(Source(file), plan)).design
        assert (design.outcome.tolist(), design.z.shape[1]) == (expected, len(fit.terms))
    assert note in " ".join(read_rows(Source(file), earlier).notes)
