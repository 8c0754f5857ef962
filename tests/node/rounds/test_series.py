"""A member with several series, whose table is read again before each round."""

from __future__ import annotations

from dataclasses import dataclass, field, replace

import numpy as np
import pytest
from node.rounds.conftest import BASIS, NODES, configuration, panel, same

from ledgerfed.data.regression import dequantise
from ledgerfed.data.regression.random_effects import add_up
from ledgerfed.data.series import Panel, split
from ledgerfed.errors import ConfigurationError
from ledgerfed.protocol.evidence import RoundEvidence
from ledgerfed.protocol.payload import Update
from ledgerfed.tasks.forecast.families import load_family
from ledgerfed.tasks.forecast.model.training.local import PreparedSeries, Reading, fit_local, prepare
from ledgerfed.tasks.forecast.model.training.scoring import held_out
from ledgerfed.tasks.forecast.model.training.update import make_update


def prepared(number: int, length: int = 160, rows: Panel | None = None) -> PreparedSeries:
    found = rows or panel(number, length)
    return prepare(found, split(found, holdout=40, train=80, test=30), BASIS)


@dataclass
class Table:
    """A table that grows, or cannot be read, as its test says."""

    series: tuple[PreparedSeries, ...]
    broken: bool = False
    read_in: list[int] = field(default_factory=list)

    def __call__(self) -> Reading:
        if self.broken:
            raise ConfigurationError("the table is locked; close it")
        self.read_in.append(len(self.series))
        return Reading(self.series)


def updates(series: tuple[PreparedSeries, ...]) -> list[Update]:
    base, family = configuration().genesis_model(), load_family("ar")
    return [make_update(b, fit_local(b, family), base) for b in series]


def test_a_member_with_several_series_sends_what_as_many_members_would_send_in_sum() -> None:
    drifting = replace(panel(9), target=np.cumsum(panel(9).target - 20))  # little noise about its lags
    each = updates((prepared(0), prepared(1), prepared(2), prepared(9, rows=drifting)))
    sent, parts = dequantise(add_up(each)), [dequantise(update) for update in each]
    precision, eta = sum(part.precision() for part in parts), sum(part.eta() for part in parts)
    assert sent.n == sum(part.n for part in parts)
    assert sent.precision() == pytest.approx(precision, abs=precision.max() / 1024)
    assert sent.eta() == pytest.approx(eta, abs=np.abs(eta).max() / 1024)
    energy = [float(part.z @ part.z) + part.residual for part in (sent, *parts)]
    assert energy[0] == pytest.approx(sum(energy[1:]), rel=1e-3)
    assert sent.precision()[-1, -1] * sent.s2 / sent.n == pytest.approx(1, abs=0.01), "a column of ones"


def test_one_series_is_sent_as_it_is() -> None:
    (update,) = updates((prepared(0),))
    assert add_up([update]) is update


@pytest.mark.ci
def test_members_with_very_different_numbers_of_series_are_admitted_and_train_one_model(world) -> None:
    for index, series in enumerate((1, 12, 1, 4)):
        mine = tuple(prepared(1000 * index + number) for number in range(series))
        world.tables[index] = same(Reading(mine))
    world.start()
    world.run(2)
    world.assert_one_history()
    assert world.reasons(1) == world.reasons(2) == ["admitted"] * NODES


@pytest.mark.ci
def test_a_series_that_cannot_be_fitted_is_left_out_and_named(world) -> None:
    flat = replace(panel(7), name="dead sensor", target=np.full(160, 5.0))
    world.tables[0] = same(Reading((prepared(0), prepared(0, rows=flat), prepared(8))))
    world.start()
    world.run(1)
    assert world.reasons(1) == ["admitted"] * NODES
    (told,) = [p.detail for p in world.seen if p.step == "left out"]
    assert told.startswith("'dead sensor' is left out: ")


@pytest.mark.ci
def test_a_member_whose_series_are_too_short_gets_the_model_of_the_others(world) -> None:
    world.tables[1] = same(Reading((), ("'new' is too short",)))
    world.news_rows = 1
    world.start()
    world.run(1)
    world.assert_one_history()
    assert world.reasons(1) == ["admitted", "absent", "admitted", "admitted"]
    assert world.steps(1, 1).count("left out") == 1
    assert not {"commit", "score", "sit out"} & set(world.steps(1, 1))
    assert "certify" in world.steps(1, 1), "it checks and signs what the others decide"


@pytest.mark.ci
def test_the_table_is_read_again_when_a_round_opens(world) -> None:
    table = world.tables[0] = Table((prepared(0),))
    world.start()
    world.run(1)
    table.series = (prepared(0), prepared(8))
    world.run(2)
    table.broken = True
    world.run(4)
    assert table.read_in == [1, 2]
    assert [m.verdicts[0].admitted for m in world.agents[0].manifests()] == [True] * 4
    (told,) = [p.detail for p in world.seen if p.step == "old rows"]
    assert told == "the table is locked; close it; going on with the rows read before"
    first, *later = _claimed_samples(world, 0)
    assert first < 80, "before there is a model nobody claims more than a few rows a column"
    assert later == [160, 160, 160]


@pytest.mark.ci
def test_a_member_reports_a_drift_when_a_sensible_share_of_its_series_drifts(world) -> None:
    """A quarter here: as large a share as it takes of the members."""
    steady = tuple(prepared(number) for number in range(5))
    table = world.tables[0] = Table(steady)
    world.start()
    world.run(1)
    table.series = (_changed(0), *steady[1:])
    world.run(2)
    table.series = (_changed(0), _changed(1), *steady[2:])
    world.run(3)
    assert [m.drift.flagged for m in world.agents[0].manifests()] == [0, 0, 1]


def _changed(number: int) -> PreparedSeries:
    """A series that has become restless."""
    found = panel(number)
    target = found.target.copy()
    target[90:] = 20 + 8 * (target[90:] - 20)
    return prepared(number, rows=replace(found, target=target))


def _claimed_samples(world, index: int) -> list[int]:
    agent = world.agents[index]
    evidence = [RoundEvidence.from_bytes(agent.fetch(m.evidence)) for m in agent.manifests()]
    return [e.openings[index].n_samples for e in evidence]


def test_scores_count_the_hold_out_rows_of_all_series() -> None:
    series = (prepared(0), prepared(8))
    X, y = held_out(series)
    assert len(y) == sum(int(b.holdout.rows.sum()) for b in series)
    assert X.shape == (len(y), BASIS.width)
