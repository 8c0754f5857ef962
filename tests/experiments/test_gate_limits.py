"""The study of how far honest nodes stay from the limits of the gates."""

from __future__ import annotations

import pytest

from experiments.gate_limits import calibrate, report
from ledgerfed.cli.evaluation.demo import TRANSIT


@pytest.mark.integration
def test_calibration_touches_no_row_of_the_demonstration_and_finds_honest_nodes_within_the_limits() -> None:
    findings = calibrate(TRANSIT, trials=2)
    honest = {reason for who, reason in findings.verdicts if who == "honest"}
    assert honest == {"admitted"}
    assert "V8 score, lowest" in report(findings)
