"""On real data, a study gives and releases what R gives on the pooled rows. A refusal is a failure,
but for the listed cases that the screening ends.

benchmarks/statistics/statistics_conformance.py prints the errors of the same cases.
"""

import pandas as pd
import pytest
from support.statistics.conformance import R_ANSWERS, analyse, exact_curve, r_answers
from support.statistics.conformance_cases import ANALYSES, CASES, CURVES, SCREENED, STROKE, rows_of
from support.statistics.conformance_release import MOST_WITHHELD, misses, withheld

import ledgerfed as lf

ANSWERED = {label: case for label, case in CASES.items() if label not in SCREENED}

QUICK = {
    "opt-table-scores",
    "bmt-table-empty-cell",
    "heart-time-varying",
    "bmt-curves-plateau",
    "colon-curves-five-years",
    "ships-exposure",
    "cbpp-default-small-sites",
    "ships-separated-poisson",
    "bmt-linear-hc1",
    "indo-fixed-site-without-events",
    "opt-random-four-sites",
    "channing-ph-km-entry",
    "bmt-common-plateau",
    "lalonde-iptw-att",
    "nwtco_risks-training",
    "chile_risks-missing",
    "pbc_risks-competing",
    "blues-default",
}
IN_CI = {
    "pbc-table-skewed",
    "colon-table-derived",
    "bmt-curves-years-tripled",
    "dnase-curves-tiny-sites",
    "aids-curves-events-at-zero",
    "transplant-curves-early-censoring",
    "jobless-curves-discrete-tripled",
    "biopsy-logistic-strong",
    "opt-linear-derived",
    "stays-poisson-frequencies-hc0",
    "election-weights-cluster",
    "contraception-fixed-small-sites",
    "medpar-default-poisson",
    "medpar-default-curves-sites-without-a-group",
    "mmmec-fixed-exposure",
    "cbpp-random",
    "colon-random-logistic-at-zero",
    "mmmec-heterogeneity-random-exposure",
    "dnase-heterogeneity-tiny-sites",
    "flchain-cox-strong",
    "dnase-cox-dates",
    "weaning-cox-weights-hc0-ties",
    "colon-ph-identity-strata-entry",
    "colon-common-strata",
    "channing-common-entry-tripled",
    "colon-iptw-cox",
    "rotterdam-iptw-common",
    "marrow-incidence",
    "mgus-fine-gray",
    "colon-curves-iptw-att",
    "rotterdam-spline-cox",
    "eyes-by-patient",
    "intervals-time-varying",
    "intervals-time-varying-common",
    "indo-separated-reference",
    "colon-separated-cox",
    "psa-table-tenfold",
    "psa-spline-cox-tenfold",
    "psa-spline-common-tenfold",
    "receptors-spline-logistic-tenfold",
    "receptors-iptw-cubic-tenfold",
    "prostate-incidence-rare",
    "quarters-by-patient",
    "early_risks-rare",
    "medpar_risks-small-sites",
    "visits_risks-by-patient",
    "rotterdam_risks-censored-tenfold",
    "gums-random",
    "chicks-default-tenfold",
    "azpro-contrasts-poisson",
    "colon-contrasts-cox",
}


def marked(label):
    # conftest.py makes a `ci` case slow; one that is marked `slow` here would stay out of CI.
    marks = [] if label in QUICK else [pytest.mark.ci if label in IN_CI else pytest.mark.slow]
    return pytest.param(CASES[label], marks=marks, id=label)


@pytest.mark.parametrize("case", [*map(marked, ANSWERED)])
def test_an_analysis_agrees_with_r(case):
    missed = misses(case, rows_of(case), r_answers()[case.name])
    assert not missed, "\n".join(missed[:20])


@pytest.mark.parametrize("case", [marked(label) for label in SCREENED if label in CASES])
def test_the_screening_ends_a_listed_analysis_and_names_its_cell(case):
    with pytest.raises(lf.FitError, match=SCREENED[case.label]):
        analyse(case, rows_of(case))


@pytest.mark.slow
@pytest.mark.parametrize("widening", [1, 10])
def test_a_release_withholds_few_summaries_and_main_terms_of_large_groups(widening):
    cases = [case for case in ANSWERED.values() if case.widening == widening]
    figures = [lacks for case in cases for lacks in withheld(case, analyse(case, rows_of(case))).values()]
    assert len(figures) > 500
    assert sum(figures) <= MOST_WITHHELD * len(figures)


def test_r_has_answered_the_cases_as_they_stand():
    answered = [(name, answer["checksum"]) for name, answer in r_answers().items()]
    asked = [(case.name, case.checksum) for case in (*ANALYSES, *STROKE.values())]
    assert answered == asked, "run scripts/statistics_answers.py"
    assert R_ANSWERS.stat().st_size < 300_000


def test_the_cases_that_are_chosen_to_run_often_exist():
    assert (QUICK | IN_CI) - CASES.keys() == set()


def test_the_curves_that_follow_from_the_stored_counts_are_those_of_r():
    for case in (case for case in CURVES if "times" in case.arguments):
        for group in r_answers()[case.name]["groups"].values():
            ours = exact_curve(group["steps"], group["at_times"]["time"])
            theirs = pd.DataFrame(group["at_times"], dtype=float)[ours.columns]
            has_interval = theirs["survival"].between(0, 1, inclusive="neither")
            assert ours["survival"].to_numpy() == pytest.approx(theirs["survival"].to_numpy(), abs=1e-7)
            assert ours[has_interval].to_numpy() == pytest.approx(theirs[has_interval].to_numpy(), abs=1e-7)
