"""How far the scores of Newton steps differ between BLAS kernels, and from those of the second verifier.

    python benchmarks/risk/score_tolerance.py

Generated federations play their rounds once. Each round is then scored again in a process for each of
OpenBLAS's kernels, in the pure Python of docs/verify_bundle.py, and with the audit's disturbances.
"""

from __future__ import annotations

import os
import pickle
import runpy
import subprocess
import sys
import warnings
from collections.abc import Iterator
from itertools import product
from pathlib import Path
from typing import Any
from unittest.mock import patch

import numpy as np
import pandas as pd

import ledgerfed as lf
from ledgerfed.audit.risk_scores import TOLERANCE, disturb_steps
from ledgerfed.data.metrics import expit
from ledgerfed.protocol.risk.score_inputs import ScoreInputs
from ledgerfed.protocol.score import ONE
from ledgerfed.results.risk.newton_steps import Step, penalty_matrix
from ledgerfed.results.risk.step_scores import step_scores

KERNELS = ("Prescott", "Nehalem", "Sandybridge", "Haswell")
MEMBERS, RIDGES = (5, 12), ("auto", 0)
SHAPES = {"plain": (6, 150, 1.0), "wide": (40, 40, 1.0), "collinear": (12, 80, 1e-4)}
"""Columns, cases of a member, and by how much columns differ from their common part."""


def rounds() -> Iterator[ScoreInputs]:
    """Yield the inputs of every round's scores, with and without a member that flips its outcomes."""
    for seed, (members, (columns, each, own), ridge, flips) in enumerate(
        product(MEMBERS, SHAPES.values(), RIDGES, (False, True))
    ):
        random, n = np.random.default_rng(seed), members * each
        X, site = random.normal(size=(n, 1)) + own * random.normal(size=(n, columns)), np.arange(n) // each
        risk = expit(X[:, 0] - X[:, 1] / 2 - 0.5 + 0.5 * random.normal(size=members)[site])
        outcomes = pd.DataFrame(
            {"unique_id": range(n), "y": random.random(n) < risk, "site": site.astype(str)}
        )
        table = pd.DataFrame(X).add_prefix("x").assign(unique_id=range(n))
        with (
            patch("ledgerfed.tasks.risk.model.trust.step_scores", wraps=step_scores) as asked,
            warnings.catch_warnings(),
        ):
            warnings.simplefilter("ignore")
            lf.simulate_risk(
                outcomes,
                {"table": table},
                "site",
                ridge=ridge,
                privacy="open",
                byzantine={"0": "flip"} if flips else {},
            )
        yield from (call.args[0] for call in asked.call_args_list)


def under(kernel: str, given: list[ScoreInputs]) -> list[tuple[int, ...]]:
    """Return the scores that a process with this kernel computes."""
    environment = os.environ | {"OPENBLAS_CORETYPE": kernel}
    command = [sys.executable, __file__, "--score"]
    done = subprocess.run(
        command, input=pickle.dumps(given), env=environment, stdout=subprocess.PIPE, check=True
    )
    return list(pickle.loads(done.stdout))


def in_pure_python(second: dict[str, Any], given: ScoreInputs) -> tuple[int, ...]:
    """Return the scores that the second verifier computes."""
    found = second["step_scores"](
        [(step.information.tolist(), step.moment.tolist()) for step in map(Step.of, given.updates)],
        [weight / ONE for weight in given.earned],
        {"ridge": given.basis.ridge, "intervals": given.basis.intervals},
        [value / 2**given.base.scale for value in given.base.values],
        np.diag(penalty_matrix(given.basis, np.array(given.ridge) / ONE)).tolist(),
        given.design_effect / ONE,
        given.trusted,
        full=[weight / ONE for weight in given.full],
        caps=[cap / ONE for cap in given.caps],
        tiny={k for k, is_tiny in enumerate(given.tiny) if is_tiny},
        spared={k for k, is_bridging in enumerate(given.bridging) if is_bridging},
        rules=11 if given.allows_for_chance else 10,
        eliminated=[information / ONE for information in given.eliminated],
    )
    by_author = dict(zip(given.authors, found, strict=True))
    return tuple(by_author.get(index, other) for index, other in enumerate(given.unscored))


def main() -> None:
    """Print the largest difference of each way from this machine's scores, in units of Q16."""
    given = [*rounds()]
    usual = [*map(step_scores, given)]
    between = sum(0 < score < ONE for scores in usual for score in scores)
    sys.stdout.write(
        f"{len(given)} rounds, {sum(len(one.authors) for one in given)} scores, {between} between 0 and 1\n"
    )
    second = runpy.run_path(str(Path(__file__).parents[2] / "docs" / "verify_bundle.py"))
    ways = {kernel: under(kernel, given) for kernel in KERNELS}
    ways["pure Python"] = [in_pure_python(second, one) for one in given]
    shaken = [
        [step_scores(one, steps) for steps in disturb_steps([*map(Step.of, one.updates)])] for one in given
    ]
    ways |= {f"disturbance {k}": [*found] for k, found in enumerate(zip(*shaken, strict=True))}
    for way, found in ways.items():
        off = np.abs(np.concatenate(found) - np.concatenate(usual))
        sys.stdout.write(
            f"{way}: {np.count_nonzero(off)} scores differ, by at most {off.max()} of {TOLERANCE}\n"
        )


if __name__ == "__main__":
    if sys.argv[1:] == ["--score"]:
        pickle.dump([*map(step_scores, pickle.load(sys.stdin.buffer))], sys.stdout.buffer)
    else:
        main()
