"""With a `misfit_limit`, distance and scores refuse only an update that understates its error."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest

from ledgerfed.consensus import PastUpdate
from ledgerfed.data.regression import dequantise, model_to_theta, quantise
from ledgerfed.data.regression.random_effects import with_least_residual, with_misfit_as_noise
from ledgerfed.errors import InvalidValueError
from ledgerfed.protocol.configuration import FederationConfig
from ledgerfed.protocol.manifest import Reason
from ledgerfed.protocol.round_limits import Gates
from ledgerfed.protocol.score import ONE

FAR = (-0.6, 0.1, 0.5)


def limited(scene, **others):
    gates = replace(scene.config.gates, misfit_limit=3 * ONE // 2, **others)
    return replace(scene, config=replace(scene.config, gates=gates))


@pytest.fixture
def trained(scene):
    """The scene with a base model that has contributors, which every member has measured anew."""
    return rebased(scene, scene.outcome().model)


def rebased(scene, base):
    gates = replace(scene.config.gates, base_distance=0)
    return replace(scene, base=base, config=replace(scene.config, gates=gates))


def modest(scene, update):
    info = with_least_residual(with_misfit_as_noise(dequantise(update), model_to_theta(scene.base)))
    return quantise(info, schema=update.schema, base_model=scene.base.hash(), family=update.family)


def test_a_far_update_is_refused_unless_it_counts_its_distance_as_noise(trained, disguised):
    far = disguised(trained.update(7), FAR)
    scene = limited(trained, noise_band=8 * ONE)
    assert scene.send(7, far).outcome().verdicts[7].reason is Reason.OUTLIER
    verdict = scene.send(7, modest(scene, far)).outcome().verdicts[7]
    measures = dict(verdict.measures)
    assert verdict.admitted
    assert measures["distance"] > measures["distance_limit"]
    assert 0 < verdict.weight < ONE // 4


def test_without_the_limit_such_an_update_is_refused_and_has_no_misfit(trained, disguised):
    gates = replace(trained.config.gates, noise_band=8 * ONE)
    scene = replace(trained, config=replace(trained.config, gates=gates))
    verdict = scene.send(7, modest(scene, disguised(scene.update(7), FAR))).outcome().verdicts[7]
    assert verdict.reason is Reason.OUTLIER
    assert "misfit" not in dict(verdict.measures)


def test_the_worst_scores_cost_an_honest_update_weight_and_not_its_admission(trained):
    scene = replace(trained, scores={(validator, 7): -ONE for validator in range(7)})
    assert scene.outcome().verdicts[7].reason is Reason.LOW_SCORE
    verdict = limited(scene, regret_limit=ONE // 2, regret_scale=ONE // 8).outcome().verdicts[7]
    assert verdict.admitted
    assert verdict.weight < ONE // 100


def test_the_misfit_is_the_base_models_error_over_the_stated_noise(trained):
    info = dequantise(trained.update(3))
    miss = info.z - info.R @ model_to_theta(trained.base)
    found = dict(limited(trained).outcome().verdicts[3].measures)["misfit"]
    assert found / ONE == pytest.approx((np.sum(miss**2) + info.residual) / info.n, rel=1e-3)


def test_of_a_ring_the_member_counts_that_has_shown_its_data_longest(scene, disguised):
    mimic = scene.send(6, disguised(scene.update(6), dequantise(scene.update(2)).theta()))
    better = replace(scene.reputations[6], trainer=replace(scene.reputations[6].trainer, a=15 * ONE))
    reputations = (*scene.reputations[:6], better, scene.reputations[7])
    past = (PastUpdate(scene.round - 1, 2, scene.update(2)),)
    found = limited(
        replace(mimic, history=past, reputations=reputations), ring_distance=ONE // 1024
    ).outcome()
    assert [verdict.index for verdict in found.verdicts if not verdict.admitted] == [6]


def test_a_configuration_names_the_limit_only_if_it_has_one(scene):
    assert "misfit_limit" not in scene.config.document()["gates"]
    config = limited(scene).config
    assert FederationConfig.from_bytes(config.to_bytes()) == config != scene.config
    with pytest.raises(InvalidValueError, match="leave out misfit_limit"):
        Gates.from_document(scene.config.gates.document() | {"misfit_limit": 0})
