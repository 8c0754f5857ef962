"""Golden vectors of LFR-2: inputs and the bytes and digests that must come out of them.

The files `*.json` beside this script are pinned: one changed bit is a protocol version change. A test
compares them with what the code computes today. To rewrite them after such a change, run

    python scripts/write_vectors.py

from the root of the repository, and say in the commit which rule of docs/protocol.md changed. Every input is
a fixed small number or the keccak-256 of a short text, so that another implementation can start from the
documents alone.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from dataclasses import replace
from itertools import count
from math import isqrt
from pathlib import Path
from typing import Any
from unittest.mock import patch

import numpy as np

from ledgerfed.consensus import RoundInput, decide, secagg
from ledgerfed.consensus.aggregation.differences import encode_difference
from ledgerfed.consensus.aggregation.shards import encode_shard
from ledgerfed.consensus.intersection import layout
from ledgerfed.consensus.intersection.table import read_table
from ledgerfed.consensus.newton.descent import DESCENT, standing
from ledgerfed.consensus.reputation import influence, train_step
from ledgerfed.consensus.secagg.pedersen import generator
from ledgerfed.consensus.secure.outcome import VerifiedSum
from ledgerfed.consensus.secure.rules import BatchStart, OpenedTotal
from ledgerfed.consensus.summed_round import batch_terms, conclude
from ledgerfed.protocol import merkle, opened_sum, transcript, typed_data
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.change import VACANT, Change
from ledgerfed.protocol.charter import (
    Answer,
    Charter,
    SignedAnswer,
    SignedProposal,
    SignedStart,
    Stance,
    Start,
    StudyProposal,
    study_digest,
)
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.encoding import Encoding
from ledgerfed.protocol.entry import Block, Entry, Nearness, encode_entry
from ledgerfed.protocol.evidence import RoundEvidence, SignedLeaf, SignedScoreCommitment
from ledgerfed.protocol.federation import Federation
from ledgerfed.protocol.fixedpoint import FixedVector
from ledgerfed.protocol.hashing import EMPTY, keccak, to_hex
from ledgerfed.protocol.leaf import Opening
from ledgerfed.protocol.manifest import Conduct, Drift, Manifest, Outcome, Reason, Scorer, Verdict
from ledgerfed.protocol.messages import MessagePlan
from ledgerfed.protocol.model import GlobalModel, encode_model, genesis_model
from ledgerfed.protocol.network.basis import NetworkBasis, Tensor, Training
from ledgerfed.protocol.network.vector import VectorUpdate, encode_vector
from ledgerfed.protocol.noise import Noise
from ledgerfed.protocol.payload import INFORMATION, Update, encode_update, family_tag
from ledgerfed.protocol.predictions import PredictionsUpdate, encode_predictions
from ledgerfed.protocol.privacy import SecureSum
from ledgerfed.protocol.reputation import NEWCOMER, Evidence, Reputation, reputation_tree, result_hash
from ledgerfed.protocol.risk.basis import Column, RiskBasis, Shape
from ledgerfed.protocol.risk.newton import NewtonUpdate, RiskBin, Summary, Validation, encode_newton
from ledgerfed.protocol.round_limits import Gates, Windows
from ledgerfed.protocol.rule import NETWORK_RULES, Aggregation
from ledgerfed.protocol.score import GATED, NOT_HELD, ONE, ScoreVector, lower_median
from ledgerfed.protocol.signature import address_of, sign_digest
from ledgerfed.protocol.totals import DeclaredSize
from ledgerfed.protocol.transition import (
    Abort,
    Certify,
    Dispute,
    EpochOpening,
    Fault,
    Force,
    Scores,
    Seal,
    Transition,
    tail_of,
)
from ledgerfed.protocol.update import Exchange
from ledgerfed.tasks.linked.exchange.keys import ServiceKeys
from ledgerfed.tasks.linked.exchange.matching import answer_ids, blind_ids, read_answers
from ledgerfed.tasks.linked.exchange.reply import make_reply
from ledgerfed.tasks.linked.exchange.scores import seal_scores, summarize_fit
from ledgerfed.tasks.linked.exchange.table import encrypt_table

HERE = Path(__file__).parents[1] / "tests" / "vectors"
FEDERATION = Federation(31337, keccak(b"contract")[-20:])
KEYS = tuple(keccak(b"node" + bytes([i])) for i in range(4))
BASIS = canonical_json({"target": {"name": "riders", "unit": "1", "lags": [1, 7]}, "period": 86400})
DEPTH = 2
OPENED_AT = keccak(b"transcript")
SEALED_AT = keccak(b"sealed")
GENESIS_REPUTATION = Reputation(Evidence(3 * ONE, 0), Evidence(0, 0))
HEARD = ((58982,), (-65536, -300, 65536, 7, -1), ())
"""Scores heard by node; the last one has none."""
QUALITY = 9 * ONE // 10
GOOD = Reason.ADMITTED.value
SCHEDULES: dict[str, tuple[tuple[str, int], ...]] = {
    "honest": ((GOOD, 60),),
    "traitor, statistical": ((GOOD, 60), (Reason.OUTLIER.value, 16)),
    "traitor, hard": ((GOOD, 60), (Reason.COPY.value, 12)),
    "traitor, proven": (
        (GOOD, 60),
        (Reason.EQUIVOCATION.value, 1),
        (Reason.QUARANTINED.value, 20),
        (GOOD, 43),
    ),
    "on-off": ((GOOD, 60), *((Reason.OUTLIER.value, 1), (GOOD, 5)) * 10),
    "absent": ((GOOD, 30), (Reason.ABSENT.value, 60)),
    "newcomer": ((GOOD, 2), (Reason.LOW_SCORE.value, 2), (GOOD, 4)),
    "registers again": ((Reason.COPY.value, 10), ("registers again", 0), (GOOD, 3)),
}
"""Verdicts on a trainer, and for how many rounds each."""


def configuration() -> FederationConfig:
    gates = Gates(
        max_payload_bytes=65536,
        stale_rounds=2,
        stale_discount=ONE // 2,
        root_bound=ONE + ONE // 64,
        noise_band=4 * ONE,
        norm_bound=8 * ONE,
        base_distance=ONE // 100,
        copy_alignment_bits=24,
        copy_memory=8,
        moment_band=64 * ONE,
        lag_spread=4 * ONE,
        twin_alignment_bits=24,
        twin_distance=0,
        ring_distance=0,
        outlier_factor=6 * ONE,
        score_floor=-ONE // 8,
        regret_limit=4 * ONE,
        regret_scale=4 * ONE,
        trace_cap=4 * ONE,
        sample_cap=2 * ONE,
        model_root_bound=ONE + ONE // 64,
        drift_share=ONE // 4,
    )
    return FederationConfig(
        name="golden",
        basis=BASIS,
        width=3,
        depth=DEPTH,
        committee=(0, 1, 3),
        min_updates=3,
        windows=Windows(commit=10, force=5, score=10, certify=10, challenge=10),
        gates=gates,
        genesis_reputation=GENESIS_REPUTATION,
        prior=1 << 30,
        theta_scale=40,
        precision_scale=30,
        aggregation=Aggregation("geometric-median", 1, True),
    )


def model() -> GlobalModel:
    theta = FixedVector((1 << 39, -(1 << 63), (1 << 63) - 1), 40)
    return GlobalModel(keccak(BASIS), 3, theta, FixedVector((5, -1, 0, 7, 2, 9), 30))


def update() -> Update:
    return Update(
        schema=keccak(BASIS),
        base_model=model().hash(),
        family=family_tag("family"),
        n_samples=60,
        s2=1 << 31,
        residual=60 << 16,
        exponents=(-24, 0, 40),
        upper=(2047, -2048, 0, 1, -1, 2),
        z=(-(1 << 15), 0, (1 << 15) - 1),
        bits=12,
        drift=True,
    )


def openings() -> tuple[Opening, ...]:
    payload = keccak(encode_update(update()))
    rows = ((0, keccak(b"salt 0")), (2, keccak(b"salt 2")))
    return tuple(Opening(7, i, model().hash(), payload, 60, keccak(BASIS), salt) for i, salt in rows)


def score_vector() -> ScoreVector:
    return ScoreVector(7, 1, (ONE, -ONE, NOT_HELD, GATED), keccak(b"score salt"))


def history() -> tuple[Transition, ...]:
    """A forced leaf, the scores, a certificate and the dispute that it fell by, in round 7."""
    certified = Certify(7, keccak(b"manifest"), keccak(b"new model"), keccak(b"new reputations"))
    return (
        Force(7, 2, openings()[1].leaf(FEDERATION)),
        Scores(7, keccak(b"score root")),
        certified,
        Dispute(6, Fault.TWO_LEAVES, 2, keccak(b"first proof")),
        Dispute(7, Fault.TWO_CERTIFICATES, 3, keccak(b"second proof")),
    )


def change() -> Change:
    """Node 1 gets a new key, node 2 leaves, node 4 joins; another committee."""
    joined = keccak(b"joined")[-20:]
    return Change(
        keccak(b"next configuration"), 2, (0, 1, 4), (1, 2, 4), (keccak(b"new key")[-20:], VACANT, joined)
    )


def evidence() -> RoundEvidence:
    leaf = openings()[0].leaf(FEDERATION)
    digest = typed_data.leaf_digest(FEDERATION, 7, 0, leaf, OPENED_AT, 120)
    commitment = score_vector().commitment(FEDERATION)
    signed = typed_data.score_commitment_digest(FEDERATION, 7, 1, commitment, SEALED_AT)
    return RoundEvidence(
        federation=FEDERATION,
        round=7,
        opened_at=OPENED_AT,
        leaves=(SignedLeaf(0, leaf, 120, sign_digest(KEYS[0], digest)),),
        history=history(),
        openings=openings(),
        commitments=(SignedScoreCommitment(1, commitment, sign_digest(KEYS[1], signed)),),
        reveals=(score_vector(),),
    )


def outcome() -> Outcome:
    measures = (("base_distance", 70000), ("noise", 65536))
    return Outcome(
        federation=FEDERATION,
        round=7,
        base_model=keccak(b"base"),
        evidence=evidence().hash(),
        verdicts=(
            Verdict(0, Reason.ADMITTED, 58982, 65536, measures, HEARD[0]),
            Verdict(1, Reason.FAULT),
            Verdict(2, Reason.OUTLIER, lower_median(HEARD[1]), 0, measures, HEARD[1]),
            Verdict(3, Reason.QUARANTINED),
        ),
        model=model(),
        reputations=(*_reputations(),),
        depth=DEPTH,
        drift=Drift(1, 1, False),
        stabilised=65123,
        aggregation=Aggregation("covariance-filter", 1, True),
        scorers=(
            Scorer(0, Conduct.HEARD, 2, 655),
            Scorer(1, Conduct.FAULT),
            Scorer(2, Conduct.COLLUSION, 0, 70000),
            Scorer(3, Conduct.UNREVEALED),
        ),
    )


def leaf_vectors() -> dict[str, Any]:
    return {
        "chain_id": FEDERATION.chain_id,
        "contract": to_hex(FEDERATION.contract),
        "leaves": [
            {
                "round": o.round,
                "index": o.index,
                "base_model": to_hex(o.base_model),
                "update_hash": to_hex(o.update_hash),
                "n_samples": o.n_samples,
                "schema": to_hex(o.schema),
                "salt": to_hex(o.salt),
                "leaf": to_hex(o.leaf(FEDERATION)),
            }
            for o in openings()
        ],
    }


def score_vectors() -> dict[str, Any]:
    vector = score_vector()
    return {
        "chain_id": FEDERATION.chain_id,
        "contract": to_hex(FEDERATION.contract),
        "round": vector.round,
        "index": vector.index,
        "scores": list(vector.scores),
        "salt": to_hex(vector.salt),
        "bytes": to_hex(vector.to_bytes()),
        "commitment": to_hex(vector.commitment(FEDERATION)),
    }


def reputation_vectors() -> dict[str, Any]:
    rows = _reputations()
    medians = [lower_median(heard) if heard else None for heard in (*HEARD, ())]
    results = [result_hash(*pair) for pair in zip(medians, (*HEARD, ()), strict=True)]
    return {
        "depth": DEPTH,
        "rows": [r.document() for r in rows],
        "leaves": [to_hex(r.leaf(i)) for i, r in enumerate(rows)],
        "values": [[r.trainer.value, r.validator.value] for r in rows],
        "root": to_hex(reputation_tree(rows, DEPTH).root),
        "certified": {
            "medians": medians,
            "heard": [list(heard) for heard in (*HEARD, ())],
            "results": [to_hex(result) for result in results],
            "leaves": [to_hex(r.leaf(i, x)) for i, (r, x) in enumerate(zip(rows, results, strict=True))],
            "root": to_hex(reputation_tree(rows, DEPTH, results).root),
        },
        "trajectories": {name: _trajectory(schedule) for name, schedule in SCHEDULES.items()},
    }


def _trajectory(schedule: tuple[tuple[str, int], ...]) -> dict[str, Any]:
    """Return "a b R influence" of a trainer after every round, from zero evidence."""
    node, rows = NEWCOMER, []
    for verdict, rounds in schedule:
        if verdict == "registers again":
            node = NEWCOMER
            continue
        for _ in range(rounds):
            node = train_step(node, Reason(verdict), QUALITY, len(rows) + 1)
            row = (node.trainer.a, node.trainer.b, node.trainer.value, influence(node))
            rows.append(" ".join(map(str, row)))
    return {"quality": QUALITY, "schedule": [list(part) for part in schedule], "rounds": rows}


def change_vectors() -> dict[str, Any]:
    changes = (change(), Change(keccak(b"next configuration"), 65535, (7,)))
    return {
        "changes": [
            {
                "config_hash": to_hex(c.config_hash),
                "min_updates": c.min_updates,
                "committee": list(c.committee),
                "indices": list(c.indices),
                "addresses": [to_hex(address) for address in c.addresses],
                "bytes": to_hex(c.to_bytes()),
                "change_hash": to_hex(c.hash()),
            }
            for c in changes
        ]
    }


def merkle_vectors() -> dict[str, Any]:
    trees = []
    for depth, positions in ((0, ()), (0, (0,)), (1, (1,)), (3, (0, 3, 5)), (4, tuple(range(16)))):
        leaves = {i: keccak(b"leaf" + bytes([i])) for i in positions}
        tree = merkle.build_tree(leaves, depth)
        trees.append(
            {
                "depth": depth,
                "leaves": {str(i): to_hex(leaf) for i, leaf in leaves.items()},
                "root": to_hex(tree.root),
                "proofs": [
                    {
                        "index": i,
                        "leaf": to_hex(leaves.get(i, EMPTY)),
                        "siblings": [to_hex(s) for s in tree.proof(i)],
                    }
                    for i in range(1 << depth)
                ],
            }
        )
    return {"trees": trees}


def transcript_vectors() -> dict[str, Any]:
    members = [address_of(key) for key in KEYS]
    registry = transcript.registry_hash(members)
    parts = [keccak(name) for name in (b"configuration", b"model", b"reputations")]
    steps: list[dict[str, Any]] = []
    t = transcript.genesis(FEDERATION, parts[0], registry, parts[1], parts[2])
    document = {
        "chain_id": FEDERATION.chain_id,
        "contract": to_hex(FEDERATION.contract),
        "members": [to_hex(m) for m in members],
        "registry": to_hex(registry),
        "config": to_hex(parts[0]),
        "model": to_hex(parts[1]),
        "reputations": to_hex(parts[2]),
        "genesis": to_hex(t),
        "steps": steps,
    }

    def step(after: bytes, kind: str, **fields: object) -> bytes:
        steps.append({"kind": kind, **fields, "transcript": to_hex(after)})
        return after

    root, leaf, scores = keccak(b"root"), keccak(b"forced leaf"), keccak(b"score root")
    a, b, c = keccak(b"manifest"), keccak(b"new model"), keccak(b"new reputations")
    t = step(Seal(1, root, 3).after(t), "seal", round=1, root=to_hex(root), n=3)
    t = step(Force(1, 2, leaf).after(t), "force", round=1, index=2, leaf=to_hex(leaf))
    t = step(Scores(1, scores).after(t), "scores", round=1, root=to_hex(scores))
    certified = Certify(1, a, b, c).after(t)
    hashes = {"manifest": to_hex(a), "model": to_hex(b), "reputations": to_hex(c)}
    t = step(certified, "certify", round=1, **hashes)
    for number, phase in enumerate(tuple(transcript.Phase)[:3], start=2):
        t = step(Abort(number, phase).after(t), "abort", round=number, phase=int(phase))
    for number, fault in enumerate(Fault, start=3):
        t = Dispute(number, fault, 1 << fault, a).after(t)
        step(t, "dispute", round=number, fault=int(fault), culprits=1 << fault, proof=to_hex(a))
    t = step(EpochOpening(10, 1, b).after(t), "epoch", round=10, epoch=1, change=to_hex(b))
    return document


def tail_vectors() -> dict[str, Any]:
    every = (
        Seal(7, keccak(b"root"), 2),
        *history(),
        Dispute(0, Fault.WRONG_MEDIAN, 0b1011, keccak(b"leaf")),
        Abort(7, transcript.Phase.DISPUTED),
        EpochOpening(8, 1, change().hash()),
    )
    t = OPENED_AT
    for step in every:
        t = step.after(t)
    steps = [{name: _spell(getattr(x, name)) for name in ("kind", *x.__match_args__)} for x in every]
    return {"before": to_hex(OPENED_AT), "steps": steps, "tail": to_hex(tail_of(every)), "after": to_hex(t)}


def _spell(value: int | bytes) -> int | str:
    return to_hex(value) if isinstance(value, bytes) else int(value)


def decision_vectors() -> dict[str, Any]:
    owner = address_of(KEYS[1])
    subjects = {"EpochChange": {"change": to_hex(change().hash())}, "OwnerChange": {"owner": to_hex(owner)}}
    digests = {
        "EpochChange": typed_data.change_digest(FEDERATION, 2, 5, change().hash()),
        "OwnerChange": typed_data.owner_digest(FEDERATION, 2, 5, owner),
    }
    return {
        "chain_id": FEDERATION.chain_id,
        "contract": to_hex(FEDERATION.contract),
        "decisions": [
            {"type": name, "message": {"epoch": 2, "nonce": 5, **subjects[name]}, "digest": to_hex(digest)}
            for name, digest in digests.items()
        ],
    }


def typed_data_vectors() -> dict[str, Any]:
    leaf, commitment = keccak(b"a leaf"), keccak(b"a commitment")
    digests = {
        "Leaf": typed_data.leaf_digest(FEDERATION, 7, 2, leaf, OPENED_AT, 120),
        "Receipt": typed_data.receipt_digest(FEDERATION, 7, 2, leaf, OPENED_AT),
        "ScoreCommitment": typed_data.score_commitment_digest(FEDERATION, 7, 2, commitment, SEALED_AT),
        "Certificate": typed_data.certificate_digest(FEDERATION, 7, SEALED_AT),
    }
    message = {"round": 7, "index": 2}
    sealed = {"transcript": to_hex(SEALED_AT)}
    opened = {"transcript": to_hex(OPENED_AT)}
    messages = {
        "Leaf": {**message, "leaf": to_hex(leaf), **opened, "deadline": 120},
        "Receipt": {**message, "leaf": to_hex(leaf), **opened},
        "ScoreCommitment": {**message, "commitment": to_hex(commitment), **sealed},
        "Certificate": {"round": 7, **sealed},
    }
    return {
        "chain_id": FEDERATION.chain_id,
        "contract": to_hex(FEDERATION.contract),
        "domain_separator": to_hex(typed_data.domain_separator(FEDERATION)),
        "key": to_hex(KEYS[0]),
        "address": to_hex(address_of(KEYS[0])),
        "statements": [
            {
                "type": name,
                "message": messages[name],
                "digest": to_hex(digest),
                "signature": to_hex(sign_digest(KEYS[0], digest)),
            }
            for name, digest in digests.items()
        ],
    }


def payload_vectors() -> dict[str, Any]:
    payload = encode_update(update())
    return {
        "schema": to_hex(update().schema),
        "base_model": to_hex(update().base_model),
        "family": to_hex(update().family),
        "n_samples": update().n_samples,
        "s2": update().s2,
        "residual": update().residual,
        "exponents": list(update().exponents),
        "upper": list(update().upper),
        "z": list(update().z),
        "bits": update().bits,
        "drift": update().drift,
        "payload": to_hex(payload),
        "update_hash": to_hex(keccak(payload)),
    }


def predictions() -> PredictionsUpdate:
    return PredictionsUpdate(
        schema=keccak(b"probe"),
        base_model=keccak(b"base"),
        family=family_tag("family"),
        n_samples=60,
        precision=((1 << 24) - 1) << 7,
        exponent=-3,
        values=(4095, -4096, 0, 1, -1),
        bits=13,
    )


def predictions_vectors() -> dict[str, Any]:
    sent = predictions()
    payload = encode_predictions(sent)
    return {
        "schema": to_hex(sent.schema),
        "base_model": to_hex(sent.base_model),
        "family": to_hex(sent.family),
        "n_samples": sent.n_samples,
        "precision": sent.precision,
        "exponent": sent.exponent,
        "values": list(sent.values),
        "bits": sent.bits,
        "drift": sent.drift,
        "payload": to_hex(payload),
        "update_hash": to_hex(keccak(payload)),
    }


def model_vectors() -> dict[str, Any]:
    models = (model(), genesis_model(keccak(BASIS), 3, 1 << 30, 40, 30))
    return {
        "models": [
            {
                "schema": to_hex(m.schema),
                "kind": INFORMATION,
                "contributors": m.contributors,
                "theta_scale": m.theta.scale,
                "theta": [str(v) for v in m.theta.values],
                "precision_scale": m.precision.scale,
                "precision": [str(v) for v in m.precision.values],
                "bytes": to_hex(encode_model(m)),
                "model_hash": to_hex(m.hash()),
            }
            for m in models
        ]
    }


def document_vectors() -> dict[str, Any]:
    manifest: Manifest = outcome().manifest()
    named = {"configuration": configuration(), "evidence": evidence(), "manifest": manifest}
    rows = {name: {"text": d.to_bytes().decode(), "hash": to_hex(d.hash())} for name, d in named.items()}
    return {**rows, "schema": to_hex(configuration().schema)}


RISK_BASIS = RiskBasis(
    outcome="failed",
    encodings=(
        Encoding("sensors", "window", {"statistics": ["last"], "window": "7 days"}),
        Encoding("photos", "image", {"dimensions": 1}, "sha256:" + keccak(b"weights").hex()),
    ),
    columns=(
        Column("sensors", "vibration.last", "-0.25", "1.5e-3", log_shift="0.1"),
        Column("photos", "embedding.0", "0", "2", shape=Shape.DEVIATION, group=1),
    ),
    horizon="30 days",
    every="10 days",
    intervals=2,
)
STEPS = (
    (100, 12, ONE, (3, 1, 0, 0, 2, 1, 0, 1, 1, 2), (700, -300, 90, -900)),
    (120, 15, ONE, (4, -1, 1, 0, 3, 0, 1, 2, 0, 3), (1100, -200, -50, -1500)),
    (900, 99, ONE, (9, 2, -1, 1, 8, 1, 1, 5, 2, 7), (2300, -900, 100, -3800)),
    (110, 9, ONE // 2, (3, 0, 0, 1, 4, -1, 0, 2, 1, 2), (500, -600, 40, -1000)),
    (100, 70, -ONE, (4, 1, 1, -1, 2, 0, 0, 1, 0, 3), (-900, 300, 10, 1400)),
    (100, 4, GATED, (2, 0, 1, 0, 2, 0, 0, 1, 0, 1), (300, -100, 0, -800)),
    (60, 8, GATED, (2, 1, 0, 0, 2, 1, 1, 1, 0, 7), (300, 100, 0, -900)),
)
"""By index: cases, events, the committee's score, R, and z in 256ths. 2 claims more than its cap, 3 keeps
half of its weight, 4 contradicts, 5 has too few events, and 6 more information than its cases can give."""


def risk_configuration() -> FederationConfig:
    usual = configuration()
    return replace(
        usual,
        basis=RISK_BASIS.to_bytes(),
        width=RISK_BASIS.width,
        depth=3,
        committee=(0, 1, 2, 3),
        gates=replace(usual.gates, stale_rounds=0, copy_memory=1, twin_distance=16, score_floor=-ONE // 2),
        prior=1 << 20,
        aggregation=Aggregation(hostile=1),
        exchange=Exchange.NEWTON,
    )


def risk_base() -> GlobalModel:
    theta = FixedVector(tuple(value << 36 for value in (19, -5, 9, -33)), 40)
    return replace(risk_configuration().genesis_model(), contributors=4, theta=theta)


def newton_update(index: int, claimed: int | None = None) -> NewtonUpdate:
    cases, events, _, upper, z = STEPS[index]
    cases = claimed or cases
    information = Update(
        schema=RISK_BASIS.hash(),
        base_model=risk_base().hash(),
        family=family_tag("logistic"),
        n_samples=cases,
        s2=1 << 32,
        residual=0,
        exponents=(7, 7, 7, 7),
        upper=tuple(value << 7 for value in upper),
        z=tuple(value // 2 for value in z),
        bits=12,
    )
    bins = (RiskBin(cases // 4, 1, 1311), RiskBin(cases - cases // 4, events - 1, 14418))
    said = Validation(54000, 20000, 49000, 24000, bins) if index else None
    votes, absent = (ONE << index, ONE * (9 - index)), (1,) if index == 1 else ()
    summary = Summary(events, cases - events, votes, ONE + 1000 * index, absent, said)
    return NewtonUpdate.of(information, summary)


def newton_vectors() -> dict[str, Any]:
    named = {"basis": RISK_BASIS, "configuration": risk_configuration()}
    rows = {name: {"text": d.to_bytes().decode(), "hash": to_hex(d.hash())} for name, d in named.items()}
    payloads = [
        {
            "summary": sent.summary.to_bytes().decode(),
            "information": to_hex(encode_update(sent)),
            "payload": to_hex(encode_newton(sent)),
            "update_hash": to_hex(keccak(encode_newton(sent))),
        }
        for sent in map(newton_update, (0, 1))
    ]
    return {**rows, "payloads": payloads}


def risk_round(rules: int | None = None) -> RoundInput:
    """Round 7 of a risk federation; under named `rules`, member 2 claims more cases than even these count."""
    config, base = replace(risk_configuration(), rules=rules), risk_base()
    cases = [9000 if rules and index == 2 else step[0] for index, step in enumerate(STEPS)]
    payloads = [encode_newton(newton_update(*member)) for member in enumerate(cases)]
    opened = tuple(
        Opening(7, i, base.hash(), keccak(payload), cases[i], config.schema, keccak(b"salt %d" % i))
        for i, payload in enumerate(payloads)
    )
    shown = _unsigned(config, opened, (*(step[2] for step in STEPS), NOT_HELD))
    by_hash = {keccak(payload): payload for payload in payloads}
    return RoundInput(config, base, (GENESIS_REPUTATION,) * len(STEPS), shown, by_hash, ())


def _unsigned(
    config: FederationConfig, opened: tuple[Opening, ...], scores: tuple[int, ...]
) -> RoundEvidence:
    """The evidence of round 7; deciding it reads no signature, so these are zeros."""
    unsigned = bytes(65)
    reveals = tuple(ScoreVector(7, i, scores, keccak(b"score salt")) for i in config.committee)
    return RoundEvidence(
        federation=FEDERATION,
        round=7,
        opened_at=OPENED_AT,
        leaves=tuple(SignedLeaf(o.index, o.leaf(FEDERATION), 120, unsigned) for o in opened),
        history=(),
        openings=opened,
        commitments=tuple(
            SignedScoreCommitment(r.index, r.commitment(FEDERATION), unsigned) for r in reveals
        ),
        reveals=reveals,
    )


def risk_round_vectors(rules: int | None = None) -> dict[str, Any]:
    given = risk_round(rules)
    decided = decide(given)
    return {
        "configuration": given.config.to_bytes().decode(),
        "base_model": to_hex(encode_model(given.base)),
        "reputations": [r.document() for r in given.reputations],
        "evidence": given.evidence.to_bytes().decode(),
        "payloads": [to_hex(payload) for payload in given.payloads.values()],
        "model": to_hex(encode_model(decided.model)),
        "manifest": decided.manifest().to_bytes().decode(),
        "manifest_hash": to_hex(decided.manifest().hash()),
    }


MODEL_SHARDS = ((0, 127, -128), (128, -1), (-32769, 5), (1 << 44, -1 << 44))
DIFFERENCES = {
    "zero": (5, {}),
    "dense": (3, {0: 4, 1: -512, 2: 12}),
    "wide": (3, {0: 129, 2: -3}),
    "sparse": (600, {3: 6, 255: -2, 512: 1 << 40, 599: -1 << 39}),
}
"""The size of a shard, and its values that are not zero by position."""


def shard_vectors() -> dict[str, Any]:
    differences = {}
    for name, (size, known) in DIFFERENCES.items():
        shard = encode_difference(np.array([known.get(place, 0) for place in range(size)]))
        differences[name] = {"size": size, "values": [*map(list, known.items())], "shard": to_hex(shard)}
    models = [{"values": values, "shard": to_hex(encode_shard(np.array(values)))} for values in MODEL_SHARDS]
    return {"models": models, "differences": differences}


def network_round(rule: str) -> tuple[RoundInput, dict[bytes, bytes]]:
    """Round 7 of a network and its shards; member 4 is one model late, 5 is clipped, and 6 flips its sign."""

    def drawn(seed: str, most: int) -> Any:
        values = [int.from_bytes(keccak(f"{seed} {k}".encode())) % (2 * most + 1) - most for k in range(51)]
        return np.array([*values, 0])

    def stored(parts: list[bytes]) -> tuple[bytes, ...]:
        shards.update({keccak(part): part for part in parts})
        return tuple(map(keccak, parts))

    shards: dict[bytes, bytes] = {}
    tensors = Tensor("weight", (6, 8)), Tensor("bias", (3,), "float16"), Tensor("batches", (), "int64")
    initial = stored([*map(encode_shard, np.split(drawn("model", 1 << 20), [32]))])
    basis, before, of_risk = (
        NetworkBasis(tensors, initial, 32),
        keccak(b"earlier model"),
        risk_configuration(),
    )
    gates = replace(
        of_risk.gates, stale_rounds=2, stale_discount=ONE // 2, norm_bound=16 * ONE, trace_cap=2 * ONE
    )
    config = replace(
        of_risk,
        basis=basis.to_bytes(),
        width=basis.size,
        depth=3,
        gates=gates,
        aggregation=Aggregation(rule),
        exchange=Exchange.VECTOR,
        training=Training(),
    )
    base, payloads, opened = config.genesis_model(), {}, []
    for index in range(7):
        values = (drawn("shared", 80) + drawn(f"member {index}", 40)) * {5: 512, 6: -64}.get(index, 64)
        named, start = (
            stored([*map(encode_difference, np.split(values, [32]))]),
            before if index == 4 else base.hash(),
        )
        payload = encode_vector(VectorUpdate(config.schema, start, 50 + 10 * index, basis.size, named))
        payloads[keccak(payload)], salt = payload, keccak(b"salt %d" % index)
        opened.append(Opening(7, index, start, keccak(payload), 50 + 10 * index, config.schema, salt))
    shown = _unsigned(config, tuple(opened), (*[ONE // 10] * 7, NOT_HELD))
    given = RoundInput(config, base, (GENESIS_REPUTATION,) * 7, shown, payloads, (), earlier=(before,))
    return replace(given, shard=shards.__getitem__), shards


def network_round_vectors() -> dict[str, Any]:
    given, shards = network_round(str(NETWORK_RULES[0]))
    outcomes = {str(rule): decide(network_round(str(rule))[0]) for rule in NETWORK_RULES}
    return {
        "configuration": given.config.to_bytes().decode(),
        "base_model": to_hex(encode_model(given.base)),
        "earlier": [*map(to_hex, given.earlier)],
        "reputations": [r.document() for r in given.reputations],
        "evidence": given.evidence.to_bytes().decode(),
        "payloads": [*map(to_hex, given.payloads.values())],
        "shards": [*map(to_hex, shards.values())],
        "by_rule": {
            rule: {
                "model": to_hex(encode_model(decided.model)),
                "shards": [*map(to_hex, decided.shards)],
                "manifest": decided.manifest().to_bytes().decode(),
            }
            for rule, decided in outcomes.items()
        },
    }


def _numbers(blocks: tuple[Block, ...], seed: str, members: int = 1) -> tuple[int, ...]:
    """Return what so many members could send together; number k follows from the hash of "seed k"."""
    limits = [members * block.radius // isqrt(2 * block.size) for block in blocks for _ in range(block.size)]
    return tuple(
        int.from_bytes(keccak(f"{seed} {k}".encode())) % (2 * most + 1) - most
        for k, most in enumerate(limits)
    )


def secure_configurations() -> dict[str, FederationConfig]:
    """Return a configuration for each way from a total to a model."""
    risk = replace(risk_round().config, committee=(0, 1, 2, 3), min_updates=3)
    forecast = replace(
        risk, exchange=Exchange.INFORMATION, basis=canonical_json({"target": {"lags": [1, 7]}}), width=3
    )
    basis = RiskBasis.from_bytes(risk.basis)
    first = basis.columns[0]

    def of_risk(privacy: SecureSum, **changes: Any) -> FederationConfig:
        changed = replace(basis, **changes)
        return replace(risk, basis=changed.to_bytes(), width=changed.width, privacy=privacy)

    wide = tuple(replace(first, feature=f"x{k}") for k in range(69))
    ranges, noise = (replace(first, coarse=True), *basis.columns[1:]), Noise("3", "1e-6", 1 << 19)
    start = (ONE // 2, ONE // 4, 0, ONE, ONE // 2, 0, ONE, 0, ONE)
    return {
        "risk": of_risk(SecureSum(batches=3, shared_units=True), columns=ranges),
        "hazard": of_risk(SecureSum(repeats=4), horizon="20", every="20", intervals=3, ridge="2.5e-1"),
        "sketch": of_risk(SecureSum(), columns=wide),
        "noise": of_risk(SecureSum(batches=3, noise=noise)),
        "noisy hazard": of_risk(SecureSum(batches=2, noise=noise), horizon="20", every="20", intervals=3),
        "forecast": replace(forecast, privacy=SecureSum(start=start)),
        "forecast without a start": replace(forecast, privacy=SecureSum()),
    }


def secure_sum_vectors() -> dict[str, Any]:
    config, holders = secure_configurations()["risk"], tuple(map(address_of, KEYS))
    base = config.genesis_model()
    terms = batch_terms(config, FEDERATION, 2, holders, base, None)
    updates = [_numbers(terms.blocks, f"member {member}") for member in range(3)]
    dealings = [secagg.deal(terms, i, update, keccak(b"seed")) for i, update in enumerate(updates)]
    entries = [encode_entry(Entry(base.hash(), 20, terms.hash(), (), one.public)) for one in dealings]
    parts = [
        secagg.add_shares(terms, shares) for shares in zip(*(one.shares for one in dealings), strict=True)
    ]
    total, blinding = secagg.open_sum(terms, dict(enumerate(parts)))
    roster = opened_sum.roster_hash([*enumerate(map(keccak, entries))])
    return {
        "chain_id": FEDERATION.chain_id,
        "contract": to_hex(FEDERATION.contract),
        "batch": 2,
        "config_hash": to_hex(config.hash()),
        "base_model": to_hex(base.hash()),
        "holders": [*map(to_hex, holders)],
        "blocks": [[block.size, block.radius] for block in terms.blocks],
        "terms": to_hex(terms.hash()),
        "generators_x": [to_hex(generator(k)[1:33]) for k in range(3)],
        "updates": updates,
        "entries": [*map(to_hex, entries)],
        "roster": to_hex(roster),
        "parts": [*map(to_hex, parts)],
        "total": total,
        "blinding": to_hex(blinding),
        "roster_digest": to_hex(opened_sum.roster_digest(FEDERATION, terms.hash(), roster)),
        "part_digest": to_hex(opened_sum.part_digest(FEDERATION, terms.hash(), roster, parts[0])),
        "key_digest": to_hex(opened_sum.key_digest(FEDERATION, terms.hash(), keccak(b"key"))),
    }


def secure_steps(
    name: str, config: FederationConfig
) -> Iterator[tuple[tuple[Block, ...], OpenedTotal, Outcome]]:
    """Yield blocks, total and outcome of a federation's first sums."""
    base, last, cases = config.genesis_model(), None, (21, 16, 40, 9)
    for batch in range(1, 3 if name == "sketch" else 5):
        blocks = batch_terms(config, FEDERATION, batch, tuple(map(address_of, KEYS)), base, last).blocks
        opened = OpenedTotal(
            _numbers(blocks, f"{name} {batch}", len(cases)), len(cases), cases, ((),) * len(cases)
        )
        nothing = RoundEvidence(FEDERATION, batch, EMPTY, (), (), (), (), ())
        given = RoundInput(config, base, (NEWCOMER,) * len(cases), nothing, {}, (), batch=batch, last=last)
        outcome = conclude(given, VerifiedSum((0, 1, 2, 3), opened, {}))
        yield blocks, opened, outcome
        base, last = outcome.model, outcome.manifest()


