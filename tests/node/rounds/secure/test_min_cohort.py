"""Who reads what a member sends learns of no single series, where a federation asks for several (ADR 29)."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, replace
from typing import Any

import numpy as np
import pytest
from node.rounds.conftest import BASIS, NODES, panel

from ledgerfed.data.regression import dequantise
from ledgerfed.data.regression.basis import MICRO
from ledgerfed.data.series import split
from ledgerfed.data.series.arrays import Floats
from ledgerfed.protocol.canonical import canonical_json
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.payload import decode_update
from ledgerfed.protocol.score import GATED, NOT_HELD, ONE
from ledgerfed.tasks.forecast.min_cohort import BLUR, blurred, sendable
from ledgerfed.tasks.forecast.model.training.local import PreparedSeries, Reading, prepare

PUBLIC_UNITS = replace(BASIS, scale=3 * MICRO, centre=20 * MICRO)
"""The level of a series is in its rows: its own mean is not taken off."""
LEAST = 3
LEVELS = (14.0, 23.0, 29.0, 17.0, 26.0, 20.0)
"""Means of the series of the member that is listened to."""


def series(number: int, rows: int = 160) -> PreparedSeries:
    found = panel(number, rows)
    found = replace(found, target=found.target + LEVELS[number % len(LEVELS)] - 20)
    return prepare(found, split(found, holdout=40, train=rows - 80, test=30), PUBLIC_UNITS)


@dataclass
class Table:
    """A table whose series come, go and grow as its test says: how many rows each has, by its number."""

    rows: Mapping[int, int]

    def __call__(self) -> Reading:
        return Reading(tuple(series(number, rows) for number, rows in self.rows.items()))


def federation(new_world: Callable[..., Any], own: Table, min_series: int) -> Any:
    """Found a federation whose member 0 has this table, and the others more series than anybody asks for."""
    basis = {"basis": canonical_json(PUBLIC_UNITS.document()), "min_series": min_series}
    world = new_world(config=basis)
    others = {i: Table(dict.fromkeys(range(10 * i, 10 * i + LEAST + i), 160)) for i in range(1, NODES)}
    world.tables = {0: own, **others}
    world.start()
    return world


def shown(world: Any, number: int) -> tuple[bytes, Floats]:
    """What everybody can read of member 0 in a round: its payload, and the sums of products behind it."""
    agent = world.agents[1]
    manifest = next(m for m in agent.manifests() if m.round == number)
    opening = next(
        o for o in RoundEvidence.from_bytes(agent.fetch(manifest.evidence)).openings if o.index == 0
    )
    payload = agent.fetch(opening.update_hash)
    update = dequantise(decode_update(payload, opening))
    return payload, np.column_stack([update.precision(), update.eta()])


def level(sums: Floats) -> float:
    """The mean of the rows behind sums of products: the intercept, the last column, is 1 in each of them."""
    return float(20 + 3 * sums[-1, -1] / sums[-1, -2])


def mean(number: int) -> float:
    """The true mean of a series' training rows."""
    return float(20 + 3 * series(number).train.sample()[1].mean())


@pytest.mark.ci
@pytest.mark.threat("D1")
def test_d1_the_mean_of_a_single_series_is_read_from_one_update_unless_more_must_stand_behind_it(
    new_world: Callable[..., Any],
) -> None:
    world = federation(new_world, Table({0: 160}), min_series=1)
    world.run(1)
    assert level(shown(world, 1)[1]) == pytest.approx(mean(0), abs=0.05)

    world = federation(new_world, Table({0: 160, 1: 160}), min_series=LEAST)
    world.run(2)
    assert world.reasons(2) == ["absent", *["admitted"] * (NODES - 1)]
    assert not {"commit", "score", "reveal", "open"} & set(world.steps(0))
    (told,) = [p.detail for p in world.seen if p.step == "no update"]
    assert told.startswith("2 series here, and this federation asks for 3 behind all that a member sends")
    world.assert_one_history()  # it has the shared model all the same


