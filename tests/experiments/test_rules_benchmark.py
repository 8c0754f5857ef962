"""The benchmark of the robust rules runs at small sizes, and what it calls plain is the rule it is beside."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path

import numpy as np
import pytest

from benchmarks.aggregation import benchmark_data as data
from benchmarks.aggregation import plain_rules
from benchmarks.aggregation.benchmark_report import Line, middle, ratio, targets
from ledgerfed.consensus.aggregation.shards import decode_shard
from ledgerfed.protocol.rule import NETWORK_RULES, Rule

BENCHMARK = Path(__file__).parents[2] / "benchmarks" / "aggregation" / "rules.py"


def run(*arguments):
    command = [sys.executable, str(BENCHMARK), *arguments]
    environment = os.environ | {"OPENBLAS_NUM_THREADS": "1"}
    return subprocess.run(command, capture_output=True, text=True, check=False, env=environment)


@pytest.mark.integration
def test_every_rule_is_timed_without_byzfl_and_the_document_says_what_is_not_measured():
    done = run("--sizes", "20x200", "30x300", "--rounds", "1", "--no-byzfl", "--json")
    assert done.returncode == 0, done.stderr
    document = json.loads(done.stdout)
    assert document["threads"] == 1
    assert {line["rule"] for line in document["lines"]} >= {str(rule) for rule in NETWORK_RULES}
    assert {(line["n"], line["d"]) for line in document["lines"]} == {(20, 200), (30, 300)}
    for line in document["lines"]:
        assert line["exact"] > 0 < line["plain"]
        assert line["exact_over_plain"] > 0
        assert line["byzfl"] is line["byzfl_over_exact"] is None
    assert {target["met"] for target in document["targets"] if "byzfl" in target["what"]} == {None}
    assert "20 x 200" in done.stderr


@pytest.mark.integration
def test_a_missing_byzfl_is_said_in_one_line(tmp_path):
    done = run("--sizes", "20x200", "--byzfl", str(tmp_path / "python"))
    assert done.returncode != 0
    assert (
        done.stderr.strip().splitlines()[-1].endswith("run `make bench`, or leave byzfl out with --no-byzfl")
    )


@pytest.mark.parametrize("rule", NETWORK_RULES)
def test_the_plain_rule_is_the_exact_one_without_its_rounding(rule):
    for seed in range(5):
        given, f = data.sign_flip(12, 30, 3, np.random.default_rng(seed)), 0 if rule is Rule.MEAN else 3
        plain = plain_rules.aggregate(rule, given.floats(), f) * 2**given.basis.scale
        assert np.abs(decode_shard(*given.aggregate(rule, f), 30) - plain).max() <= 1.0


@pytest.mark.parametrize(("n", "speed", "met"), [(200, 10.0, True), (200, 9.9, False), (10, 20.0, None)])
def test_the_target_is_met_missed_or_not_measured(n, speed, met):
    (found,) = targets([Line("krum", n, 100_000, 40, 1, 1.0, 1.0, 1.0, "fails", 1.0, 1.0, speed, None)])
    assert (found.what, found.met) == ("byzfl over exact at 200 x 100000: krum", met)


def test_a_ratio_is_the_median_within_rounds_and_a_word_has_none():
    assert ratio((1.0, 10.0, 4.0), (1.0, 2.0, 2.0)) == 2.0
    assert ratio(("infeasible",), (1.0,)) is None
    assert middle((3.0, "infeasible", 5.0)) == 4.0
    assert middle(("infeasible", "infeasible")) == "infeasible"
