"""Small federations whose members send real updates, which a quorum judges by the rules.

`walked`: four nodes, an abort, a forced leaf, a copy. `eventful`: a certificate that fell, a dispute beside
the committee, an aborted dispute, an epoch in which nodes join, leave and change keys, another owner.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path
from random import Random
from typing import Any

import pytest
from support.gate_limits import limits
from support.generated_blocks import on_a_chain
from support.second_verifier import verify_bundle
from support.simulated_federation import SimulatedFederation, configuration

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.audit.contract import contract_code_hash
from ledgerfed.audit.history import ChainHead, FederationHistory
from ledgerfed.audit.report import AuditReport
from ledgerfed.audit.trust import TrustInputs
from ledgerfed.consensus import RoundInput, decide
from ledgerfed.consensus.history import past_updates
from ledgerfed.errors import VerificationError
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.configuration import FederationConfig, Windows
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.manifest import Outcome
from ledgerfed.protocol.payload import Update
from ledgerfed.protocol.reputation import Evidence, Reputation
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.transition import Fault
from ledgerfed.replay import FederationState, apply
from ledgerfed.replay.events import LedgerEvent

WIDTH = 3
EXPONENT = 8
TRUTH = (0.5, 0.3, -0.2)


def make_config() -> FederationConfig:
    return replace(
        configuration("four stations", committee=4, depth=3),
        basis=canonical_json({"target": {"lags": [1]}, "channels": ["weekend", "rain"]}),
        width=WIDTH,
        min_updates=2,
        windows=Windows(commit=10, force=4, score=10, certify=10, challenge=2),
        gates=limits(
            root_bound=ONE,
            norm_bound=4 * ONE,
            base_distance=64,
            copy_alignment_bits=12,
            copy_memory=2,
            twin_alignment_bits=12,
            outlier_factor=64 * ONE,
            sample_cap=4 * ONE,
        ),
        genesis_reputation=Reputation(Evidence(8 * ONE, 0), Evidence(8 * ONE, 0)),
        precision_scale=32,
    )


class Documents(dict[bytes, bytes]):
    """Blobs by hash, in memory."""

    def put(self, blob: bytes) -> bytes:
        self[keccak(blob)] = blob
        return keccak(blob)


class Walk(SimulatedFederation):
    """A federation that can be audited. It tells events that the contract would refuse, too.

    `decides_by` are the rules by which a colluding quorum decides.
    """

    late = True
    silent = frozenset()
    decides_by: FederationConfig | None = None

    def __init__(self, config: FederationConfig | None = None, **options: Any) -> None:
        super().__init__(Documents(), config=config or make_config(), **options)

    def update(self, node: int, round_number: int) -> Update:
        """Return an honest update: R about sqrt(n), z = R theta + unit noise."""
        random, unit = Random(f"{self.seed} {round_number} {node}"), 1 << EXPONENT
        rows = [
            [
                round(unit * (random.uniform(7, 12) if j == i else random.uniform(-3, 3)))
                for j in range(i, WIDTH)
            ]
            for i in range(WIDTH)
        ]
        z = (
            round(sum(m * TRUTH[i + k] for k, m in enumerate(row)) + unit * random.gauss(0, 1))
            for i, row in enumerate(rows)
        )
        return replace(
            super().update(node, round_number),
            family=keccak(b"node %d" % node)[:4],
            s2=1 << 30,
            exponents=(EXPONENT,) * WIDTH,
            upper=tuple(m for row in rows for m in row),
            z=tuple(z),
            bits=16,
        )

    def history(self) -> FederationHistory:
        """Return what an exporter tells, with the documents of the certificates that stand."""
        documents = [digest for part in self.standing.documents for digest in part]
        told = FederationHistory(
            federation=self.federation,
            config=self.config.to_bytes(),
            code_hash=contract_code_hash(self.config),
            events=tuple(self.log),
            head=ChainHead(self.head().number + 3, keccak(b"head"), self.now.transcript),
            blobs={digest: self.blobs[digest] for digest in documents},
            proofs={},
        )
        return on_a_chain(told)

    def _outcome(self, evidence: RoundEvidence) -> Outcome:
        now, said = self.now, self.standing
        past = past_updates(said.config, said.rounds, self.blobs, now.round)
        held = {opening.update_hash: self.blobs[opening.update_hash] for opening in said.openings}
        models = [now.genesis.model, *(done.model for done in now.certified)]
        given = (said.model, said.reputations, evidence, held, past, now.faulted, tuple(models[-2::-1]))
        return decide(RoundInput(self.decides_by or said.config, *given))

    @staticmethod
    def _after(state: FederationState, event: LedgerEvent) -> FederationState:
        try:
            return apply(state, event)
        except VerificationError:  # nobody refuses it here: a test asks who finds it
            return replace(state, transcript=getattr(event, "transcript", state.transcript))


def walk_three_rounds(seed: int = 0) -> Walk:
    """Round 1 is certified; round 2 times out after a seal; in 3 node 3 forces and node 2 copies node 1."""
    walk = Walk(seed=seed)
    walk.silent = {3}
    walk.run_round(signers=(0, 1, 3))

    walk.seal(absent=[3])
    walk.abort()

    own, shown = walk.update, walk.update(1, 1)
    copy = replace(shown, z=tuple(value + 5 for value in shown.z))
    walk.update = lambda node, number: copy if node == 2 else own(node, number)
    walk.silent = ()
    walk.run_round(forced=[3], signers=(0, 1, 2, 3))
    return walk


def eventful_moments(walk: Walk) -> Iterator[str]:
    """Walk five members through disputes and an epoch, and yield every moment.

    1: the certificate falls because node 3 signed two; decided again without it. 2: node 4, which is not on
    the committee, signed two leaves. 3: node 2 committed to two score vectors, too few are left, the round
    aborts. Then epoch 1 opens: 3 leaves, 2 has a new key, 5 joins, and another committee certifies round 4,
    and 5 too, inside the challenge window of 4.
    """
    walk.run_round(signers=(0, 1, 3))
    yield "certified"
    walk.dispute(3, Fault.TWO_CERTIFICATES, 1)
    yield "contested"
    walk.certify()

    walk.seal(absent=[3])
    walk.dispute(4)
    yield "beside"
    walk.score()
    walk.certify()

    gates, heir = replace(walk.config.gates, score_floor=-ONE // 4), keccak(b"another owner")[-20:]
    change = walk.change(joins=1, leaves=[3], rekeys=[2], committee=(0, 1, 2, 5), gates=gates)
    walk.propose(replace(change, min_updates=1))
    walk.propose_owner(heir)
    walk.accept_ownership(heir)
    walk.seal(absent=[3, 4])
    walk.score()
    walk.propose(change)
    yield "proposed"
    walk.dispute(2, Fault.TWO_COMMITMENTS)
    yield "aborted"
    walk.open_epoch()
    yield "opened"

    walk.run_round(signers=(1, 2, 5))
    yield "decided"
    walk.run_round(absent=[2, 4], signers=(0, 1, 2, 5))
    yield "last"


def walk_eventful(until: str = "last") -> Walk:
    """Return the walk at one of the `eventful_moments`."""
    walk = Walk(nodes=5)
    next(moment for moment in eventful_moments(walk) if moment == until)
    return walk


@pytest.fixture(scope="session")
def walked() -> Walk:
    return walk_three_rounds()


@pytest.fixture(scope="session")
def history(walked: Walk) -> FederationHistory:
    return walked.history()


@pytest.fixture(scope="session")
def begun() -> Callable[..., Walk]:
    return Walk


@pytest.fixture(scope="session")
def walk_three() -> Callable[..., Walk]:
    return walk_three_rounds


@pytest.fixture(scope="session")
def bundle(history: FederationHistory, tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("audit") / "federation.zip"
    write_bundle(history, path)
    return path


@pytest.fixture(scope="session")
def walk_events() -> Callable[..., Walk]:
    return walk_eventful


@pytest.fixture(scope="session")
def eventful() -> Walk:
    return walk_eventful()


@pytest.fixture(scope="session")
def eventful_bundle(eventful: Walk, tmp_path_factory: pytest.TempPathFactory) -> Path:
    path = tmp_path_factory.mktemp("audit") / "eventful.zip"
    write_bundle(eventful.history(), path)
    return path


@pytest.fixture
def verify(tmp_path: Path) -> Callable[..., AuditReport]:
    """Audits a history: `verify(history, trust)`."""

    def run(history: FederationHistory, trust: TrustInputs = TrustInputs()) -> AuditReport:  # noqa: B008
        write_bundle(history, tmp_path / "bundle.zip")
        return verify_bundle(tmp_path / "bundle.zip", trust)

    return run
