"""Every rule that weighs whole updates: valid weights, and those of byzfl 0.0.11."""

from __future__ import annotations

import json
from pathlib import Path

import numpy as np
import pytest
from hypothesis import given, settings
from support.consensus.robust_rows import cases, gram

from ledgerfed.consensus.aggregation.rules.weighing import WEIGHING, weigh
from ledgerfed.protocol.rule import BY_COORDINATE, Rule

BYZFL = json.loads(Path(__file__).with_name("byzfl.json").read_text(encoding="utf-8"))["cases"]
"""What benchmarks/aggregation/write_byzfl_vectors.py wrote: small inputs, and byzfl's outputs."""
NAMES = {
    "Average": Rule.MEAN,
    "Krum": Rule.KRUM,
    "MultiKrum": Rule.MULTI_KRUM,
    "MDA": Rule.MINIMUM_DIAMETER,
    "GeometricMedian": Rule.GEOMETRIC_MEDIAN,
}


def test_every_rule_that_weighs_is_behind_the_door():
    assert set(WEIGHING) == set(Rule) - BY_COORDINATE


@pytest.mark.parametrize("rule", WEIGHING)
@settings(max_examples=settings.default.max_examples // 3)
@given(case=cases())
def test_weights_are_not_negative_and_have_a_total(rule, case):
    for mixing in (False, True):
        weights = weigh(rule, case.gram, 0 if rule is Rule.MEAN else case.hostile, case.ranks, mixing=mixing)
        assert min(weights) >= 0
        assert sum(weights) > 0
        assert all(type(weight) is int for weight in weights)


@pytest.mark.parametrize("name", [*NAMES, "NNM+Krum", "NNM+MultiKrum", "NNM+MDA"])
@pytest.mark.parametrize("index", range(len(BYZFL)))
def test_a_rule_agrees_with_byzfl(name, index):
    """The geometric median agrees less: we round its weights to 2^-32 in every step, and byzfl does not."""
    case, rule = BYZFL[index], NAMES[name.removeprefix("NNM+")]
    values, expected = np.array(case["values"], dtype=np.int32), np.array(case["outputs"][name])
    hostile = 0 if rule is Rule.MEAN else case["hostile"]
    bound = 1e-8 if rule is Rule.GEOMETRIC_MEDIAN else 1e-12
    for seed in range(3):
        ranks = np.random.default_rng(seed).permutation(len(values)).tolist()
        weights = np.array(weigh(rule, gram(values), hostile, ranks, mixing=name.startswith("NNM+")), float)
        assert np.abs(weights @ values / weights.sum() - expected).max() / np.abs(expected).max() <= bound
