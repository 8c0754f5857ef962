"""What `ledgerfed simulate` answers to a table whose headings it does not know, or to a mistyped one."""

import numpy as np
import pandas as pd
from support.harness.node_processes import called


def patients(rows=200):
    rng = np.random.default_rng(0)
    table = pd.DataFrame({"site": np.arange(rows) % 4, "age": rng.normal(60, 9, rows).round()})
    return table.assign(bp=rng.normal(130, 15, rows).round(), died=rng.integers(0, 2, rows))


def test_the_question_offers_time_under_any_heading(tmp_path):
    table = patients().rename(columns={"died": "verstorben", "bp": "NachbeobMon"})
    table.to_csv(tmp_path / "de.csv", index=False)
    ended = called("simulate", str(tmp_path / "de.csv"))
    assert (ended.code, ended.err.count("belongs in --time")) == (2, 1)


def test_a_mistyped_predictor_of_repeated_rows_gets_one_line(tmp_path):
    table = patients().assign(patient_id=[f"P{number}" for number in range(200)])
    pd.concat([table, table.assign(bp=table.bp + 1)]).to_csv(tmp_path / "visits.csv", index=False)
    roles = "--task", "risk", "--target", "died", "--member-col", "site", "--predictors", "age,bpp"
    ended = called("simulate", str(tmp_path / "visits.csv"), *roles)
    (line,) = ended.err.splitlines()
    assert (ended.code, "'bpp'" in line) == (2, True)
