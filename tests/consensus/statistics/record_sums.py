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
SMALL_SITES, UNLIKE_SHARES = sites(12), sites().query("arm == 1 or site < 3 or index % 3 == 0")
CURVES = {"kind": "kaplan_meier", "time": "days", "event": "dead", "by": "arm"}
ANALYSES = {
    "conditional fit with scores": (METHODS["logistic with fixed sites"], SMALL_SITES),
    "cox with scores": (METHODS_9["fine and gray"] | {"heterogeneity": ["arm"]}, sites()),
    "random sites with scores": (METHODS["linear with random sites"] | {"heterogeneity": ["arm"]}, sites()),
    "term without information": (
        {"kind": "glm", "formula": "level ~ age + spike", "subset": "spike < 1"},
        sites(),
    ),
    "standardised curves": (CURVES, UNLIKE_SHARES),
}


def vector_of(name: str) -> dict:
    analysis, rows = ANALYSES[name]
    plan = make_plan([{"name": name, **analysis}], COLUMNS)
    history = run_plan(plan, rows).history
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
