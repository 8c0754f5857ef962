"""Made-up results of `evaluate --attacks`, with every figure that a real run has."""

from __future__ import annotations

from ledgerfed.cli.evaluation.attacks.summary import COLUMNS, gather
from ledgerfed.cli.evaluation.attacks.trials import NOBODY

COUNTS = {"hostile": 10, "hostile_admitted": 0, "honest": 30, "honest_rejected": 0, "aborted": 0}


def trial(strength, **figures):
    """A trial that changed nothing, but for these figures."""
    calm = dict.fromkeys(COLUMNS, 1.0) | COUNTS | {"rounds": 3, "loud": False, "seed": 0}
    return calm | {"strength": strength} | figures


def part(attack, *trials):
    """The document of one attack on transit."""
    return {"scenario": "transit", "attack": attack, "share": 1 / 3, "unit": "z", "trials": list(trials)}


def results(*parts):
    """These parts gathered, beside a run without attack that refused one update of 100."""
    calm = part(NOBODY) | COUNTS | {"hostile": 0, "honest": 100, "honest_rejected": 1}
    absent = [
        {"seed": 0, "growth": 1.001, "global_growth": 1.02},
        {"seed": 1, "growth": 1.003, "global_growth": 1},
    ]
    return gather([calm | {"to_own": 0.9, "worst_to_own": 0.99, "absent": absent}, *parts])
