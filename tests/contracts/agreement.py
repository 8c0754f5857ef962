"""What a deployed RoundLedger and `contract_model` must both say of a federation."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable

import pytest
from contract_model import Model
from contract_values import RevertedError
from deployed_ledger import Ledger

from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.hashing import EMPTY
from ledgerfed.protocol.transcript import Phase
from ledgerfed.protocol.transition import Certify, Force, Seal


def require_same_progress(ledger: Ledger, model: Model) -> None:
    """Transcript, state, and whose turn it is."""
    assert ledger.view("transcript") == model.t
    assert ledger.state() == model.state(ledger.evm.viewed)
    assert ledger.view("relayer") == _hex(model.relayer(ledger.evm.viewed))


def require_same_terms(ledger: Ledger, model: Model) -> None:
    """What an epoch or the owner may change."""
    assert ledger.view("quorum") == model.quorum
    assert ledger.view("committee") == model.committee
    assert ledger.view("config_hash") == model.config_hash
    assert (ledger.view("owner"), ledger.view("successor")) == (_hex(model.owner), _hex(model.successor))
    assert ledger.view("proposal") == (model.proposal.hash() if model.proposal else EMPTY)
    assert ledger.view("nonces") == (model.change_nonce, model.owner_nonce)
    assert bool(model.notice) == (model.proposal is not None)


def require_same_nodes(ledger: Ledger, model: Model, known: Iterable[bytes]) -> None:
    """The registry, in which nobody else of those who are `known` stands."""
    assert ledger.view("member_count") == len(model.members)
    for index, address in enumerate(model.members):
        assert ledger.view("member", index) == _hex(address)
        if address != VACANT:
            assert ledger.node(address) == model.node(address)
    for address in set(known) - set(model.nodes):
        with pytest.raises(RevertedError, match="not a registered node"):
            ledger.node(address)


def require_a_sound_history(model: Model) -> None:
    """Every round before has one end, a forced leaf counts once, and the signers that stand are a quorum."""
    assert set(model.ended) == set(range(1, model.round))
    certificates = sum(isinstance(step, Certify) for step in model.steps)
    assert certificates - model.fallen == Counter(model.ended.values())[Phase.CERTIFIED]
    seals = [place for place, step in enumerate(model.steps) if isinstance(step, Seal)]
    since = model.steps[seals[-1] if seals else 0 :]
    forced = [step.index for step in since if isinstance(step, Force)]
    assert len(forced) == len(set(forced))
    assert not model.signers or len(model.signers) >= model.quorum


def _hex(address: bytes) -> str:
    return "0x" + address.hex()
