"""The quick part of the conformance suite, on the shipped railway stations and on generated counts."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest

from benchmarks.forecast import established, shifts, weekends
from benchmarks.forecast.conformance import KNOWN_MISSES
from benchmarks.forecast.panels import CASES, judged, measured, table, trials
from benchmarks.limits import Check, exit_status

pytestmark = pytest.mark.filterwarnings("ignore::UserWarning")


def test_no_group_of_stations_is_much_worse_than_alone_or_worse_than_last_week():
    case = replace(CASES["railway, days"], members=6, rows=150, trials=1, periods=4)
    (rows,) = trials(case, table(Path(), case.table))
    errors = measured(case, rows)
    known = {"few, established, hidden / local": 1.05, "few, young, hidden / local": 1.07}
    assert exit_status(judged("few", case, errors), known) == 0
    unsteady = np.array([0.9, -0.5, 0.9, -0.5])[:, None, None]  # so wide an interval includes 1
    assert exit_status(judged("few", case, errors + unsteady * np.array([0, 0, 1, 0, 0])), known) == 1


@pytest.mark.slow
@pytest.mark.parametrize("privacy", ["secure-sum", "open"])
def test_joining_costs_at_most_three_per_cent_on_the_members_third_weekend(privacy):
    counts = weekends.counts(18 + 7, np.random.default_rng(7))  # known up to a Friday
    errors = weekends.measured(counts, privacy)
    federated, local = np.exp(errors.mean(axis=0)).T
    assert (federated / local <= 1.03).all()
    assert local[0] < 11.5  # the ratio must not come from a poor local forecast of the weekend


@pytest.mark.parametrize("kind", shifts.RELEASED)
def test_every_kind_of_shift_fails_once_its_intervals_cover_too_little(kind):
    least = KNOWN_MISSES.get(f"{kind}, hidden, coverage", shifts.LEAST_COVERED)
    for covered, status in ((least, 0), (least - 0.01, 1)):
        assert (
            exit_status(shifts.judged(kind, "hidden", np.array([[0.5, 1, covered, 0]])), KNOWN_MISSES)
            == status
        )


@pytest.mark.parametrize(("figure", "status"), [(0.7, 0), (0.65, 0), (0.55, 1), (np.nan, 1)])
def test_a_known_miss_is_listed_and_fails_once_it_is_worse(capsys, figure, status):
    assert exit_status([Check("coverage", figure, 0.7, is_least=True)], {"coverage": 0.6}) == status
    assert ("KNOWN MISS: coverage is 0.650" in capsys.readouterr().out) == (figure == 0.65)


@pytest.mark.ci
def test_stations_with_two_years_lose_little_where_the_federations_profile_rings():
    """In this period, the fits to the series less that profile lost 6 % by themselves."""
    case = replace(established.CASES["railway, days"][0], rows=800, tested=200, trials=1)
    stations = table(Path(), "railway")[:"2009-03-27"]
    assert (np.exp(established.losses(case, stations)) <= 1.03).all()
