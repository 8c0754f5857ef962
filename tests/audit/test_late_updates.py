"""An auditor knows which models were in force before, in order: that decides what a late update weighs."""

from __future__ import annotations

from dataclasses import replace

import pytest
from support.histories.second_verifier import verify_bundle

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.protocol.manifest import Manifest

LATE = 2


@pytest.mark.ci
@pytest.mark.parametrize("age", [1, 2])
def test_a_late_update_replays_with_the_weight_that_was_certified(begun, tmp_path, age) -> None:
    walk = begun()
    for _ in range(3):
        walk.run_round()
    opening, base = walk.opening, walk.now.certified[-1 - age].model
    late = {LATE: {"base_model": base}}
    walk.opening = lambda node: replace(opening(node), **late.get(node, {}))
    walk.run_round()

    write_bundle(walk.history(), tmp_path / "bundle.zip")
    report = verify_bundle(tmp_path / "bundle.zip")
    assert report.passed, report.verdict
    manifest = Manifest.from_bytes(walk.blobs[report.rounds[-1].manifest_hash])
    ages = [dict(verdict.measures)["staleness"] for verdict in manifest.verdicts[:4]]
    assert ages == [0, 0, age, 0]
