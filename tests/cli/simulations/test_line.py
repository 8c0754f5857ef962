"""What follows from the fields of `Line`: refusals, and the order of a printed command."""

from dataclasses import fields

import pytest
from support.harness.node_processes import called

from ledgerfed.cli.simulations.line import _PRINTED_FIRST, _PRINTED_LAST, Line


def test_the_printed_order_names_only_fields():
    assert {*_PRINTED_FIRST.split(), *_PRINTED_LAST.split()} <= {one.name for one in fields(Line)}


def test_a_given_setting_keeps_its_place_and_proposed_ones_come_last():
    line = Line((), members=2, keep_unusual=True, ignore=["a"], target="y")
    proposed = line.changed(min_events=2).changed(ignore=["a", "b"])
    flags = "--target y --ignore a --ignore b --keep-unusual --members 2 --min-events 2"
    assert str(proposed) == f"ledgerfed simulate {flags}"


@pytest.mark.parametrize(
    ("words", "said"),
    [
        ("--task risk --hostile a=b --plot a.png", "--plot belongs to --task forecast"),
        ("--task risk --freq D --jobs 1 --rounds 2", "--rounds belongs to --task forecast"),
        ("--task risk --freq D --sheet one", "--sheet belongs to --task forecast"),
        ("--event 1 --by-modality", "--by-modality belongs to --task risk"),
        ("--rule mean --python p", "--python belongs to a Flower app"),
    ],
)
def test_a_flag_of_another_task_is_refused_by_name(words, said):
    ended = called("simulate", *words.split())
    assert ended.code == 2
    assert said in ended.err
