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
from ledgerfed.tasks.statistics.planning import make_plan

PATH = Path(__file__).with_name("recorded_sums.json")
compact = partial(json.dumps, separators=(",", ":"))
CODED = {"coded": {"expression": "1 + (pain > 20)", "range": [0, 9]}}
ANALYSES = {
    "cross counts of an interaction": {"kind": "glm", "formula": "level ~ coded * arm + age"},
    "cross counts of an outcome": {"kind": "glm", "formula": "coded ~ arm", "site_effects": "fixed"},
    "cross counts of visits": {"kind": "glm", "family": "poisson", "formula": "visits ~ arm"},
    "cross counts of deaths": {"kind": "cox", "formula": "days ~ coded + arm", "event": "dead"},
    "cross counts of a propensity": METHODS["logistic with a propensity"]
    | {"propensity": "arm ~ age + coded"},
    **METHODS_9,
}


def vector_of(name: str) -> dict:
    plan = make_plan([{"name": name, **ANALYSES[name]}], COLUMNS | CODED)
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
    vectors = {name: vector for name, vector in before.items() if "rules" not in vector["plan"]}
    vectors |= {name: vector_of(name) for name in ANALYSES}
    entries = (f" {compact(name)}: {{\n{written(vector)}\n }}" for name, vector in vectors.items())
    PATH.write_text("{\n" + ",\n".join(entries) + "\n}\n", "utf-8")
