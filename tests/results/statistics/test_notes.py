"""The notes that tell a statistician that a model does not suit the rows, and that spare one that does."""

import numpy as np
import pytest
from support.statistics.method_studies import cohort, study_of

from ledgerfed.errors import LedgerFedError

WITHIN = "within sites, the coefficient differs materially for arm[T.treated]"


def with_sites_that_differ(members, *, is_randomised):
    """Return rows in which the arm has no effect; without randomisation, sites of high y treat more."""
    rows, rng = cohort(members), np.random.default_rng(1)
    is_high = rows.site.factorize()[0] % 2
    treated = np.arange(len(rows)) % 10 < (5 if is_randomised else 2 + 6 * is_high)
    return rows.assign(
        arm=np.where(treated, "treated", "control"), y=3 * is_high + rng.normal(size=len(rows))
    )


@pytest.mark.parametrize("members", [2, 5])
def test_confounding_by_site_is_noted_with_its_remedy_and_with_a_figure_only_among_enough_sites(members):
    study = study_of(with_sites_that_differ(members, is_randomised=False))
    pooled, adjusted = study.glm("y ~ arm", site_effects="none"), study.glm("y ~ arm")
    for found in (pooled, pooled.release()):
        (note,) = (note for note in found.notes if WITHIN in note)
        assert 'use site_effects="fixed"' in note
        assert (f"about {adjusted.params.iloc[0]:.3g}" in note) == ("about" in note) == (members == 5)
    assert "within sites" not in adjusted.summary()


@pytest.mark.parametrize("members", [2, 5])
def test_a_randomised_trial_has_no_such_note_however_its_sites_differ(members):
    fit = study_of(with_sites_that_differ(members, is_randomised=True)).glm("y ~ arm", site_effects="none")
    assert "within sites" not in fit.summary()


@pytest.mark.parametrize("is_randomised", [False, True])
def test_under_robust_errors_the_comparison_within_sites_does_not_depend_on_the_unit_of_weights(
    is_randomised,
):
    rows = with_sites_that_differ(5, is_randomised=is_randomised)
    rng = np.random.default_rng(3)
    rows = rows.assign(high=(rows.y + rng.normal(0, 2, len(rows)) > 1.5).astype(int))
    weights = rng.uniform(0.5, 1.5, len(rows))
    for unit in (1, 1000):
        study = study_of(rows.assign(w=unit * weights))
        options = {"family": "binomial", "var_weights": "w", "cov_type": "HC0"}
        within = study.glm("high ~ arm", site_effects="none", **options)._shown.part("within_sites")
        if is_randomised:
            assert within is None
        else:
            adjusted = study.glm("high ~ arm", site_effects="fixed", **options)
            assert within.records()[0]["se"] == pytest.approx(adjusted.bse.iloc[0], rel=0.1)


def test_a_filter_that_no_row_passes_is_not_blamed_on_the_outcome():
    study = study_of(with_sites_that_differ(2, is_randomised=True).assign(high=lambda rows: rows.y > 1.5))
    with pytest.raises(LedgerFedError, match="no row is complete and passes the filters"):
        study.glm("high ~ arm", family="binomial", subset="y > 100")


def test_overdispersion_is_named_and_no_member_is():
    rows, rng = cohort(), np.random.default_rng(2)
    study = study_of(rows.assign(visits=rng.negative_binomial(1, 0.01, len(rows))))
    assert "too small" not in study.glm("visits ~ arm", "poisson").summary()
    fit = study.glm("visits ~ arm", "poisson", cov_type="nonrobust")
    assert (fit.dispersion > 50, fit.pulls.max() > 2) == (True, True)
    (note,) = (note for note in fit.notes if note.startswith("overdispersion"))
    assert note.endswith(f'about {fit.dispersion**0.5:.1f} times too small; use cov_type="HC0"')
    assert not any(member in fit.summary() for member in fit.members)


def test_poisson_counts_are_not_called_overdispersed():
    fit = study_of(cohort(2)).glm("visits ~ arm + age", "poisson", exposure="years")
    assert "overdispersion" not in fit.summary()