@pytest.mark.threat("D2")
@pytest.mark.slow
def test_d2_the_mean_of_a_new_series_is_read_from_two_updates_unless_it_waits_for_others(
    new_world: Callable[..., Any],
) -> None:
    before, after = dict.fromkeys(range(3), 160), dict.fromkeys(range(4), 160)
    own = Table(before)
    world = federation(new_world, own, min_series=1)
    world.run(3)
    own.rows = after
    world.run(4)
    assert level(shown(world, 4)[1] - shown(world, 3)[1]) == pytest.approx(mean(3), abs=1)

    own = Table(before)
    world = federation(new_world, own, min_series=LEAST)
    world.run(1)
    own.rows = after
    world.run(2)
    world.start(0)  # what was sent last is known after a restart
    own.rows = after | {0: 165, 1: 165}
    world.run(3)
    assert shown(world, 1)[0] == shown(world, 2)[0] == shown(world, 3)[0]
    own.rows = dict.fromkeys(range(6), 160)
    world.run(4)
    assert shown(world, 4)[0] != shown(world, 1)[0]
    assert world.reasons(4) == world.reasons(3) == ["admitted"] * NODES


@pytest.mark.slow
def test_a_member_is_told_again_when_it_sends_nothing_again_and_each_round_what_waits(
    new_world: Callable[..., Any],
) -> None:
    own = Table(dict.fromkeys(range(2), 160))
    world = federation(new_world, own, min_series=LEAST)
    for number, series in enumerate((2, LEAST, LEAST + 1, LEAST + 1, 2), start=1):
        own.rows = dict.fromkeys(range(series), 160)
        world.run(number)
    told = [(p.round, p.step) for p in world.seen if p.index == 0 and p.step in ("no update", "note")]
    assert told == [(1, "no update"), (3, "note"), (4, "note"), (5, "no update")]


@pytest.mark.threat("D2")
def test_d2_a_new_update_differs_from_the_last_by_as_many_series_as_are_asked_for() -> None:
    last = {"a": 1, "b": 1, "c": 1}
    assert sendable({}, last, 3) == {"a", "b", "c"}
    assert sendable(last, last, 3) == set()
    assert sendable(last, last | {"d": 1, "e": 1}, 3) == set()
    assert sendable(last, last | {"d": 1, "e": 1, "f": 1}, 3) == {*"abcdef"}
    assert sendable(last, {"a": 2, "b": 2, "c": 1}, 3) == set()
    assert sendable(last, {"a": 2, "b": 2, "c": 2, "d": 9}, 3) == {"a", "b", "c"}, "d waits for others"
    assert sendable(last, {"a": 2, "b": 2, "d": 9}, 3) == set(), "c has gone, and only d has come"
    assert sendable(last, {"a": 2, "b": 2, "d": 9, "e": 9}, 3) == {*"abde"}


@pytest.mark.ci
@pytest.mark.threat("D3")
def test_d3_validators_blur_their_scores_where_several_series_must_stand_behind_them(
    new_world: Callable[..., Any],
) -> None:
    """What the exact scores of a validator with one series tell of it: `experiments/privacy.py`."""
    said = []
    for least in (1, LEAST):
        world = federation(new_world, Table(dict.fromkeys(range(LEAST), 160)), min_series=least)
        world.run(1)
        evidence = RoundEvidence.from_bytes(world.agents[1].fetch(world.agents[1].manifests()[0].evidence))
        said.append(np.array([reveal.scores for reveal in evidence.reveals]))
    moved = np.abs(said[0] - said[1])
    assert moved.shape == (NODES, NODES)
    assert 0 < moved.max() <= BLUR


@pytest.mark.threat("D3")
def test_d3_scores_are_blurred_a_little_and_never_out_of_range() -> None:
    said = (NOT_HELD, GATED, 0, ONE, -ONE, *[500] * 200)
    hidden = blurred(said, 2, b"secret")
    assert hidden[:3] == said[:3], "what no rows are behind stays"
    moved = np.array(hidden[5:]) - 500
    assert max(abs(moved)) <= BLUR
    assert np.std(moved) > BLUR / 2
    assert max(hidden) <= ONE
    assert hidden != blurred(said, 2, b"another")
