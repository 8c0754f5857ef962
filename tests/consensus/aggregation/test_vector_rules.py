"""Every rule from shards to shards: byzfl's results, the same bits anywhere, and what each rule promises."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from itertools import combinations
from pathlib import Path

import numpy as np
import pytest
from support.consensus.robust_rows import rows_of
from support.consensus.shards import aggregate

from ledgerfed.protocol.rule import Rule

TESTS = Path(__file__).parents[2]
BYZFL = json.loads((TESTS / "consensus/aggregation/rules/byzfl.json").read_text(encoding="utf-8"))["cases"]
"""What benchmarks/aggregation/write_byzfl_vectors.py wrote: small inputs, and byzfl 0.0.11's outputs."""
NAMES = {
    "Average": Rule.MEAN,
    "Median": Rule.MEDIAN,
    "TrMean": Rule.TRIMMED_MEAN,
    "Krum": Rule.KRUM,
    "MultiKrum": Rule.MULTI_KRUM,
    "MDA": Rule.MINIMUM_DIAMETER,
    "GeometricMedian": Rule.GEOMETRIC_MEDIAN,
}
WORST = {
    Rule.COVARIANCE_FILTER: 1.25,
    Rule.GEOMETRIC_MEDIAN: 1.4,
    Rule.MEDIAN: 1.4,
    Rule.TRIMMED_MEAN: 0.8,
    Rule.MULTI_KRUM: 1.8,
    Rule.CENTERED_CLIPPING: 1.5,
    Rule.REDESCENDING: 2.5,
    Rule.KRUM: 3.0,
    Rule.MINIMUM_DIAMETER: 3.0,
}
"""The share of the honest variance that a rule may be off by, for any n - f of 11 updates with f = 3."""
TOP = (1 << 15) - 1


@pytest.mark.parametrize("name", NAMES)
def test_a_rule_gives_byzfls_result_rounded(name):
    """The factors of a sum have 24 bits; the median and the trimmed mean are rounded only once."""
    for case in BYZFL:
        values, expected = np.array(case["values"]) << 20, np.array(case["outputs"][name]) * 2**20
        ranks = np.random.default_rng(0).permutation(len(values)).tolist()
        found = aggregate(NAMES[name], values, case["hostile"], ranks)
        factors = 0 if name in {"Median", "TrMean", "Krum"} else np.abs(values).sum(axis=0) / 2**24
        assert (np.abs(found - expected) <= 0.501 + factors).all()


def adversarial(generator: np.random.Generator) -> np.ndarray:
    """Return 11 rows whose subsets are hard to tell apart: few dimensions, clusters, heavy tails."""
    d = int(generator.integers(1, 5))
    rows = generator.standard_normal((11, d)) * 1000
    kind = generator.integers(4)
    if kind == 0:
        rows[: generator.integers(1, 6)] = rows[0] + generator.normal(0, 3, d)
    if kind == 1:
        rows = generator.choice([-1000, 0, 1000], (11, d)) + generator.normal(0, 20, (11, d))
    if kind == 2:
        rows *= np.abs(generator.standard_cauchy((11, 1)))
    return np.pad(np.rint(np.clip(rows, -TOP, TOP)).astype(np.int64), ((0, 0), (0, 1)))


def worst_ratio(values: np.ndarray, found: np.ndarray) -> float:
    """Return the largest ||F - mean_S||^2 / mean ||x_i - mean_S||^2 over the subsets S of 8."""
    subsets = values[list(combinations(range(len(values)), 8)), :]
    variances, errors = subsets.var(axis=1).sum(axis=1), ((found - subsets.mean(axis=1)) ** 2).sum(axis=1)
    wide = variances > 400  # below some steps of the grid, its rounding is what one would measure
    return float((errors[wide] / variances[wide]).max(initial=0))


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("rule", WORST)
def test_no_subset_of_honest_updates_is_far_from_the_result(rule):
    generator = np.random.default_rng(20)
    for _ in range(40):
        values = adversarial(generator)
        found = aggregate(rule, values, 3, generator.permutation(11).tolist())
        assert worst_ratio(values, found) <= WORST[rule]


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("rule", WORST)
@pytest.mark.parametrize("kind", ["one far", "all far"])
@pytest.mark.parametrize("louder", [0, 3, 25])
def test_huge_hostile_updates_do_not_move_the_result_far(rule, kind, louder):
    values = rows_of(kind, np.random.default_rng(30), 13, 4, 50).astype(np.int64) >> 2
    values[:4] <<= louder
    mean = values[4:].mean(axis=0)
    spread = np.linalg.norm(values[4:] - mean, axis=1).max()
    assert np.linalg.norm(aggregate(rule, values, 4, range(13)) - mean) <= 1.5 * spread
    assert np.linalg.norm(aggregate(Rule.MEAN, values, 0, range(13)) - mean) > 5 * spread


PROGRAM = """
import hashlib, numpy as np
from ledgerfed.protocol.rule import Rule
from support.consensus.shards import aggregate, difference
rng = np.random.default_rng(7)
wide = np.array([difference(rng, 9000, 16, 5 + i // 5) for i in range(40)])
short = np.array([difference(rng, 9000, 8, 13) for i in range(40)])
found = [aggregate(rule, values, 8, range(40)) for rule in Rule for values in (wide, short)]
print(hashlib.sha256(np.array(found).tobytes()).hexdigest())
"""


def digest_with(**variables: str) -> str:
    path = os.pathsep.join([str(TESTS), str(TESTS.parent)])
    environment = {**os.environ, "PYTHONPATH": path, **variables}
    command = [sys.executable, "-c", PROGRAM]
    return subprocess.run(command, env=environment, capture_output=True, text=True, check=True).stdout.strip()


@pytest.mark.slow
@pytest.mark.integration
def test_threads_and_kernels_of_the_linear_algebra_change_no_bit():
    one = digest_with(OPENBLAS_NUM_THREADS="1")
    assert len(one) == 64
    assert digest_with(OPENBLAS_NUM_THREADS="2") == one
    # An older kernel: no fused multiply-add, other blocks.
    assert digest_with(OPENBLAS_NUM_THREADS="1", OPENBLAS_CORETYPE="Nehalem") == one
