"""Series whose names differ only in case, spaces or zeros count once towards `min_series`."""

from __future__ import annotations

from dataclasses import replace

import pytest
from node.rounds.conftest import BASIS, NODES, panel, same
from support.federations.secure_world import Numbers, secure

from ledgerfed.data.series import split
from ledgerfed.errors import InvalidValueError
from ledgerfed.node.training.spent import Span, Spent
from ledgerfed.protocol.privacy import SecureSum
from ledgerfed.tasks.forecast.min_cohort import sendable
from ledgerfed.tasks.forecast.model.training.batches import next_batch
from ledgerfed.tasks.forecast.model.training.local import Reading, prepare

SPELLINGS = ("bed 7", "Bed 07", "BED  7")


def panels(names):
    return [replace(panel(number), name=name) for number, name in enumerate(names)]


def table(names):
    return same(
        Reading(tuple(prepare(p, split(p, holdout=40, train=80, test=30), BASIS) for p in panels(names)))
    )


@pytest.mark.threat("D1")
def test_a_member_with_one_series_in_three_spellings_sends_nothing_and_is_told_why(new_world):
    world = new_world(config={"min_series": 3})
    world.tables = {0: table(SPELLINGS), **{index: table("abc") for index in range(1, NODES)}}
    world.start(0)
    world.start(1, 2)
    world.run(1, until=lambda: {"commit", "no update"} & {*world.steps(0)} and "commit" in world.steps(1))
    told = {step.step: step.detail for step in world.seen if step.index == 0}
    assert "commit" not in told
    assert not world.agents[0].task.may_score()
    assert told["no update"].startswith("1 series here, and this federation asks for 3")
    assert told["note"].startswith("3 ids count as 1 in the privacy rules")


@pytest.mark.threat("D2")
def test_names_that_are_written_anew_are_no_change():
    last, anew = {"P01": 1, "P02": 1, "P03": 1}, {"p1": 1, "p2": 1, "p3": 1}
    assert sendable(last, anew, 3) == set()
    assert sendable(last, anew | {"p4": 1}, 3) == set()
    assert sendable(last, dict.fromkeys([*anew, "p4"], 2), 3) == anew.keys(), "p4 waits for others"
    assert sendable(last, last | {"p4": 1, "P4": 1, "p04": 1}, 3) == set()
    assert sendable(last, dict.fromkeys([*last, "p1"], 2), 3) == last.keys(), "a second spelling waits too"
    assert len(sendable(last, anew | {"p4": 1, "p5": 1, "p6": 1}, 3)) == 6


@pytest.mark.threat("H3")
def test_one_series_in_three_spellings_fills_no_batch():
    terms = BASIS, SecureSum(batches=1), Spent(), 0
    assert len(next_batch(panels("abc"), *terms, min_series=3).series) == 3
    with pytest.raises(InvalidValueError, match=r"^1 series with .* needs 3 series"):
        next_batch(panels(SPELLINGS), *terms, min_series=3)


@pytest.mark.threat("H2")
def test_what_an_earlier_release_may_have_sent_in_a_batch_without_a_record_is_spent(new_world):
    class Resliced(Numbers):
        def summand(self, start):
            return replace(super().summand(start), doubtful=(Span("5"),))

    world, _ = secure(new_world, task=Resliced)
    world.start(0)
    node, spendings = world.agents[0].node, world.agents[0].task._spendings
    node.follow()
    spendings.spent()
    node.chain.view = replace(
        node.chain.view, given_up=(1,), current=replace(node.chain.view.current, opened_at=bytes(32))
    )
    assert [k for k in range(8) if spendings.spent().touches(Span(str(k)))] == [0, 5]
