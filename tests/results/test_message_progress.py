"""The certified results of a plan of messages speak of steps, and never of sums."""

import re
from dataclasses import replace

from support.histories.message_walk import LETTERS, MessageWalk

from ledgerfed.results.study import Study

NAMES = ("service", "north", "south", "west")


def study_of(walk: MessageWalk) -> Study:
    return Study(walk.standing.config, walk.standing.model)


def test_the_results_have_the_steps_with_their_senders_and_who_has_left():
    walk = MessageWalk(replace(LETTERS, epsilon="3", delta="0.00001"))
    assert "0 of 3 steps are certified" in study_of(walk).state_in_words(NAMES.__getitem__)
    walk.send()
    walk.remove(2)
    walk.send()

    study = study_of(walk)
    results = study.results(NAMES.__getitem__)
    assert study.state == "running"
    assert results.named("steps")[1].rows == (
        (1, "offer", "certified", "service, north, south, west"),
        (2, "answer", "certified", "service, north, west"),
        (3, "thanks", "due", ""),
    )
    assert ("south", 4, "member; has left") in results.named("members")[1].rows
    text = "\n".join(results.lines())
    assert "Members that have left: south." in text
    assert "epsilon 3 and delta 0.00001" in text
    assert not re.search(r"\b(sums?|totals?|updates?|restart)\b", text, re.IGNORECASE)
    assert study_of(walk.finish()).state == "finished"


def test_a_plan_is_halted_if_its_proposer_leaves_before_the_end():
    walk = MessageWalk()
    walk.send()
    walk.remove(0)
    assert study_of(walk).state == "halted"
    assert "its proposer service has left" in study_of(walk).state_in_words(NAMES.__getitem__)
