"""The members of a stored consortium confirm its bundles, although no node runs."""

from __future__ import annotations

import pytest
from released.agreement import run
from released.plans import FOUNDER, NAMES
from released.stored_clinics import CONSORTIA, unpack
from released.stored_consortium import FINISHED, WAITING
from support.harness.node_processes import called

pytestmark = [pytest.mark.integration, pytest.mark.slow]


@pytest.mark.parametrize("stored", CONSORTIA, ids=str)
def test_all_show_the_same_hashes_also_after_closing_and_with_damaged_events(tmp_path, stored):
    unpack(tmp_path, stored)
    told, *others = (run("study", "show", FINISHED, "--dir", tmp_path / name)["checkpoint"] for name in NAMES)
    assert others == [told] * 3
    known = "--genesis", told["genesis"], "--checkpoint", told["transcript"]
    assert run("audit", "verify", tmp_path / f"{FINISHED}.zip", *known)["trusted"]

    home = "--dir", str(tmp_path / FOUNDER)
    run("study", "close", FINISHED, *home)
    assert run("audit", "hashes", "--study", FINISHED, *home) == told | {"source": "node"}
    kept = tmp_path / FOUNDER / "studies" / FINISHED / "history.cache"
    kept.write_bytes(kept.read_bytes().rpartition(b"Certified")[0])
    assert "prints the two hashes" in called("study", "show", FINISHED, *home).out
    assert run("audit", "hashes", "--study", FINISHED, *home) == told | {"source": "chain"}
    assert "cases: about " in called("study", "show", WAITING, *home).out
