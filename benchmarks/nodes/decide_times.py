"""CPU seconds that deciding takes, in columns and in members, and how fast they grow.

    python benchmarks/nodes/decide_times.py [--nodes 50 --columns 15 --remembered 8]

Every member's rows are a window that moves on from round to round, so that each update resembles its author's
older ones, as it does in a federation.
"""

from __future__ import annotations

import argparse
import math
import os
import sys
import time
from collections.abc import Sequence
from dataclasses import dataclass

os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")  # what else runs here shall not wait for us

import numpy as np

from ledgerfed.consensus import PastUpdate, RoundInput, decide
from ledgerfed.data.regression import information, quantise
from ledgerfed.membership.defaults import GATES, PRECISION_SCALE, PRIOR, THETA_SCALE, WINDOWS, hostile_bound
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.evidence import RoundEvidence, SignedLeaf, SignedScoreCommitment
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.hashing import keccak, word
from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.payload import Update, encode_update, family_tag
from ledgerfed.protocol.reputation import Evidence, Reputation
from ledgerfed.protocol.rule import Aggregation
from ledgerfed.protocol.score import ONE, ScoreVector
from ledgerfed.protocol.transition import Scores

FEDERATION = Federation(31337, keccak(b"contract")[-20:])
EARNED = Reputation(Evidence(8 * ONE, 0), Evidence(8 * ONE, 0))
SIGNATURE = bytes(65)  # deciding begins when signatures have been checked
ROUND = 100


@dataclass(frozen=True, slots=True)
class Case:
    """A round of so many members with so many columns, after so many that are remembered."""

    nodes: int
    columns: int
    remembered: int

    @property
    def lags(self) -> int:
        """How many of the columns are values of the target."""
        return min(7, self.columns // 2)


FEW, MANY = Case(100, 15, 8), Case(1000, 15, 8)
TARGETS = {Case(20, 128, 0): 2.0, Case(20, 128, 8): 2.0, FEW: 1.0, Case(300, 15, 8): None, MANY: None}
"""CPU seconds that the project holds itself to."""
GROWTH = 1.5


def configuration(case: Case, committee: int = 13) -> FederationConfig:
    """Return the rules of a federation of this size, with the limits that federations begin with."""
    committee = min(committee, case.nodes)
    lags = list(range(1, case.lags + 1))
    return FederationConfig(
        name="benchmark",
        basis=canonical_json({"target": {"name": "y", "lags": lags}, "intercept": True}),
        width=case.columns,
        depth=(case.nodes - 1).bit_length(),
        committee=tuple(range(committee)),
        min_updates=max(3, 2 * hostile_bound(committee) + 1),
        windows=WINDOWS,
        gates=GATES,
        genesis_reputation=EARNED,
        prior=PRIOR,
        theta_scale=THETA_SCALE,
        precision_scale=PRECISION_SCALE,
        aggregation=Aggregation(hostile=hostile_bound(committee)),
    )


def updates(case: Case, config: FederationConfig, base: bytes, node: int) -> list[Update]:
    """Return what a member sends in the remembered rounds and in the one to be decided."""
    rng = np.random.default_rng([2026, node])
    d, lags, step = case.columns, case.lags, 7
    rows = 4 * d + 60
    length = rows + step * case.remembered
    others = rng.standard_normal((length + lags, d - lags - 1))
    others += rng.standard_normal(others.shape[1]) * rng.standard_normal((len(others), 1)) / 2
    truth = np.random.default_rng(1).standard_normal(others.shape[1]) / d
    y = list(rng.standard_normal(lags))
    for t in range(lags, length + lags):
        y.append(0.5 * y[-1] + 0.2 * y[-lags] + others[t] @ truth + rng.standard_normal())
    series = np.array(y) / np.std(y)
    X = np.column_stack(
        [*(series[lags - k : -k] for k in range(1, lags + 1)), others[lags:], np.ones(length)]
    )
    sent = []
    for start in range(0, length - rows + 1, step):
        now = slice(start, start + rows)
        seen = series[lags:][now]
        info = information(X[now], seen, seen, 1.0)
        sent.append(quantise(info, schema=config.schema, base_model=base, family=family_tag("ar")))
    return sent


def made_round(case: Case) -> RoundInput:
    """Return what a round of honest members is decided from."""
    config = configuration(case)
    base = config.genesis_model()
    sent = [updates(case, config, base.hash(), node) for node in range(case.nodes)]
    history = tuple(
        PastUpdate(ROUND - case.remembered + k, node, shown[k])
        for k in range(case.remembered)
        for node, shown in enumerate(sent)
    )
    payloads = [encode_update(shown[-1]) for shown in sent]
    openings = tuple(
        Opening(ROUND, i, base.hash(), keccak(payload), sent[i][-1].n_samples, config.schema, keccak(word(i)))
        for i, payload in enumerate(payloads)
    )
    noise = np.random.default_rng(5).integers(-ONE // 16, ONE // 16, (len(config.committee), config.capacity))
    reveals = tuple(
        ScoreVector(ROUND, j, tuple(int(ONE // 4 + s) for s in noise[j]), keccak(word(j)))
        for j in config.committee
    )
    evidence = RoundEvidence(
        federation=FEDERATION,
        round=ROUND,
        opened_at=keccak(b"opened"),
        leaves=tuple(SignedLeaf(o.index, o.leaf(FEDERATION), 1, SIGNATURE) for o in openings),
        history=(Scores(ROUND, keccak(b"scores")),),
        openings=openings,
        commitments=tuple(
            SignedScoreCommitment(r.index, r.commitment(FEDERATION), SIGNATURE) for r in reveals
        ),
        reveals=reveals,
    )
    found = {keccak(payload): payload for payload in payloads}
    return RoundInput(config, base, (EARNED,) * case.nodes, evidence, found, history)


def cpu_seconds(case: Case) -> float:
    """Return how long it takes to decide a round."""
    given = made_round(case)
    start = time.process_time()
    outcome = decide(given)
    took = time.process_time() - start
    admitted = sum(verdict.admitted for verdict in outcome.verdicts)
    if admitted < 0.8 * case.nodes:
        raise SystemExit(
            f"{admitted} of {case.nodes} honest members are admitted: this measures something else"
        )
    return took


def main(arguments: Sequence[str] | None = None) -> int:
    """Print a line for each case; return 1 if a target is missed, else 0."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--nodes", type=int)
    parser.add_argument("--columns", type=int, default=15)
    parser.add_argument("--remembered", type=int, default=8)
    options = parser.parse_args(arguments)
    asked = Case(options.nodes or 0, options.columns, options.remembered)
    cases = {asked: None} if options.nodes else TARGETS
    sys.stdout.write(f"{'members':>8}{'columns':>9}{'remembered rounds':>19}{'CPU s':>8}{'target':>8}\n")
    missed, took = 0, {}
    for case, target in cases.items():
        took[case] = cpu_seconds(case)
        missed += target is not None and took[case] > target
        line = f"{case.nodes:8}{case.columns:9}{case.remembered:19}{took[case]:8.2f}"
        sys.stdout.write(f"{line}{'' if target is None else f'{target:8.1f}'}\n")
    if FEW in took and MANY in took:
        power = math.log(took[MANY] / took[FEW]) / math.log(MANY.nodes / FEW.nodes)
        missed += power > GROWTH
        sys.stdout.write(f"from {FEW.nodes} to {MANY.nodes} members as n^{power:.2f}, target {GROWTH}\n")
    return int(missed > 0)


if __name__ == "__main__":
    raise SystemExit(main())
