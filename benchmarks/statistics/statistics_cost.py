"""CPU seconds that an analysis costs a member: ten members, 20 columns, and ten times the rows.

    python benchmarks/statistics/statistics_cost.py [--rows 1000 10000]

The analyses run through the public API, on generated rows. A member is charged for reading its rows, for its
answers, for one replay of the plan, and for dealing and proving each of its real summands under its own
bounds. A holder also checks everybody's proofs and shares, and opens and checks the total. Open updates cost
the same without the cryptography. Network, chain and imports are not counted. The exit code is 1 if a member
needs more than 2 s, or ten times the rows cost more than twelve times as much. Table 1 under secure
aggregation is a known miss, and fails once it costs over 8 times the mean of the other analyses.
"""

from __future__ import annotations

import argparse
import os
import sys
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from time import process_time
from unittest.mock import patch

os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")

import numpy as np
import pandas as pd
from scipy.special import expit

import ledgerfed as lf
from benchmarks.limits import Check, exit_status
from ledgerfed.consensus.secagg import (
    Terms,
    add_shares,
    deal,
    is_sum,
    open_sum,
    valid_parts,
    valid_proofs,
    valid_shares,
)
from ledgerfed.consensus.totals import plan
from ledgerfed.node.simulation.sum_run import SumRun
from ledgerfed.node.training.sum_task import own_blocks
from ledgerfed.protocol.statistics.analysis_plan import read_plan
from ledgerfed.tasks.statistics.rows import rows_of

MEMBERS, COLUMNS = 10, [f"x{k}" for k in range(20)]
MOST_SECONDS, MOST_GROWTH = 2.0, 1.2
KNOWN_MISS, KNOWN_RATIO = "Table 1, secure-sum", 8
"""It costs 5 to 7 times as much as the others. Unlike its seconds, that ratio holds on other machines too."""
TERMS = " + ".join(COLUMNS)
ANALYSES: dict[str, Callable[[lf.Study], object]] = {
    "Table 1": lambda study: study.describe(COLUMNS, by="arm"),
    "curves": lambda study: study.kaplan_meier("time", event="dead", by="arm"),
    "gaussian": lambda study: study.glm(f"y ~ {TERMS}"),
    "binomial": lambda study: study.glm(f"relapse ~ {TERMS}", family="binomial"),
    "poisson": lambda study: study.glm(f"visits ~ {TERMS}", family="poisson"),
    "cox": lambda study: study.cox(f"time ~ {TERMS}", event="dead"),
}


def generated(rows: int) -> pd.DataFrame:
    """Return so many rows for each member."""
    rng, n = np.random.default_rng(0), rows * MEMBERS
    x = rng.normal(size=(n, len(COLUMNS)))
    score = x @ rng.normal(0, 0.2, len(COLUMNS))
    death = rng.exponential(400 * np.exp(-score))
    return pd.DataFrame(x, columns=COLUMNS).assign(
        member=np.arange(n) % MEMBERS,
        arm=rng.choice(["a", "b"], n),
        y=score + rng.normal(size=n),
        relapse=rng.random(n) < expit(score),
        visits=rng.poisson(np.exp(score / 2)),
        time=np.ceil(np.minimum(death, 365)),
        dead=death <= 365,
    )