def secure_step_vectors() -> dict[str, Any]:
    return {
        name: {
            "configuration": config.to_bytes().decode(),
            "sums": [
                {
                    "blocks": " ".join(f"{block.size}:{block.radius}" for block in blocks),
                    "total": " ".join(map(str, opened.total)),
                    "cases": " ".join(map(str, opened.cases)),
                    "model_hash": to_hex(outcome.model.hash()),
                    "fit": outcome.fit and canonical_json(outcome.fit.document()).decode(),
                    "sums": outcome.sums and outcome.sums.to_bytes().decode(),
                }
                for blocks, opened, outcome in secure_steps(name, config)
            ],
        }
        for name, config in secure_configurations().items()
    }


def descent_configurations() -> dict[str, FederationConfig]:
    """Return a configuration of a fit by descent for each kind of intercepts."""
    privacy = SecureSum(batches=1, rows=1, steps=3)
    risk = replace(risk_round(7).config, min_updates=3, theta_scale=30, privacy=privacy)
    bases = {
        "one outcome": replace(RISK_BASIS, horizon="", every="", intervals=1),
        "intervals": replace(RISK_BASIS, intervals=3, ridge="2.5e-1"),
        "knots": replace(RISK_BASIS, intervals=2, knots=(2, 8), ridge="0"),
        "knots and intervals": replace(RISK_BASIS, intervals=6, knots=(2, 8, 16)),
    }
    return {name: replace(risk, basis=basis.to_bytes(), width=basis.width) for name, basis in bases.items()}


