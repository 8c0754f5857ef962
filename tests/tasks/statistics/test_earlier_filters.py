"""A plan of release 13704274 filters its stored rows as it did, and its successor gets the right ones."""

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
AS_APPROVED = {
    "icu & dead == 0": [0, 1, 2],
    "not icu | dead": [0],
    "icu | dead and y < 3": [1, 2],  # the plan has it as two filters
    "1 / wbc > 0": [0, 1, 2, 3],
    "k >= 3.1": [2, 3],
}
RIGHT = {
    "icu & dead == 0": [2],
    "survived": [2],
    "not icu | dead": [0, 1, 3],
    "icu | dead and y < 3": [1, 2],
    "1 / wbc > 0": [0, 2, 3],
    "high": [2, 3],
    "day >= '2021-01-01'": [1, 2, 3],
    "k >= 3.1": [1, 2, 3],
}


def earlier_plan(subset):
    analysis = {"kind": "glm", "formula": "y ~ C(wbc)", "subset": subset}
    return read_plan(make_plan([analysis], COLUMNS, rules=None).to_bytes())


def chosen_by(plan, rows):
    require_derivable(plan)
    [fit] = plan.regressions
    design = cases_of(plan, fit, rows).design
    assert design.z.shape[1] == len(fit.terms)
    return design.outcome.tolist()


def successors_rows(subset, tmp_path):
    pd.DataFrame(TABLE).to_parquet(file := str(tmp_path / "site.parquet"))
    successor = as_written(earlier_plan(subset)).finished()
    return successor, read_rows(Source(file), successor)


@pytest.mark.parametrize("subset", AS_APPROVED)
def test_a_sites_own_pulls_on_a_stored_result_come_from_the_rows_that_were_summed(subset, tmp_path):
    _, snapshot = successors_rows(subset, tmp_path)  # these columns are read alike under all rules
    assert chosen_by(earlier_plan(subset), snapshot) == AS_APPROVED[subset]


@pytest.mark.parametrize("subset", RIGHT)
def test_a_successor_has_the_right_rows(subset, tmp_path):
    assert chosen_by(*successors_rows(subset, tmp_path)) == RIGHT[subset]
