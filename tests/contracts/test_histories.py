"""The contract and `contract_model` tell the same of every history, whatever is called in it."""

from functools import cache, partial

import pytest
from checked_play import CheckedPlay
from deployed_ledger import deploy
from histories import HISTORIES, tell
from local_evm import LocalEvm

from ledgerfed.ledger.artifact import round_ledger
from ledgerfed.protocol.transition import Dispute, Fault

CALLS = {
    entry["name"]
    for entry in round_ledger().abi
    if entry["type"] == "function" and entry["stateMutability"] not in ("view", "pure")
}
each_history = pytest.mark.parametrize("told", HISTORIES, ids=lambda told: told.__name__)


@cache
def told_once(told):
    """The federations of a history on the EVM alone: two tests look at them."""
    return tell(told, partial(CheckedPlay, lambda **terms: deploy(LocalEvm(), **terms)))


@pytest.mark.slow_after_first
@pytest.mark.ci
@each_history
def test_contract_and_model_tell_one_history(told):
    assert told_once(told)


@pytest.mark.ci
def test_the_histories_together_make_every_call_and_prove_every_fault():
    plays = [play for told in HISTORIES for play in told_once(told)]
    assert set().union(*(play.accepted for play in plays)) == CALLS
    proven = {step.fault for play in plays for step in play.steps if isinstance(step, Dispute)}
    assert proven == set(Fault)


@pytest.mark.slow
@each_history
def test_every_chain_and_the_model_tell_one_history(deploy_ledger, told):
    tell(told, partial(CheckedPlay, deploy_ledger))
