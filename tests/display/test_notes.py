"""Notes keep their kind and weight, and a command prints the weightiest."""

import copy
import json
import pickle
import warnings

import pytest

from ledgerfed.cli.simulations.text import report
from ledgerfed.display.notes import (
    Note,
    Weight,
    alarm,
    decisive,
    distinct,
    from_warning,
    kind_of,
    on_column,
    prefixed,
    routine,
    subject_of,
    weight_of,
    weight_of_loss,
)
from ledgerfed.display.printed_notes import printed_notes
from ledgerfed.display.wording import Wording, plain_of


def as_warning(note):
    with warnings.catch_warnings(record=True, action="always") as warned:
        warnings.warn(note, stacklevel=1)
    return from_warning(warned[0])


@pytest.mark.parametrize(
    "passage",
    [
        lambda note: pickle.loads(pickle.dumps(note)),
        copy.deepcopy,
        as_warning,
        lambda note: prefixed("north.csv: ", note),
        lambda note: on_column("north.csv", "age", note),
        lambda note: distinct([str(note), note, routine(note)])[0],
    ],
)
def test_a_note_keeps_its_kind_weight_and_subject(passage):
    note = passage(Note("9 rows are left out", "rows", Weight.DECISIVE, about="age"))
    assert note.endswith("9 rows are left out")
    assert (kind_of(note), weight_of(note), subject_of(note)) == ("rows", Weight.DECISIVE, "age")


def test_a_note_is_its_text_for_programs_and_keeps_its_plain_form():
    note = prefixed("north: ", decisive(Wording("set `ridge`", "choose a penalty")))
    assert (json.dumps([note]), repr(note)) == ('["north: set `ridge`"]', "'north: set `ridge`'")
    assert plain_of(pickle.loads(pickle.dumps(note))) == "north: choose a penalty"


def test_a_loss_matters_from_one_in_twenty():
    assert [weight_of_loss(lost, 200) for lost in (9, 10)] == [Weight.ORDINARY, Weight.DECISIVE]


def test_the_weightiest_three_are_printed_and_the_rest_counted():
    notes = [routine("method"), "read a", "read b", "read c", decisive("lost"), "read a"]
    assert printed_notes(notes).others == [
        *("note: lost", "note: read a", "note: read b"),
        "--details has 2 more notes, with 1 on how your data were read, changed or left out",
    ]
    assert printed_notes(notes, details=True).others == [f"note: {note}" for note in notes[:-1]]


def test_routine_notes_are_only_counted():
    assert printed_notes([routine("method")]).others == ["--details has 1 note on the method"]
    assert printed_notes([]).others == []


def test_notes_of_one_kind_take_one_place():
    notes = [Note("few", "rows"), Note("some", "rows"), decisive("many", "rows"), "units", "dates"]
    assert printed_notes(notes).others[:3] == [
        "note: many (and 2 more like it)",
        "note: units",
        "note: dates",
    ]


def test_a_fourth_decisive_note_is_announced():
    lines = printed_notes(map(decisive, "abcd")).others
    assert lines[2:] == ["note: c", "--details has 1 more note that could also change your decision"]


def test_all_alarms_stand_above_the_verdict_and_use_up_the_places():
    notes = [decisive("lost"), *map(alarm, "abcd")]
    assert report(["verdict"], ["table"], notes=notes, last=["wrote"], heading=["event"]) == [
        *("event", "warning: a", "warning: b", "warning: c", "warning: d", ""),
        *("verdict", "", "table", ""),
        *("--details has 1 more note that could also change your decision", "wrote"),
    ]