DESCENT_CASES = (21, 16, 400, 9, 30)
DESCENT_VOTES = (
    [(ONE + 9000 * member, ONE + member) for member in range(5)],
    [(12,), (9,), (-20,), (14,), (-6,)],
    [(2 * ONE - 9000 * member, 3 * ONE) for member in range(5)],
    [(12,), (-64,), (0,), (32,), (-4,)],
    [(3 * ONE + member, ONE) for member in range(5)],
    [(16,), (0,), (0,), (16,), (-24,)],
    [()] * 5,
    [()] * 5,
)
"""By sum and member: 2 is rejected, then 1. 4 fails the third test, and stays as a sum needs three."""


def descent_steps(name: str, config: FederationConfig) -> Iterator[dict[str, Any]]:
    """Yield what goes into each sum of a fit, and what follows from it."""
    before = BatchStart.of(config, config.genesis_model(), None)
    for batch, votes in enumerate(DESCENT_VOTES, 1):
        roster, blocks = standing(before).members or (0, 1, 2, 3, 4), DESCENT.blocks(before)
        assert DESCENT.own_blocks is not None
        claims = [DESCENT.nearness(before, member, votes[member]) for member in roster]
        own = [DESCENT.own_blocks(before, member, votes[member]) for member in roster]
        totals = (_numbers(its, f"{name} {batch} {member}") for member, its in zip(roster, own, strict=True))
        opened = OpenedTotal(
            total=tuple(map(sum, zip(*totals, strict=True))),
            members=len(roster),
            cases=tuple(DESCENT_CASES[member] for member in roster),
            votes=tuple(votes[member] for member in roster),
            roster=roster,
            commitments=tuple(b"\x02" + generator(member)[1:33] for member in roster),
        )
        result = DESCENT.advance(before, opened)
        assert result.descent is not None
        yield {
            "blocks": " ".join(f"{block.size}:{block.radius}" for block in blocks),
            "radii": [" ".join(str(block.radius) for block in its) for its in own],
            "nearness": " ".join(str(claim.radius) for claim in claims if claim),
            "roster": " ".join(map(str, roster)),
            "cases": " ".join(map(str, opened.cases)),
            "votes": json.dumps(opened.votes),
            "total": " ".join(map(str, opened.total)),
            "model_hash": to_hex(result.model.hash()),
            "fit": result.fit and canonical_json(result.fit.document()).decode(),
            "descent": canonical_json(result.descent.document()).decode(),
        }
        before = replace(before, base=result.model, sums=replace(before.sums, descent=result.descent))


