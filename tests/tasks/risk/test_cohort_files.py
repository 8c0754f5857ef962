"""A risk node reads its files again only when they have changed."""

from __future__ import annotations

import pytest
from support.risk.risk_files import write_site

from ledgerfed.data.modalities.encoder import Work
from ledgerfed.data.tables.source import Source
from ledgerfed.errors import LedgerFedError
from ledgerfed.tasks.risk.cohort_files import SETTLED_SECONDS, CohortFiles, risk_data
from ledgerfed.tasks.risk.model.features.founding import propose_basis
from ledgerfed.tasks.risk.model.features.options import RiskOptions


def test_files_are_read_again_once_they_have_changed_and_settled(tmp_path) -> None:
    places, source, now = write_site(tmp_path, 0), Source(str(tmp_path / "outcomes.csv")), [0.0]
    basis, _ = propose_basis(risk_data(source, places), RiskOptions())
    files = CohortFiles(source, places, basis, Work(), lambda: now[0])

    def later():
        now[0] += SETTLED_SECONDS
        return files()

    first = files()
    assert later() is first
    write_site(tmp_path, 0, cases=150)
    assert later() is first, "a program may still be writing"
    assert len(later()) == 150
    (tmp_path / "labs.csv").unlink()
    later()
    with pytest.raises(LedgerFedError, match=r"labs\.csv"):
        later()
    write_site(tmp_path, 0, cases=160)
    with pytest.raises(LedgerFedError):
        later()
    assert len(later()) == 160
