"""Records the golden vectors of plans without flags again; run it with `.` and `tests` in PYTHONPATH.

The vectors of plans with flags are released, and stay as they are.
"""

from __future__ import annotations

import json
from functools import partial
from pathlib import Path

from support.federations.study_replies import METHODS, outline, plan_of_methods, sites

from benchmarks.statistics.statistics_runs import run_plan
from ledgerfed.protocol.hashing import to_hex

PATH = Path(__file__).with_name("recorded_sums.json")
compact = partial(json.dumps, separators=(",", ":"))


def vector_of(name: str) -> dict:
    plan = plan_of_methods([name])
    history = run_plan(plan, sites(members=3 if "three members" in name else 5)).history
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
    vectors = {name: vector for name, vector in before.items() if "round_to" not in vector["plan"]}
    vectors |= {name: vector_of(name) for name in METHODS}
    entries = (f" {compact(name)}: {{\n{written(vector)}\n }}" for name, vector in vectors.items())
    PATH.write_text("{\n" + ",\n".join(entries) + "\n}\n", "utf-8")
