"""A statistics federation without a chain, whose members answer from generated rows."""

from __future__ import annotations

import numpy as np

from ledgerfed.node.training.answers import AnsweringTask
from ledgerfed.protocol.task import TaskId
from ledgerfed.tasks.statistics.plans.planning import make_plan
from ledgerfed.tasks.statistics.rows import rows_of
from ledgerfed.tasks.statistics.site_sums.answers import SiteAnswers
from support.histories.plan_walk import STAKES, PlanWalk, plan_config

ARMS = ("0x1f", "größer")
"""Levels that a careless reader takes for bytes, or encodes in another way."""
CODEBOOK = {
    "age": {"range": [18, 110]},
    "days": {"range": [0, 400]},
    "visits": {"range": [0, 40]},
    "dead": {"levels": ["0", "1"]},
    "arm": {"levels": [*ARMS]},
}
ANALYSES = {
    "table": {"kind": "describe", "columns": ["age", "dead"], "by": "arm"},
    "curves": {"kind": "kaplan_meier", "time": "days", "event": "dead", "by": "arm", "times": [30, 90, 200]},
    "linear": {"kind": "glm", "formula": "days ~ age + C(arm)", "family": "gaussian"},
    "logistic": {"kind": "glm", "formula": "dead ~ age + C(arm)", "family": "binomial"},
    "rates": {"kind": "glm", "formula": "visits ~ age + C(arm)", "family": "poisson"},
    "cox": {"kind": "cox", "formula": "days ~ age + C(arm)", "event": "dead"},
}


def study_walk(*names: str, hidden: bool, seed: int = 0) -> PlanWalk:
    """Return a statistics federation before its first sum: these `ANALYSES`, or all, of generated rows."""
    plan = make_plan([{"name": name, **ANALYSES[name]} for name in names or ANALYSES], CODEBOOK)
    rng, tasks = np.random.default_rng(seed), []
    for stake in STAKES:
        count = stake.size - 1
        age, arm = rng.integers(30, 90, count), rng.integers(0, 2, count)
        risk = np.exp(0.02 * (age - 60) - 0.5 * arm)
        death, end = rng.exponential(200 / risk), rng.uniform(100, 400, count)
        cells = {
            "age": age,
            "days": np.ceil(np.minimum(death, end)),
            "visits": rng.poisson(2 * risk),
            "dead": (death < end).astype(int),
            "arm": [ARMS[k] for k in arm],
        }
        tasks.append(AnsweringTask(SiteAnswers(plan, rows_of(cells, plan, place="a site"), rng.bytes(32))))
    return PlanWalk(plan_config(hidden=hidden, basis=plan.to_bytes(), task=TaskId("statistics", "1")), tasks)
