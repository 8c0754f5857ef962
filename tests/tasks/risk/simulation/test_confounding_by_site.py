"""An odds ratio that sites explain gets a note, from all rows and from the ledger's documents alone."""

import numpy as np
import pytest
import statsmodels.formula.api as smf
from scipy.special import expit
from support.risk.replayed import Ledger

import ledgerfed as lf
from benchmarks.controls.layouts import one_row
from benchmarks.controls.sites import ALIKE, Sites
from ledgerfed.display.notes import Weight, kind_of, weight_of
from ledgerfed.display.wording import plain_of
from ledgerfed.results.risk.defence_notes import notes_on
from ledgerfed.results.risk.defences import Defences
from ledgerfed.results.site_confounding import CONFOUNDED, differs_within_sites

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")


def confounded_table(seed=0):
    """Six sites with ever more events, at which the inert `a` reads ever higher; `b` has an effect."""
    rng, levels = np.random.default_rng(seed), np.linspace(-1, 1, 9)[[0, 2, 3, 5, 6, 8]]
    sites = Sites(ALIKE.size, levels, np.c_[levels, 0 * levels], ALIKE.missing)
    table = sites.patients(rng, (150,) * 6)
    y = rng.binomial(1, expit(levels[table.index] + 0.6 * table.b - 0.7))
    return table.assign(y=y).reset_index(drop=True)


def on_sites(notes):
    return [note for note in notes if kind_of(note) == CONFOUNDED]


def published(fed):
    rounds = fed.trained.rounds
    return Defences.published(fed.trained.secure, fed.basis, rounds.decided[-1], rounds.model, {}.__getitem__)


def test_the_estimate_within_sites_is_near_that_of_a_model_with_an_intercept_for_each():
    table = confounded_table()
    with pytest.warns(UserWarning, match="within sites, the odds ratio differs for 'a' "):
        fed = lf.simulate_risk(table, ridge=0, privacy="open")
    ratio = fed.coefficients().set_index("feature").loc["a"]
    assert ratio.lower > 1
    reference = smf.logit("y ~ a + b + member", table).fit(disp=0)
    for defences in (fed._defences, Ledger(fed, 11).published()):
        (found,) = defences.confounded
        assert found.within == pytest.approx(ratio.per * reference.params.a, abs=0.02)
        assert found.error == pytest.approx(ratio.per * reference.bse.a, rel=0.1)
        (note,) = on_sites(notes_on(defences))
        assert "`site_intercepts`" in note
        assert "a base rate for each site" in plain_of(note)


@pytest.mark.slow_after_first
@pytest.mark.parametrize("seed", range(6))
def test_nodes_name_the_inert_predictor_under_the_default_ridge_and_not_the_real_one(seed):
    (note,) = on_sites(
        notes_on(Ledger(lf.simulate_risk(confounded_table(seed), privacy="open"), 11).published())
    )
    assert ("'a' (about" in note, "'b'" in note, weight_of(note)) == (True, False, Weight.DECISIVE)


def test_under_secure_aggregation_a_simulation_tests_it_and_nodes_always_warn():
    fed = lf.simulate_risk(confounded_table(), privacy="secure-sum")
    assert "differs for 'a' " in on_sites(fed.notes)[0]
    (note,) = on_sites(notes_on(published(fed)))
    assert note.startswith("the odds ratios are not adjusted for site")
    assert ("`site_intercepts`" in note, weight_of(note)) == (True, Weight.DECISIVE)


@pytest.mark.slow
@pytest.mark.parametrize("options", [{}, {"batches": 2}, {"epsilon": 3}])
def test_every_secure_fit_says_that_it_is_not_adjusted_even_where_sites_are_alike(options):
    table = one_row(np.random.default_rng(0), sizes=(300,) * 4).outcomes
    fed = lf.simulate_risk(table, privacy="secure-sum", **options)
    for notes in (fed.notes, notes_on(published(fed))):
        (note,) = on_sites(notes)
        assert "not adjusted for site" in note
        assert ("without differential privacy" in note) == ("epsilon" in options)


@pytest.mark.slow
@pytest.mark.parametrize("privacy", ["open", "secure-sum"])
def test_site_intercepts_end_the_note_and_the_claim(privacy):
    fed = lf.simulate_risk(confounded_table(), privacy=privacy, site_intercepts=True)
    ratio = fed.coefficients().set_index("feature").loc["a"]
    assert (on_sites(fed.notes), ratio.lower < 1 < ratio.upper) == ([], True)


@pytest.mark.slow
def test_alike_sites_seldom_get_the_note():
    tables = (one_row(np.random.default_rng(seed)).outcomes for seed in range(20))
    fits = (lf.simulate_risk(table.assign(a=table.a + 0.3 * table.y), privacy="open") for table in tables)
    assert sum(bool(on_sites(fed.notes)) for fed in fits) <= 1


@pytest.mark.parametrize("bias", [0, 0.2, 0.5, 0.9, 2, 5])
@pytest.mark.parametrize("within_error", [1.0, 1.3, 4.0])
def test_no_bias_by_site_lets_many_claims_of_an_inert_predictor_pass(bias, within_error):
    rng = np.random.default_rng(0)
    noise = rng.normal(size=4000)
    within = noise + rng.normal(size=4000) * np.sqrt(within_error**2 - 1)
    pairs = zip(noise + bias, within, strict=True)
    passed = [
        abs(one) > 1.96 and not differs_within_sites(one, 1, other, within_error) for one, other in pairs
    ]
    assert np.mean(passed) < 0.065
