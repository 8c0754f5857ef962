"""A simulated federation whose members send real updates, which a quorum judges by the rules."""

from __future__ import annotations

from dataclasses import replace
from random import Random
from typing import Any

from ledgerfed.audit.contract import contract_code_hash
from ledgerfed.audit.history import ChainHead, FederationHistory
from ledgerfed.consensus import RoundInput, decide
from ledgerfed.consensus.history import past_updates
from ledgerfed.errors import VerificationError
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.manifest import Manifest, Outcome
from ledgerfed.protocol.payload import Update
from ledgerfed.protocol.replay import FederationState, apply
from ledgerfed.protocol.replay.events import LedgerEvent
from ledgerfed.protocol.reputation import Evidence, Reputation
from ledgerfed.protocol.round_limits import Windows
from ledgerfed.protocol.score import ONE
from support.chain.generated_blocks import on_a_chain
from support.consensus.gate_limits import limits
from support.federations.simulated_federation import SimulatedFederation, configuration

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
        last = Manifest.from_bytes(self.blobs[now.certified[-1].manifest]) if now.certified else None
        rules = self.decides_by or said.config
        return decide(RoundInput(rules, *given, last=last, shard=self.blobs.__getitem__))

    @staticmethod
    def _after(state: FederationState, event: LedgerEvent) -> FederationState:
        try:
            return apply(state, event)
        except VerificationError:  # nobody refuses it here: a test asks who finds it
            return replace(state, transcript=getattr(event, "transcript", state.transcript))
