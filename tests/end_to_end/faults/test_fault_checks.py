"""The checks of `make test-faults` can fail, its operator does only what is named, and seeds replay."""

from types import SimpleNamespace

import pytest
from support.faults import invariants
from support.faults.faults import FAULTS
from support.faults.invariants import BrokenInvariantError, CertifiedRounds
from support.faults.remedies import Action, Verb, actions_named
from support.faults.schedule import FAMILIES, KINDS, draw_faults, parse_fault
from support.faults.trial import Trial

from ledgerfed.protocol.replay.events import Certified, Disputed, MemberLeft, Place

HASH = bytes(32)
PLACE = Place(block_number=7, block_hash=HASH, tx_hash=HASH, log_index=0, timestamp=0)


def certificate(number, transcript=HASH):
    return Certified(PLACE, number, manifest=HASH, model=HASH, reputations=HASH, transcript=transcript)


@pytest.mark.parametrize("site", ["s0", "s1"])
def test_a_round_with_a_second_certificate_is_found_at_the_same_site_or_another(site):
    rounds = CertifiedRounds()
    rounds.add("s0", "net", [certificate(1), certificate(2)])
    rounds.add(site, "net", [certificate(1)])
    rounds.add(site, "odds1", [certificate(2, b"x" * 32)])
    with pytest.raises(BrokenInvariantError, match=r"invariant 1 .*round 2 of net was certified twice"):
        rounds.add(site, "net", [certificate(2, b"x" * 32)])


def test_a_bundle_must_have_the_rounds_that_its_site_once_had():
    rounds = CertifiedRounds()
    rounds.add("s1", "net", [certificate(1), certificate(2)])
    rounds.add("s1", "net", [certificate(1)])
    had = rounds.rounds("s1", "net")
    invariants.require_rounds_kept("s1", "net", had, map(certificate, (1, 2, 3)))
    with pytest.raises(BrokenInvariantError, match=r"invariant 1 .*lacks the rounds \[2\]"):
        invariants.require_rounds_kept("s1", "net", had, map(certificate, (1, 3)))


@pytest.mark.parametrize(("name", "last"), [("net", 1), ("net", None), ("other", 2)])
def test_a_status_that_has_gone_back_is_found(name, last):
    invariants.require_not_behind("s1", "net", {1, 2}, {"studies": [{"name": "net", "last_round": 2}]})
    with pytest.raises(BrokenInvariantError, match=r"invariant 1 .*gone back from round 2"):
        invariants.require_not_behind("s1", "net", {1, 2}, {"studies": [{"name": name, "last_round": last}]})


@pytest.mark.parametrize(
    "event",
    [
        Disputed(PLACE, round=1, fault=1, culprits=2, proof=HASH, contested=False, transcript=HASH),
        MemberLeft(PLACE, index=2, member=b"m" * 20, epoch=1),
    ],
)
def test_a_conviction_or_a_removal_on_the_chain_is_found(event):
    invariants.require_no_dispute("s1", "net", [certificate(1)])
    with pytest.raises(BrokenInvariantError, match="invariant 2"):
        invariants.require_no_dispute("s1", "net", [certificate(1), event])


@pytest.mark.parametrize(
    ("event", "detail"), [("challenge doubled", ""), ("certified", "3 admitted; not 0 V2:equivocation")]
)
def test_a_reported_blame_is_found_and_a_late_update_is_none(event, detail):
    invariants.require_no_blame("s1", [{"event": "certified", "detail": "3 admitted; not 0 V3:not-in-time"}])
    with pytest.raises(BrokenInvariantError, match="invariant 2"):
        invariants.require_no_blame("s1", [{"event": event, "detail": detail}])


