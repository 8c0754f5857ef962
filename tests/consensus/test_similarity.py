"""Bounds spare comparisons and change none: among many, the same pairs are alike as one by one."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest

from ledgerfed.consensus import similarity as likeness
from ledgerfed.consensus.aggregation.information import ExactInformation
from ledgerfed.consensus.similarity import Likeness
from ledgerfed.data.regression import dequantise, quantise
from ledgerfed.protocol.score import ONE


def noisy(update, noise, seed):
    """An update whose R, z or both are off by a relative noise, as copies are."""
    info, rng = dequantise(update), np.random.default_rng(seed)
    R, z = info.R, info.z
    if seed % 3:
        R = R * np.exp(noise * rng.standard_normal(R.shape))
    if seed % 3 < 2:
        z = R @ info.theta() + noise * rng.standard_normal(z.shape)
    changed = replace(info, R=R, z=(1 + seed % 2) * z)
    return quantise(changed, schema=update.schema, base_model=update.base_model, family=b"mine", bits=16)


@pytest.fixture(scope="module")
def shown(scene):
    """Eight updates, and copies of them from exact ones to ones that nobody can tell from own data."""
    honest = [scene.update(index) for index in range(8)]
    copies = [
        noisy(update, noise, seed)
        for noise in (0.0, 1e-4, 1e-3, 0.01, 0.03, 0.1, 0.3, 1.0)
        for seed, update in enumerate(honest)
    ]
    return [ExactInformation(update) for update in (*honest, *copies)]


def limited(scene, **limits):
    config = replace(scene.config, gates=replace(scene.config.gates, **limits))
    return Likeness(config)


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize("bits", [(14, 1), (6, 5), (20, 20), (9, 1)])
@pytest.mark.parametrize("distance", [0, ONE // 1024, ONE // 256, ONE // 16, ONE, 64 * ONE])
def test_many_updates_show_the_data_that_they_show_one_by_one(scene, shown, bits, distance):
    look = limited(scene, copy_alignment_bits=bits[0], twin_alignment_bits=bits[1], twin_distance=distance)
    plain = [[k for k, theirs in enumerate(shown) if look.same_data(ours, theirs)] for ours in shown]
    assert look.alike_data(shown, shown) == plain


@pytest.mark.parametrize("distance", [0, ONE // 1024, ONE // 16, 64 * ONE])
def test_many_updates_say_what_they_say_one_by_one(scene, shown, distance):
    look = limited(scene, ring_distance=distance)
    plain = [[k for k, theirs in enumerate(shown) if look.same_coefficients(ours, theirs)] for ours in shown]
    assert [list(places) for places in look.alike_coefficients(shown, shown)] == plain


def test_honest_updates_are_not_compared_in_long_integers(scene, shown, monkeypatch):
    """Deciding would take twenty times as long with a hundred nodes and eight remembered rounds."""
    look = limited(scene, copy_alignment_bits=14, twin_alignment_bits=1, twin_distance=ONE // 256)
    compared = []
    monkeypatch.setattr(likeness, "aligned", lambda *pair: compared.append(pair))
    assert look.alike_data(shown[:4], shown[4:8]) == [[]] * 4
    assert compared == []
