"""Records the golden vectors of the newest rules again; run it with `.` and `tests` in PYTHONPATH.

The vectors of earlier rules are released, and stay as they are.
"""

from __future__ import annotations

import json
from functools import partial
from pathlib import Path

from support.federations.study_replies import COLUMNS, METHODS, METHODS_9, outline, sites

from benchmarks.statistics.statistics_runs import run_plan
from ledgerfed.protocol.hashing import to_hex
from ledgerfed.protocol.versions import RULES
from ledgerfed.tasks.statistics.plans.planning import make_plan

PATH = Path(__file__).with_name("recorded_sums.json")
compact = partial(json.dumps, separators=(",", ":"))
WIDE = {"age": {"range": [0, 1000]}, "spike": {"range": [0, 100_000]}}
SPLINE = METHODS_9["cox with a spline"]
ANALYSES = {
    "distinct values": {"kind": "describe", "columns": ["age", "spike"], "by": "arm"},
    "narrowed spline with a test": SPLINE | {"ph_test": "identity", "weights_col": "years"},
    "narrowed propensity": METHODS["logistic with a propensity"] | {"propensity": "arm ~ age + I(age**2)"},
    "narrowed product with random sites": METHODS["linear with random sites"]
    | {"formula": "level ~ age * pain"},
    "cross counts of patients": {"kind": "glm", "family": "binomial", "formula": "ill ~ arm"},
}


def vector_of(name: str) -> dict:
    cluster_col = "pain" if "patients" in name else None
    plan = make_plan([{"name": name, **ANALYSES[name]}], COLUMNS | WIDE, cluster_col=cluster_col)
    history = run_plan(plan, sites()).history
    return {
        "plan": plan.document(),
        "sizes": history[-1].sizes,
        "sums": [answered.document() for answered in history[-1].sums],
        "progress_hashes": [to_hex(progress.hash()) for progress in history],
        "outlines": [*map(outline, history[-1].tables)],
    }


def written(vector: dict) -> str:
    return ",\n".join(f"  {compact(key)}: {compact(value)}" for key, value in vector.items())


if __name__ == "__main__":
    before = json.loads(PATH.read_text("utf-8"))
    vectors = {
        name: vector for name, vector in before.items() if vector["plan"].get("rules") != RULES.version
    }
    vectors |= {name: vector_of(name) for name in ANALYSES}
    entries = (f" {compact(name)}: {{\n{written(vector)}\n }}" for name, vector in vectors.items())
    PATH.write_text("{\n" + ",\n".join(entries) + "\n}\n", "utf-8")
