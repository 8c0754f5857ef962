"""docs/verify_bundle.py: one file that somebody outside the project can read, and run on a bundle.

That it agrees with `ledgerfed.audit` is asked wherever a test audits a bundle (`second_opinion`).
"""

from __future__ import annotations

import ast
import subprocess
import sys
from dataclasses import replace
from pathlib import Path
from random import Random

import pytest
from support.histories.second_verifier import SECOND, refusal, runtime_code, second_verifier

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.consensus.information.stability import stabilise
from ledgerfed.protocol.fixedpoint import FixedVector
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.replay.events import Genesis
from ledgerfed.protocol.score import ONE

LIBRARIES = {"btclib_secp256k1", "Crypto"}


def test_it_is_one_file_that_needs_two_libraries():
    source = SECOND.read_text("utf-8")
    imports = [node for node in ast.walk(ast.parse(source)) if isinstance(node, ast.Import | ast.ImportFrom)]
    named = {getattr(node, "module", None) or node.names[0].name for node in imports}
    assert {name.split(".")[0] for name in named} - sys.stdlib_module_names == LIBRARIES


def reweighted(outcome):
    first, *rest = outcome.verdicts
    return replace(outcome, verdicts=(replace(first, weight=first.weight - 1), *rest))


def remodelled(outcome):
    theta = outcome.model.theta
    values = (theta.values[0] + 1, *theta.values[1:])
    return replace(outcome, model=replace(outcome.model, theta=replace(theta, values=values)))


def drifting(outcome):
    return replace(outcome, drift=replace(outcome.drift, flagged=1))


@pytest.mark.threat("R6")
@pytest.mark.parametrize("lie", [reweighted, remodelled, drifting])
def test_a_quorum_cannot_certify_another_model_than_its_weights_make(begun, lie, tmp_path):
    walk = begun()
    walk.run_round(outcome_lie=lie)
    write_bundle(walk.history(), tmp_path / "bundle.zip")
    assert str(refusal(tmp_path / "bundle.zip")).startswith("the model of round 1")


def test_roots_are_contracted_to_the_same_integers():
    """The bundles of these tests hold no model that explodes."""
    random, lags, scale, bound = Random(7), (1, 2, 7), 40, ONE + ONE // 64
    contracted = 0
    for _ in range(60):
        theta = tuple(random.randrange(-(1 << scale), 1 << scale) for _ in range(5))
        expected, rho = stabilise(FixedVector(theta, scale), lags, bound)
        found = second_verifier().contract_roots([*theta], scale, lags, bound)
        assert (tuple(found[0]), found[1]) == (expected.values, rho)
        contracted += rho is not None
    assert 0 < contracted < 60


def test_each_question_that_it_leaves_open_is_named(bundle, history):
    genesis = next(event for event in history.events if isinstance(event, Genesis))
    known = (genesis.transcript.hex(), history.head.hash.hex(), runtime_code())
    verify = second_verifier().verify
    skipped = [found for status, found in verify(bundle) if status == "SKIPPED"]
    assert [found.split("--")[-1] for found in skipped[:3]] == ["genesis", "block", "code"]
    assert [found for status, found in verify(bundle, *known) if status == "SKIPPED"] == skipped[3:]
    assert skipped[3:] == [second_verifier().LEFT_OPEN_OF_FORECASTS, *second_verifier().LEFT_OPEN]


@pytest.mark.ci
@pytest.mark.integration
def test_it_runs_alone_on_the_bundle_of_the_demonstration(demonstration):
    bundle = Path(demonstration[1]["bundle"])

    def run(*arguments: str) -> subprocess.CompletedProcess[str]:
        command = [sys.executable, "-I", str(SECOND), str(bundle), *arguments]
        return subprocess.run(command, capture_output=True, text=True, check=False, encoding="utf-8")

    assert run().returncode == 0
    refused = run("--genesis", "0x" + keccak(b"another").hex())
    assert refused.returncode == 3
    assert refused.stdout.splitlines()[-1].startswith("FAIL    what you know (--genesis)")
    assert refused.stderr == ""
