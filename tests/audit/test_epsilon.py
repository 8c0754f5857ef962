"""Both verifiers hold the stated epsilon to the scale of the noise, without OpenDP."""

from __future__ import annotations

from dataclasses import replace

import pytest
from support.histories.second_verifier import refusal, second_verifier
from support.histories.sum_walk import SumWalk, of_risks

from ledgerfed.protocol.noise import LEAST_SCALE, Noise
from ledgerfed.protocol.privacy import SecureSum
from ledgerfed.report.page import report_page
from ledgerfed.results.risk.privacy_loss import false_epsilon, given_epsilon
from ledgerfed.results.sums import SumFigures
from ledgerfed.tasks.risk.model.secure.noise import epsilon_of, noise_terms

FALSE = Noise("0.1", "1e-06", LEAST_SCALE)


@pytest.mark.slow_after_first
@pytest.mark.ci
@pytest.mark.parametrize(
    ("epsilon", "delta"), [(0.1, 1e-12), (0.1, 1e-3), (8, 1e-6), (32, 1e-12), (32, 1e-3)]
)
def test_the_terms_of_honest_members_hold_and_a_little_less_noise_does_not(epsilon, delta):
    noise, check = noise_terms(epsilon, delta), second_verifier().check_epsilon
    assert given_epsilon(noise) == pytest.approx(epsilon_of(noise.scale, delta), rel=1e-5)
    assert false_epsilon(noise) is None
    assert check(noise.document()).endswith(f"{noise.epsilon} is stated")
    less = replace(noise, scale=noise.scale - 128)
    assert false_epsilon(less) is not None
    with pytest.raises(ValueError, match="not the stated"):
        check(less.document())


def test_a_bundle_that_states_less_than_its_noise_gives_is_refused_by_both(verify, tmp_path):
    walk = SumWalk(of_risks(SecureSum(noise=FALSE)))
    walk.run_round()
    report = verify(walk.history())
    assert report.verdict.startswith(
        "REJECTED at step 18 (stated epsilon): the federation states epsilon 0.1"
    )
    assert "only gives epsilon 210.5" in report.verdict
    assert "gives epsilon 210.5" in str(refusal(tmp_path / "bundle.zip"))
    for text in (report_page(report), *report.lines(), str(report.document())):
        assert "ifferential privacy with epsilon" not in text
        assert "ifferential privacy (epsilon" not in text


def test_the_dashboard_does_not_repeat_a_false_promise():
    figures = SumFigures(of_risks(SecureSum(noise=FALSE)), (), (), 1)
    assert figures.spending[0].startswith("The stated privacy is false: the federation states epsilon 0.1")
