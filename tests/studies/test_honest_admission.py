"""The study of honest admission counts every update of a given table."""

from __future__ import annotations

import numpy as np
import pandas as pd
import pytest

from studies.honest_admission import main


@pytest.mark.slow
def test_a_csv_file_gets_a_row_with_honest_members_and_attackers(tmp_path, capsys):
    walks = 100 + np.random.default_rng(0).standard_normal((240, 8)).cumsum(axis=0)
    pd.DataFrame(walks, pd.date_range("2000-01-01", periods=240, freq="MS")).to_csv(tmp_path / "walks.csv")
    main([str(tmp_path / "walks.csv"), "--federations", "1", "--kind"])
    assert "| walks.csv | 0 of 12 |" in (row := capsys.readouterr().out.splitlines()[2])
    assert row.endswith("| 0 of 3 | 3 of 3 | 3 of 3 |")
