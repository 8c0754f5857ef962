"""The mechanism: its accounting, the clipping in integers, and the scale of the noise."""

from __future__ import annotations

import math
import sys
from dataclasses import replace

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st
from hypothesis.extra.numpy import arrays
from scipy.optimize import minimize_scalar
from scipy.stats import norm
from support.risk.noisy_sites import terms

from ledgerfed.errors import ConfigurationError, InvalidValueError
from ledgerfed.protocol.noise import CLIP, SENSITIVITY, Noise
from ledgerfed.protocol.privacy import SecureSum
from ledgerfed.tasks.risk.model.secure import noise as mechanism
from ledgerfed.tasks.risk.model.secure.noise import (
    clipped,
    epsilon_of,
    member_noise,
    noise_terms,
    require_guarantee,
    shortened,
)


def test_the_accounting_is_that_of_canonne_kamath_and_steinke():
    def at_order(alpha):  # their conversion, for rho = 1/2 and delta = 1e-6
        return alpha / 2 + math.log(1 - 1 / alpha) - math.log(1e-6 * alpha) / (alpha - 1)

    known = minimize_scalar(at_order, bounds=(1.1, 100)).fun
    assert known == pytest.approx(5.2215, abs=1e-4)
    assert known <= epsilon_of(SENSITIVITY, 1e-6) <= known + 1e-4


@pytest.mark.parametrize(("epsilon", "delta"), [(0.1, 1e-12), (1, None), (32, 1e-3)])
def test_the_terms_have_the_least_noise_that_gives_their_epsilon(epsilon, delta):
    found = noise_terms(epsilon, delta)
    require_guarantee(found)
    with pytest.raises(ConfigurationError, match=f"states epsilon {epsilon}, but its noise only gives"):
        require_guarantee(replace(found, scale=found.scale - 64))
    mu = SENSITIVITY / found.scale  # the exact delta of a continuous Gaussian (Balle and Wang 2018)
    exact = norm.cdf(mu / 2 - epsilon / mu) - math.exp(epsilon) * norm.cdf(-mu / 2 - epsilon / mu)
    assert float(found.delta) / 100 < exact < float(found.delta) == (delta or 1e-6)
    assert 256 * CLIP + found.longest(2, 3 * 1024) < 2**31


@pytest.mark.parametrize("value", [0, -1, 33, math.nan, math.inf, True, "1", 10**400], ids=range(8))
def test_an_epsilon_that_is_no_number_in_range_is_refused(value):
    with pytest.raises(InvalidValueError, match=r"epsilon is a number from 0\.1 to 32"):
        noise_terms(value)


def test_terms_with_a_delta_that_promises_nothing_are_refused():
    with pytest.raises(InvalidValueError, match=r"delta is a number from 1e-12 to 0\.001"):
        require_guarantee(replace(terms(1.0), delta="0.9"))


def test_without_opendp_there_is_one_line_with_the_remedy(monkeypatch):
    known = terms(1.0)
    monkeypatch.setitem(sys.modules, "opendp.prelude", None)
    for attempt in (lambda: noise_terms(1), lambda: require_guarantee(known)):
        with pytest.raises(ConfigurationError, match=r'^[^\n]*pip install "ledgerfed\[noise\]"$'):
            attempt()


def test_noise_is_written_only_when_set_and_opens_no_totals():
    noisy = SecureSum(noise=Noise("1", "1e-06", 1 << 20))
    assert "noise" not in SecureSum().document()
    assert SecureSum.from_document(noisy.document()) == noisy
    with pytest.raises(InvalidValueError):
        replace(noisy, shared_units=True)


@given(arrays(np.float64, (4, 9), elements=st.floats() | st.floats(-1, 1)))
def test_any_floats_are_clipped_to_integers_within_the_norm(vectors):
    assert all(sum(x * x for x in row) <= CLIP**2 for row in clipped(vectors).tolist())


def test_clipping_keeps_short_vectors_and_the_direction_of_long_ones():
    assert clipped(np.array([[0.3, -0.4], [3, -4]])) / CLIP == pytest.approx(
        np.array([[0.3, -0.4], [0.6, -0.8]]), abs=1e-5
    )


@given(*[st.lists(st.integers(-limit, limit), min_size=5, max_size=5) for limit in (2000, 50)])
def test_shortening_moves_two_sums_apart_by_its_rounding_at_most(values, change):
    one, other = (shortened(v, 1000) for v in (values, np.add(values, change).tolist()))
    assert math.hypot(*one) <= 1000
    assert math.dist(one, other) <= math.hypot(*change) + 2 * math.sqrt(5)


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.threat("H8")
@pytest.mark.parametrize("honest", [2, 13])
def test_the_honest_members_of_the_smallest_roster_add_the_whole_noise(honest):
    noise, size = terms(1.0), 8000 // honest
    drawn = np.array([member_noise(noise, honest, size) for _ in range(honest)], float)
    assert honest * noise.member_scale(honest) ** 2 >= noise.scale**2
    assert drawn.std() * math.sqrt(honest) == pytest.approx(noise.scale, rel=0.05)  # six standard errors
    assert drawn.sum(0).std() == pytest.approx(noise.scale, rel=6 / math.sqrt(2 * size))
    assert abs(drawn.mean()) < 6 * drawn.std() / math.sqrt(drawn.size)


def test_noise_that_would_not_fit_the_radius_is_drawn_again(monkeypatch):
    draws = iter([[1 << 40], [7]])
    monkeypatch.setattr(mechanism, "require_guarantee", lambda _: None)
    monkeypatch.setattr(mechanism, "gaussian", lambda _: lambda _: next(draws))
    assert member_noise(Noise("1", "1e-06", 1 << 20), 3, 1) == [7]
