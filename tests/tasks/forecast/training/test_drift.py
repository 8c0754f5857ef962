"""Members notice a drift, a round declares it, and old rows then count for less."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

import numpy as np
import pytest
from node.rounds.conftest import BASIS, configuration, panel
from support.consensus.dry_runs import dry_rounds

from ledgerfed.cli.evaluation.demo import TRANSIT, demo_config, demo_members
from ledgerfed.data.series import Panel, split
from ledgerfed.protocol.manifest import Outcome
from ledgerfed.protocol.score import ONE
from ledgerfed.tasks.forecast.families import load_family
from ledgerfed.tasks.forecast.model.training.local import LocalModel, PreparedSeries, fit_local, prepare
from ledgerfed.tasks.forecast.model.training.update import (
    FORGET,
    inform,
    make_update,
    notices_drift,
    training_contexts,
)

pytestmark = pytest.mark.integration

BREAK = 20
"""Rows before the end of training at which the world changes."""


def changed(panel: Panel) -> Panel:
    """The panel with its weekdays moved from the break on: what was a Saturday now looks like a Wednesday."""
    at = split(panel).train.stop - BREAK
    target = panel.target.copy()
    target[at:] = np.roll(panel.target, 3)[at:]
    return replace(panel, target=target)


def prepare_and_fit(panels: Sequence[Panel]) -> tuple[list[PreparedSeries], list[LocalModel]]:
    series = [prepare(panel, split(panel), TRANSIT.basis) for panel in panels]
    return series, [fit_local(prepared, load_family("arx")) for prepared in series]


def rounds(broken: frozenset[int]) -> tuple[tuple[Outcome, ...], list[PreparedSeries], list[LocalModel]]:
    panels = [m.panel for m in demo_members(0)]
    series, fits = prepare_and_fit([changed(p) if i in broken else p for i, p in enumerate(panels)])
    return dry_rounds(demo_config(), series, fits, {}, 3), series, fits


@pytest.fixture(scope="module")
def broken_world() -> tuple[tuple[Outcome, ...], list[PreparedSeries], list[LocalModel]]:
    return rounds(frozenset(range(0, 8, 2)))


@pytest.mark.ci
def test_nobody_calls_a_steady_world_changed() -> None:
    outcomes, _, _ = rounds(frozenset())
    assert [(o.drift.flagged, o.drift.declared) for o in outcomes] == [(0, False)] * 3


def test_the_first_round_cannot_know_of_a_drift(
    broken_world: tuple[tuple[Outcome, ...], list[PreparedSeries], list[LocalModel]],
) -> None:
    outcomes, series, _ = broken_world
    assert not outcomes[0].drift.declared
    assert not notices_drift(series[0], demo_config().genesis_model())


def test_a_drift_that_enough_nodes_notice_is_declared_and_certified(
    broken_world: tuple[tuple[Outcome, ...], list[PreparedSeries], list[LocalModel]],
) -> None:
    outcomes, series, _ = broken_world
    noticing = [index for index, prepared in enumerate(series) if notices_drift(prepared, outcomes[0].model)]
    assert set(noticing) <= set(range(0, 8, 2))
    assert len(noticing) >= 3
    assert outcomes[1].drift.declared
    assert outcomes[1].manifest().drift == outcomes[1].drift


def test_who_knows_of_a_drift_counts_old_rows_for_less_and_says_so(
    broken_world: tuple[tuple[Outcome, ...], list[PreparedSeries], list[LocalModel]],
) -> None:
    outcomes, series, fits = broken_world
    base = outcomes[1].model
    told = make_update(series[1], fits[1], base, True, forgets=True)
    assert (make_update(series[1], fits[1], base).drift, told.drift) == (False, True)
    plain, forgetting = (inform(series[1], fits[1], base, forgets=forgets) for forgets in (False, True))
    expected = sum(FORGET ** (60 - 1 - age) for age in range(60))
    assert (plain.n, forgetting.n) == (60, round(expected))


def test_a_node_does_not_forget_below_what_is_admitted() -> None:
    panel = replace(demo_members(0)[0].panel)
    prepared = prepare(panel, split(panel, train=37), TRANSIT.basis)
    local = fit_local(prepared, load_family("ar"))
    base = demo_config().genesis_model()
    assert inform(prepared, local, base, forgets=True).n == 37


def test_an_hourly_row_counts_as_much_after_a_day_as_a_daily_one() -> None:
    hourly = panel(0, 10 * 24 + 70)
    prepared = prepare(hourly, split(hourly, holdout=40, train=10 * 24, test=30), BASIS)
    local = fit_local(prepared, load_family("ar"))
    told = inform(prepared, local, configuration().genesis_model(), forgets=True)
    assert told.n == round(sum(FORGET ** (hour / 24) for hour in range(10 * 24)))


@pytest.mark.parametrize(
    ("share", "declared", "drift", "forgets"),
    [
        (ONE, False, False, [True, False]),
        (ONE // 2, False, True, [True, True]),
        (ONE, True, False, [True, True]),
    ],
)
def test_a_series_forgets_after_its_own_drift_its_members_or_the_federations(
    broken_world, share, declared, drift, forgets
) -> None:
    outcomes, series, fits = broken_world
    base = outcomes[0].model
    alarmed = next(index for index, prepared in enumerate(series) if notices_drift(prepared, base))
    own = [(series[index], fits[index]) for index in (alarmed, 1)]
    contexts = training_contexts(own, base, 2, 0, (), drift_share=share, declared=declared)
    assert [context.drift for context in contexts] == [drift] * 2
    assert [context.forgets for context in contexts] == forgets