@pytest.mark.parametrize(
    "wrong",
    [{"kind": "chain-away"}, {"stops": False}, {"what": "The host s2 has lied."}, {"remedy": "Wait."}],
)
def test_an_invalid_block_must_be_named_with_its_host_and_a_move(wrong):
    def require(concern, in_health):
        health = {"checks": [{"detail": in_health}]}
        invariants.require_host_named("s1", "s0", {"concerns": [concern]}, health)

    what, remedy = "The host s0 has lied.", "Run `ledgerfed chain move NAME`."
    concern = {"kind": "invalid-block", "stops": True, "what": what, "remedy": remedy}
    require(concern, in_health=what)
    for unsound, in_health in ((concern | wrong, (concern | wrong)["what"]), (concern, "All is well.")):
        with pytest.raises(BrokenInvariantError, match="invariant 3"):
            require(unsound, in_health)


def test_a_study_goes_on_only_if_the_site_sends_in_a_round_that_is_certified():
    class ReportingSite:
        name, runs, events = "s0", True, ()

        def __init__(self, **rounds):
            self._rounds = rounds

        def reported(self, event, study, after=0):
            return [{"round": self._rounds[event]}] if event in self._rounds else []

    def await_rounds(site):
        trial = Trial(SimpleNamespace(folder=None, sites=[site]), patience=0)
        trial.watch = lambda: None  # this site has no files
        trial.await_rounds(["net"])

    await_rounds(ReportingSite(commit=3, certified=3))
    with pytest.raises(BrokenInvariantError, match=r"invariant 3 .*net certifies no round with s0"):
        await_rounds(ReportingSite(commit=4, certified=3))


@pytest.mark.parametrize("rows", [[["age", 0.02001]], [["dose", 0.02]], [["age", float("nan")]], []])
def test_other_coefficients_than_the_pooled_ones_are_found(rows):
    invariants.require_pooled("s1", "odds1", {"results": [{"rows": [["age", 0.02]]}]}, {"age": 0.02})
    with pytest.raises(BrokenInvariantError, match="invariant 4"):
        invariants.require_pooled("s1", "odds1", {"results": [{"rows": rows}]}, {"age": 0.02})


@pytest.mark.parametrize(
    ("remedy", "actions"),
    [
        ("`ledgerfed up` starts it again.", [Action(Verb.START)]),
        ("Make room elsewhere, and start the node again.", [Action(Verb.MAKE_ROOM), Action(Verb.START)]),
        ("Renew north.pem.", [Action(Verb.RENEW)]),
        ("node/devnet cannot be used; if it is damaged, move it away.", [Action(Verb.MOVE_AWAY, "devnet")]),
        ("Move /srv/node/devnet away.", [Action(Verb.MOVE_AWAY, "devnet")]),
        ("node/devnet is lost; move node away, and run `ledgerfed restore FILE`.", [Action(Verb.RESTORE)]),
        ("Run `ledgerfed backup FILE`, then `ledgerfed restore FILE`.", [Action(Verb.RESTORE_NEW)]),
        ("`ledgerfed study start odds1` starts it.", [Action(Verb.RUN, "study start odds1")]),
        ("Mend that; `ledgerfed peers` shows the links.", []),
        ("Move it away.", []),
        ("Move node/chain.behind away, or delete it.", []),
        ("Run `ledgerfed chain move s1 --without s0`, or `ledgerfed study close odds1`.", []),
    ],
)
def test_the_operator_does_what_a_remedy_names_and_never_gives_up_a_round(tmp_path, remedy, actions):
    directory = tmp_path / "node"
    (directory / "devnet").mkdir(parents=True)
    (directory / "chain.behind").touch()
    assert actions_named({"what": "Something is wrong.", "remedy": remedy}, directory) == actions


def test_a_seed_draws_the_same_faults_again_and_one_of_each_family():
    faults = draw_faults(7, count := len(FAMILIES))
    assert faults == draw_faults(7, 25)[:count] != draw_faults(8, count)
    assert [parse_fault(str(fault)) for fault in faults] == faults
    assert all({fault.kind for fault in faults} & {*family} for family in FAMILIES)
    assert FAULTS.keys() == {*KINDS}


@pytest.mark.parametrize("text", ["kill", "kill:4", "flood:0"])
def test_an_unknown_fault_is_refused_with_the_known_ones(text):
    with pytest.raises(ValueError, match=rf"'{text}' is no fault; .* snapshot"):
        parse_fault(text)
