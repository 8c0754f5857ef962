"""The derived thresholds keep their false-rejection rate, and honest members of any kind are admitted."""

from __future__ import annotations

import numpy as np
import pytest

from ledgerfed.evaluation.demo import SCENARIOS, demo_config
from ledgerfed.exchange.features import shared_columns
from ledgerfed.exchange.own_error import MOST_FOR_NOISE
from ledgerfed.membership.defaults import GATES, configuration
from ledgerfed.membership.thresholds import derived, twin_distance
from ledgerfed.models import load_family
from ledgerfed.simulation.attacks import FreeRider, SignFlip
from ledgerfed.simulation.dry_run import DryRun
from ledgerfed.training.local import fit_local, prepare_and_fit
from studies.honest_panels import KINDS


def refusals(kind, families=("ar",), members=4, attacks=None):
    """Return who is refused in each of two rounds."""
    panels = KINDS[kind](np.random.default_rng(3), members)
    rows = int(np.median([np.isfinite(panel.target).sum() for panel in panels]))
    basis = shared_columns(panels[0].target_name, panels[0].unit, panels[0].frequency, rows, yearly=True)
    series = [prepare_and_fit(panel, basis, 1)[0] for panel in panels]
    models = [fit_local(one, load_family(families[i % len(families)])) for i, one in enumerate(series)]
    run = DryRun(configuration("honest", basis, members), series, models, attacks or {})
    return [[v.index for v in run.play().verdicts if not v.admitted] for _ in range(2)]


@pytest.mark.parametrize(
    "kind",
    [
        "5-minute random walks",
        "hourly, autocorrelation 0.99",
        "intermittent months",
        "short seasonal quarters",
        "unrelated months",
        "unrelated days",
        "level shifts",
        "health",
    ],
)
def test_four_honest_members_are_admitted_however_unlike_they_are(kind):
    assert refusals(kind) == [[], []]


@pytest.mark.parametrize(
    ("kind", "families"),
    [
        ("yearly random walks, 150 rows", ("theta",)),
        ("intermittent months", ("intermittent",)),
        ("level shifts", ("seasonal_profile", "ar", "intermittent", "theta")),
    ],
)
def test_distilled_updates_are_admitted_when_their_models_coincide_or_do_not_suit(kind, families):
    assert refusals(kind, families, members=6) == [[], []]


@pytest.mark.parametrize("kind", ["hourly load", "unrelated months"])
def test_a_sign_flip_and_a_free_rider_are_refused_among_them(kind):
    assert refusals(kind, members=7, attacks={0: SignFlip(), 1: FreeRider(0)}) == [[0, 1], [0, 1]]


@pytest.mark.parametrize("width", [3, 4, 5])
def test_updates_with_the_least_error_are_twins_at_the_stated_rate_at_most(width):
    distances = 2 * MOST_FOR_NOISE * np.random.default_rng(0).chisquare(width - 1, 1_000_000) / width
    assert 0.008 < 10 * np.mean(distances < twin_distance(width, compared=10, rate=0.01)) < 0.011


def test_more_members_fewer_columns_or_a_lower_rate_make_the_gates_more_lenient():
    usual = derived(GATES, 8, 10)
    assert 0 < usual.ring_distance == usual.twin_distance
    assert derived(GATES, 8, 1000).twin_distance < usual.twin_distance
    for other in (derived(GATES, 5, 10), derived(GATES, 8, 10, rate=1e-6)):
        assert other.twin_distance < usual.twin_distance
    assert derived(GATES, 16, 10, rate=1e-6).misfit_limit > derived(GATES, 16, 10).misfit_limit


@pytest.mark.parametrize("scenario", SCENARIOS, ids=lambda scenario: scenario.name)
def test_the_demonstration_has_the_gates_of_any_new_federation(scenario):
    assert demo_config(8, scenario).gates == configuration("new", scenario.basis, 8).gates