def descent_vectors() -> dict[str, Any]:
    terms, values = secagg.Terms(keccak(b"context"), (Block(4, 1000),), 4), (300, -200, 7, -9)
    dealing = secagg.deal(terms, 2, values, keccak(b"seed"))
    _, blinding = secagg.open_sum(terms, dict(enumerate(dealing.shares)))
    claim = Nearness(dealing.public[:33], len(values), total=(1000, -700), radius=500)
    proof = secagg.prove_near(terms, 2, claim, values, blinding, keccak(b"seed"))
    return {
        "nearness": {
            "terms": to_hex(terms.hash()),
            "member": 2,
            "commitment": to_hex(claim.commitment),
            "size": claim.size,
            "total": claim.total,
            "radius": claim.radius,
            "entry_without_dealing": to_hex(encode_entry(Entry(EMPTY, 20, terms.hash(), (-3,), b"", proof))),
        },
        "fits": {
            name: {"configuration": config.to_bytes().decode(), "sums": [*descent_steps(name, config)]}
            for name, config in descent_configurations().items()
        },
    }


def study_vectors() -> dict[str, Any]:
    """A proposal, two approvals, the start and a later answer, each with its signature; and the charter."""
    proposal = StudyProposal(
        federation=FEDERATION,
        name="sepsis-2",
        purpose='Überleben nach Sepsis, "28 Tage".',
        task="statistics",
        settings='{"name":"sepsis-2","task":"statistics"}',
        planned=keccak(b"planned"),
        invited=tuple(map(address_of, KEYS[:3])),
        least=2,
        time=1_750_000_000,
        deadline=1_751_209_600,
        block_millis=250,
        is_embedded=True,
        predecessor=keccak(b"predecessor"),
    )

    def sign(member: int, document: StudyProposal | Answer | Start) -> bytes:
        return sign_digest(KEYS[member], study_digest(FEDERATION, document))

    def answer(member: int, number: int, stance: Stance, **more: Any) -> SignedAnswer:
        author, time = address_of(KEYS[member]), proposal.time + 60 * number
        said = Answer(
            proposal=proposal.hash(), author=author, number=number, stance=stance, time=time, **more
        )
        return SignedAnswer(said, sign(member, said))

    signed = SignedProposal(proposal, sign(0, proposal))
    approvals = tuple(
        answer(member, 1, Stance.APPROVE, stake=DeclaredSize(64 << member)) for member in (0, 2)
    )
    contract = keccak(b"study")[-20:]
    start = Start(
        proposal=proposal.hash(), approvals=approvals, contract=contract, block=9, time=1_750_000_090
    )
    documents = {
        "proposal": signed,
        "approval": approvals[1],
        "leave": answer(2, 2, Stance.LEAVE, reason="no staff"),
        "start": SignedStart(start, sign(0, start)),
        "charter": Charter(signed, approvals),
    }
    return {
        name: {"text": one.to_bytes().decode(), "hash": to_hex(one.hash())} for name, one in documents.items()
    }