class Meter:
    """The CPU `seconds` of the first member by part, in the `run` of one analysis."""

    def __init__(self) -> None:
        self.seconds: Counter[str] = Counter()
        self.run: SumRun | None = None

    @contextmanager
    def charging(self, part: str) -> Iterator[None]:
        start = process_time()
        yield
        self.seconds[part] += process_time() - start

    def sent(self, run: SumRun, starts) -> dict:
        """Stand in for `SumRun.sent`: give the same summands, and pass them through the real cryptography."""
        self.run = run
        with self.charging("statistics"):
            summands = {0: run.tasks[0].summand(starts[0])}
        summands |= {start.index: run.tasks[start.index].summand(start) for start in starts[1:]}
        if run.config.privacy is not None:
            self.hide(summands, starts, partial(Terms, os.urandom(32), holders=len(run.config.committee)))
        return summands

    def hide(self, summands, starts, terms_of) -> None:
        terms = terms_of(starts[0].blocks)
        own = {m: terms_of(own_blocks(starts[m], summand.votes)) for m, summand in summands.items()}
        with self.charging("dealing"):  # the first, which also derives the generators
            dealt = {0: deal(own[0], 0, summands[0].values, os.urandom(32))}
        dealt |= {m: deal(own[m], m, summands[m].values, os.urandom(32)) for m in summands if m}
        publics = {m: dealing.public for m, dealing in dealt.items()}
        parts = {j: add_shares(terms, (d.shares[j] for d in dealt.values())) for j in range(terms.holders)}
        with self.charging("holding"):
            batches = ({m: publics[m] for m in own if own[m] == one} for one in set(own.values()))
            proved = {m for batch in batches for m in valid_proofs(own[min(batch)], batch)}
            held = valid_shares(terms, 0, publics, {m: dealing.shares[0] for m, dealing in dealt.items()})
            add_shares(terms, (dealing.shares[0] for dealing in dealt.values()))
            sound = valid_parts(terms, publics, parts)
            total, blinding = open_sum(terms, parts)
            is_total = is_sum(terms, publics, total, blinding)
        plain = [*map(sum, zip(*(summand.values for summand in summands.values()), strict=True))]
        if not (proved == held == dealt.keys() and sound == parts.keys() and is_total and [*total] == plain):
            raise SystemExit("a proof, a share or the total does not hold")


def measured(rows: pd.DataFrame, analysis: Callable[[lf.Study], object], privacy: str) -> tuple[Counter, int]:
    """Return a member's seconds by part, and the number of sums."""
    meter = Meter()
    with patch.object(SumRun, "sent", lambda run, starts: meter.sent(run, starts)):
        analysis(lf.simulate_statistics(rows, privacy=privacy))
    config, sums = meter.run.config, plan.standing(meter.run.config, meter.run.model()).sums
    own = rows[rows["member"] == 0]
    forget_replays()
    with meter.charging("statistics"):
        rows_of(own, read_plan(config.basis), place="the table")
        for done in range(len(sums) + 1):
            plan.replay(config, sums[:done])
    return meter.seconds, len(sums)


def forget_replays() -> None:
    for name, module in [*sys.modules.items()]:
        if name.startswith("ledgerfed.consensus.totals"):
            for value in vars(module).values():
                getattr(value, "cache_clear", lambda: None)()


def judge(costs: dict[str, list[float]], most_growth: float) -> int:
    """Return the exit code for a member's seconds with the fewer and the more rows, by analysis and mode."""
    checks = [Check(f"{name}: seconds", max(seconds), MOST_SECONDS) for name, seconds in costs.items()]
    checks += (Check(f"{name}: growth", more / fewer, most_growth) for name, (fewer, more) in costs.items())
    others = [max(seconds) for name, seconds in costs.items() if "secure" in name and name != KNOWN_MISS]
    return exit_status(checks, {f"{KNOWN_MISS}: seconds": KNOWN_RATIO * float(np.mean(others))})


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--rows", nargs=2, type=int, default=[1000, 10000], help="of each member")
    asked = parser.parse_args()
    tables, costs = [generated(rows) for rows in asked.rows], {}
    for name, analysis in ANALYSES.items():
        for privacy in ("secure-sum", "open"):
            members = []
            for rows, table in zip(asked.rows, tables, strict=True):
                seconds, sums = measured(table, analysis, privacy)
                members.append(seconds["statistics"] + seconds["dealing"])
                parts = ", ".join(f"{part} {took:.2f}" for part, took in seconds.items())
                sys.stdout.write(
                    f"{name}, {privacy}, {rows} rows, {sums} sums: member {members[-1]:.2f} s ({parts})\n"
                )
            costs[f"{name}, {privacy}"] = members
    return judge(costs, MOST_GROWTH * asked.rows[1] / asked.rows[0])


if __name__ == "__main__":
    sys.exit(main())
