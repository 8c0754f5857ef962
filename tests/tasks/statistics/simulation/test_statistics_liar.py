"""A member with 22 patients lies in a logistic regression: what its own pull shows to each site."""

from itertools import cycle

import numpy as np
import pytest

import ledgerfed as lf
from benchmarks.statistics.statistics_reference import generated
from ledgerfed.tasks.statistics import study
from ledgerfed.tasks.statistics.site_sums.answers import SiteAnswers

ROWS = generated([413, 164, 22, 3])
LIAR, SIZE, EFFECT = "hospital 03", 32, "C(arm)[T.treated]"


def fit_with(monkeypatch, *, push=0.0, wavers=False, inflates=False):
    """Return the fit with a liar, which uses the share `push` of its gradient's bound."""

    signs = cycle([1, -1] if wavers else [1])

    class Lying(SiteAnswers):
        def answer(self, ask, progress=None, /):
            sums = super().answer(ask, progress)
            if ask.step in ("gradient", "matrix") and push:
                sums[0] = next(signs) * push * SIZE * ask.quantities[0].bound * np.array([1.0, 0.0])
            if ask.step == "matrix" and inflates:
                sums[1] = np.array([0.99, 0, 0]) * SIZE * ask.quantities[1].bound
            return sums

    def answers(plan, rows, secret):
        return (Lying if len(rows) == 22 else SiteAnswers)(plan, rows, secret)

    monkeypatch.setattr(study, "SiteAnswers", answers)
    fit = lf.simulate_statistics(ROWS, "hospital").glm("relapse ~ C(arm) + age", family="binomial")
    assert fit.params.index[0] == EFFECT
    return fit


def moved(fit, honest):
    return (fit.params[EFFECT] - honest.params[EFFECT]) / honest.bse[EFFECT]


def test_honest_members_have_small_pulls_and_nobody_is_named(monkeypatch):
    honest = fit_with(monkeypatch)
    assert honest.pulls.max() <= 2
    assert honest.unexplained < 0.01
    assert "hospital 0" not in honest.summary()


def test_a_liar_that_moves_an_effect_by_fourteen_standard_errors_shows_in_the_largest_sites_own_pull(
    monkeypatch,
):
    honest, fit = fit_with(monkeypatch), fit_with(monkeypatch, push=0.6)
    assert moved(fit, honest) > 14
    assert fit.pulls.tolist() == [11, 5, 1, 1]
    assert "hospital 01 up to 11" in fit.summary()
    assert fit.unexplained > 14
    assert "hospital 0" not in fit.release().summary()


def test_a_lie_beyond_the_bound_of_its_size_is_refused_and_not_clipped(monkeypatch):
    with pytest.raises(lf.FitError, match=f"'{LIAR}' cannot answer: .* exceeds its bound"):
        fit_with(monkeypatch, push=1.1)


def test_answers_that_waver_end_the_fit_with_one_line_on_convergence(monkeypatch):
    with pytest.raises(lf.FitError, match=r"^no convergence after 20 sums, least of all for '.+'; drop .*$"):
        fit_with(monkeypatch, push=0.1, wavers=True)


def test_an_inflated_matrix_narrows_the_interval_unseen(monkeypatch):
    honest, fit = fit_with(monkeypatch), fit_with(monkeypatch, inflates=True)
    assert fit.bse[EFFECT] < 0.8 * honest.bse[EFFECT]
    assert fit.pulls.max() <= 2