def intersection_vectors() -> dict[str, Any]:
    """Three users, and a hospital with two of them. Hashes stand in for randomness, and there is no noise."""
    users, patients, outcomes = [b"ann", b"bob", b"cid"], [b"ann", b"bob", b"dee"], [1, 0, 1]
    rows = np.arange(3 * layout.DIRECTIONS, dtype=np.int64).reshape(3, -1) - 30
    sizes, log_odds = [4, 4], [-2.5, 0.0625, 1.0]
    context, secret, seal, model_hash = map(keccak, (b"context", b"secret", b"seal", b"model"))
    draws = (keccak(b"draw %d" % number) for number in count())
    with (
        patch("secrets.token_bytes", lambda size: next(draws)[:size]),
        patch("secrets.randbelow", lambda bound: int.from_bytes(next(draws)) % bound),
        patch("ledgerfed.tasks.linked.exchange.reply.draw_noise", lambda _, numbers: [0] * numbers),
    ):
        keys = ServiceKeys.generate()
        table = encrypt_table(context, keys, users, rows, seal)
        ids = blind_ids(secret, patients, sizes[1])
        answers = answer_ids(keys, {1: ids}, sizes)
        answered = read_answers(secret, ids, answers, 1, sizes)
        plan = MessagePlan(layout.PROTOCOL, layout.STEPS, "3", "0.000001")
        reply = make_reply(read_table(table), answered, patients, outcomes, plan)
    scores = seal_scores(keys, summarize_fit(model_hash, [1], -0.25), users, log_odds)
    pinned = {
        "context": context,
        "secret": secret,
        "seal": seal,
        "model_hash": model_hash,
        "keys": keys.to_bytes(),
        "table_body_hash": keccak(table.body),
        "table_part_hash": keccak(table.parts[0]),
        "reply_body": reply.body,
    }
    for name, content in {"ids": ids, "answers": answers, "scores": scores}.items():
        pinned |= {f"{name}_body": content.body, f"{name}_part": content.parts[0]}
    return {
        "users": [name.decode() for name in users],
        "patients": [name.decode() for name in patients],
        "outcomes": outcomes,
        "rows": rows.tolist(),
        "sizes": sizes,
        "log_odds": log_odds,
        **{name: to_hex(data) for name, data in pinned.items()},
    }


