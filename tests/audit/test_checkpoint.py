"""Another member's two hashes confirm a history up to its last certified round, and no further."""

from __future__ import annotations

import shlex
from dataclasses import replace

import pytest
from support.harness.node_processes import called
from support.histories.audited_federation import Walk

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.audit.checkpoint import Checkpoint
from ledgerfed.audit.trust import TrustInputs
from ledgerfed.errors import NotFoundError


@pytest.fixture(scope="module")
def histories():
    """One federation after its first round, after a later change of keys, and after a further round."""
    walk = Walk()
    walk.run_round()
    first = walk.history()
    walk.propose(walk.change(rekeys=(0, 1, 2, 3)))
    walk.abort()
    walk.open_epoch()
    changed = walk.history()
    walk.run_round()
    return first, changed, walk.history()


def told_by(history, number=None):
    point = Checkpoint.of(history.events, number)
    return TrustInputs(point.genesis, checkpoint=point.transcript)


def test_later_events_leave_the_hashes_as_they_are_and_are_not_confirmed_by_them(histories, verify):
    first, changed, _ = histories
    assert Checkpoint.of(first.events).labelled() == Checkpoint.of(changed.events).labelled()
    report = verify(changed, told_by(first))
    assert (report.passed, report.confirmed, report.trusted, report.complete) == (True, True, False, False)
    assert "confirms the history up to round 1, but not its 2 later events; ask" in report.verdict
    assert verify(changed, replace(told_by(first), final_transcript=report.checkpoint.last)).trusted


def test_a_member_that_is_further_on_confirms_an_earlier_bundle_but_not_its_end(histories, verify):
    first, _, longer = histories
    report = verify(first, told_by(longer, 1))
    standing = {claim.about: claim.standing for claim in report.claims}
    assert (report.trusted, report.complete) == (True, False)
    assert (standing["checkpoint"], standing["end"]) == ("proved", "not checked")
    with pytest.raises(NotFoundError, match=r"round 2 is not certified.*the last certified round is 3"):
        told_by(longer, 2)


def test_rounds_that_are_added_or_left_out_are_refused_with_the_round_to_ask_for(histories, verify):
    first, _, longer = histories
    for bundle, other, number in ((longer, first, 3), (first, longer, 1)):
        report = verify(bundle, told_by(other))
        assert (report.failure.number, report.confirmed) == (12, False)
        assert f"`ledgerfed audit hashes --round {number}`" in report.verdict


def test_the_transcript_still_means_the_very_end_and_its_refusal_names_the_checkpoint(histories, verify):
    first, changed, _ = histories
    assert "give --checkpoint" in verify(changed, TrustInputs(final_transcript=first.head.transcript)).verdict


def test_the_command_prints_a_short_line_for_each_check_and_the_verdict_last(histories, tmp_path):
    write_bundle(histories[0], bundle := tmp_path / "our study.zip")
    _, *check = shlex.split(Checkpoint.of(histories[0].events).check(bundle))
    short, long = called(*check).out, called(*check, "--details").out
    assert len(short.split()) < 200 < len(long.split())
    assert [len(line) < 50 for line in short.splitlines() if " PASS " in line] == [True] * 13
    assert short.count("the member that gave") == 1
    for said in (short, long):
        assert said.splitlines()[-1].startswith("VERIFIED: 1 rounds, 1 certified. The signatures are valid")
    unconfirmed = called(*check[:-2]).out
    assert (unconfirmed.count("--checkpoint"), unconfirmed.count("score")) == (1, 2)  # and step 7's title
    assert "another member (`ledgerfed audit hashes --round 1`)" in unconfirmed.splitlines()[-1]
    rejected = called(*check[:-1], "0x" + "11" * 32).out.splitlines()[-1]
    assert rejected.startswith("REJECTED at step 12")
    assert "Do not rely on this bundle" in rejected
