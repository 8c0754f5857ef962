"""Several processes find what one finds, and name the first decision that does not come out."""

from __future__ import annotations

from dataclasses import replace

import pytest

from ledgerfed.audit import decisions
from ledgerfed.audit.bundle import write_bundle
from ledgerfed.audit.verify import verify_bundle

pytestmark = pytest.mark.integration


@pytest.fixture
def shared(monkeypatch, tmp_path):
    """Verifies a history in this process and in two others, which get one round at a time."""
    monkeypatch.setattr(decisions, "CHUNK", 1)

    def run(history):
        write_bundle(history, tmp_path / "bundle.zip")
        return [verify_bundle(tmp_path / "bundle.zip", workers=workers) for workers in (1, 2)]

    return run


@pytest.mark.ci
def test_two_processes_verify_what_one_does(shared, walked):
    alone, together = shared(walked.history())
    assert alone.passed
    assert together == alone


@pytest.mark.ci
def test_the_first_wrong_decision_is_named_whoever_replays_it(shared, begun):
    """A colluding quorum certifies another drift in two rounds."""

    def lie(outcome):
        return replace(outcome, drift=replace(outcome.drift, flagged=1))

    walk = begun()
    walk.run_round()
    walk.run_round(outcome_lie=lie)
    walk.run_round(outcome_lie=lie)
    alone, together = shared(walk.history())
    assert alone.failure.number == 11
    assert alone.failure.found.startswith("round 2: ")
    assert together == alone