def _reputations() -> tuple[Reputation, ...]:
    return (
        GENESIS_REPUTATION,
        Reputation(Evidence(0, 0), Evidence(0, 0)),
        Reputation(Evidence(65537 * 16 - 1, 1), Evidence(2, (16 * 65536 + 1) * 32 - 1)),
        Reputation(Evidence(12, 34), Evidence(56, 78), 4_294_967_295),
    )


VECTORS: dict[str, Callable[[], dict[str, Any]]] = {
    "leaf": leaf_vectors,
    "score_commitment": score_vectors,
    "reputation": reputation_vectors,
    "change": change_vectors,
    "merkle": merkle_vectors,
    "transcript": transcript_vectors,
    "tail": tail_vectors,
    "typed_data": typed_data_vectors,
    "decisions": decision_vectors,
    "payload": payload_vectors,
    "predictions": predictions_vectors,
    "model": model_vectors,
    "documents": document_vectors,
    "newton": newton_vectors,
    "risk_round": risk_round_vectors,
    "risk_round_7": lambda: risk_round_vectors(7),
    "shards": shard_vectors,
    "network_round": network_round_vectors,
    "secure_sum": secure_sum_vectors,
    "secure_steps": secure_step_vectors,
    "descent": descent_vectors,
    "study": study_vectors,
    "intersection": intersection_vectors,
}


def main() -> None:
    for name, make in VECTORS.items():
        text = json.dumps(make(), indent=1, sort_keys=True)
        (HERE / f"{name}.json").write_text(text + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
