"""Small federations whose members send real updates, which a quorum judges by the rules.

`walked`: four nodes, an abort, a forced leaf, a copy. `eventful`: a certificate that fell, a dispute beside
the committee, an aborted dispute, an epoch in which nodes join, leave and change keys, another owner.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.audit.history import FederationHistory
from ledgerfed.audit.report import AuditReport
from ledgerfed.audit.trust import TrustInputs
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.score import ONE
from ledgerfed.protocol.transition import Fault
from support.histories.audited_federation import Walk
from support.histories.second_verifier import verify_bundle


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
