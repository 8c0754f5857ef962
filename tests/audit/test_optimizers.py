"""Both verifiers compute a server optimiser's state again, from a bundle that holds none of it."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest
from support.consensus.exact_optimizers import exact_moves, generated_steps, optimizer
from support.histories.network_walk import TENSORS, NetworkWalk, genesis_of, trained_walk
from support.histories.second_verifier import refusal, second_verifier

from ledgerfed.consensus.aggregation.shards import decode_shard, encode_shard
from ledgerfed.protocol.hashing import keccak
from ledgerfed.protocol.network.basis import Tensor, Training
from ledgerfed.protocol.network.model_parts import ModelParts

CHOSEN = [optimizer("fedavgm", server_momentum="0.9"), *map(optimizer, ("fedadam", "fedyogi", "fedadagrad"))]
ADAM = Training(optimizer=CHOSEN[1], proximal_mu="0.1")


@pytest.mark.parametrize("chosen", CHOSEN, ids=lambda chosen: chosen.name)
def test_the_second_verifiers_arithmetic_is_exact(chosen):
    for column in generated_steps(8, 48).T.tolist():
        state, found = [0], []
        for number, step in enumerate(column, 1):
            move, *state = second_verifier().server_optimizer(chosen.document(), number, 20)(step, *state)
            found.append(move)
        assert found == [*exact_moves(chosen, column, 20)]


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("chosen", CHOSEN[:2], ids=lambda chosen: chosen.name)
def test_the_state_is_replayed_across_an_aborted_round(verify, chosen):
    tensors = (*TENSORS, Tensor("running_mean", (6,), statistic="mean"))
    walk = trained_walk(genesis_of(tensors), training=Training(optimizer=chosen))
    history = walk.history()
    parts = ModelParts.of(walk.basis, walk.config.training, walk.standing.model)
    assert len(parts.moments) == 3 * chosen.moments
    assert not {*parts.moments} & {*history.shards}
    assert verify(history).weights.model == walk.standing.model


def test_an_epoch_changes_the_numbers_and_the_report_says_so(verify):
    walk = NetworkWalk(training=ADAM)
    walk.propose(walk.change(training=replace(ADAM, optimizer=optimizer("fedadam", tau="0.5"))))
    walk.run_round()
    walk.open_epoch()
    walk.run_round()
    lines = [*verify(walk.history()).lines()]
    adam = "fedadam with server_learning_rate 0.1, beta_1 0.9, beta_2 0.99, tau"
    assert f"server optimiser: {adam} 0.001; later: {adam} 0.5" in lines
    assert "FedProx: proximal_mu 0.1, not audited" in lines


def test_an_epoch_cannot_bring_another_optimiser(verify):
    walk = NetworkWalk(training=ADAM)
    walk.propose(walk.change(training=replace(ADAM, optimizer=optimizer("fedyogi"))))
    walk.run_round()
    walk.open_epoch()
    assert "optimizer from fedadam to fedyogi" in verify(walk.history()).failure.found


def test_a_quorum_cannot_certify_another_state(verify, tmp_path):
    def lie(outcome):
        shards = [*outcome.model.shards]
        shards[4] = keccak(encode_shard(decode_shard(outcome.shards[4], 16) + np.arange(16) // 15))
        return replace(outcome, model=replace(outcome.model, shards=tuple(shards)))

    walk = NetworkWalk(training=ADAM)
    walk.run_round(outcome_lie=lie)
    assert verify(walk.history()).failure.found.startswith("round 1: model")
    assert "round 1" in str(refusal(tmp_path / "bundle.zip"))
