"""What a reader knows from elsewhere is checked, or fails the verification: it is never ignored."""

from __future__ import annotations

from dataclasses import replace

import pytest
from support.harness.node_processes import called
from support.histories.audited_federation import Walk
from support.histories.second_verifier import runtime_code, second_verifier

from ledgerfed.audit.bundle import write_bundle
from ledgerfed.audit.trust import TrustInputs
from ledgerfed.cli import audit as commands
from ledgerfed.protocol.anchor import Anchor
from ledgerfed.protocol.hashing import keccak, to_hex
from ledgerfed.report.page import report_page


@pytest.fixture(scope="module")
def true():
    walk = Walk()
    walk.run_round()
    return walk


@pytest.fixture(scope="module")
def invented(true):
    """The same genesis; an invented epoch replaces every key, so that no member's key is needed."""
    walk = Walk()
    walk.propose(walk.change(rekeys=(0, 1, 2, 3)))
    walk.abort()
    walk.open_epoch()
    walk.run_round()
    told = walk.history()
    return replace(told, proofs={}, head=replace(told.head, hash=true.history().head.hash))


@pytest.fixture
def both(tmp_path, monkeypatch, capsys):
    """Runs both commands on a history, and returns the exit code and the output of each."""

    def run(history, *options):
        write_bundle(history, path := tmp_path / "bundle.zip")
        first = called("audit", "verify", str(path), *options)
        monkeypatch.setattr("sys.argv", ["verify_bundle.py", str(path), *options])
        return (first.code, first.out + first.err), (second_verifier().main(), capsys.readouterr().out)

    return run


@pytest.mark.threat("P3")
def test_an_invented_history_that_names_the_true_block_is_refused_by_both(true, invented, both):
    genesis, head = ("--genesis", to_hex(true.now.genesis.transcript)), true.history().head
    for code, said in both(invented, *genesis, "--block", to_hex(head.hash)):
        assert (code, "VERIFIED" in said) == (3, False)
        assert "cannot be checked: the bundle has no proofs" in said
        assert "give --transcript" in said
    assert [code for code, _ in both(invented, *genesis, "--transcript", to_hex(head.transcript))] == [3, 3]
    assert [code for code, _ in both(true.history(), *genesis, "--block", to_hex(head.hash))] == [0, 0]


@pytest.mark.threat("P3")
def test_another_members_checkpoint_tells_the_true_history_from_an_invented_one(true, invented, both):
    known = "--genesis", to_hex(true.now.genesis.transcript), "--checkpoint", to_hex(true.now.transcript)
    assert [code for code, _ in both(true.history(), *known)] == [0, 0]
    assert [code for code, _ in both(invented, *known)] == [3, 3]


def test_without_proofs_both_advise_the_transcript_and_accept_it(true, both):
    bare, genesis = replace(true.history(), proofs={}), ("--genesis", to_hex(true.now.genesis.transcript))
    for code, said in both(bare, *genesis):
        assert (code, "--transcript" in said, "--block" in said) == (0, True, False)
    (code, said), second = both(bare, *genesis, "--transcript", to_hex(bare.head.transcript))
    assert (code, second[0], "The history matches your hashes" in said) == (0, 0, True)


@pytest.mark.parametrize(("name", "step"), [("block_hash", 13), ("blocks", 13), ("contract_code_hash", 3)])
def test_what_needs_proofs_fails_without_them_in_python_and_on_the_page(true, verify, name, step):
    history = true.history()
    known = {
        "block_hash": history.head.hash,
        "blocks": {event.at.block_number: event.at.block_hash for event in history.events},
        "contract_code_hash": history.code_hash,
    }
    trust = TrustInputs(final_transcript=history.head.transcript, **{name: known[name]})
    assert verify(history, trust).passed
    report = verify(replace(history, proofs={}), trust)
    assert (report.passed, report.failure and report.failure.number) == (False, step)
    assert "cannot be checked: the bundle has no proofs" in report_page(report)
    assert report.claims == ()


def test_the_second_verifier_cannot_check_the_code_without_proofs(true, tmp_path):
    write_bundle(replace(true.history(), proofs={}), tmp_path / "bare.zip")
    with pytest.raises(ValueError, match=r"\(--code\) cannot be checked.*leave it out"):
        list(second_verifier().verify(tmp_path / "bare.zip", code=runtime_code()))


@pytest.mark.parametrize("option", ["--genesis", "--checkpoint", "--block", "--transcript"])
@pytest.mark.parametrize("value", ["", "0x"])
def test_an_empty_value_as_from_an_unset_variable_is_refused_by_both(true, both, option, value):
    assert all(code != 0 for code, _ in both(true.history(), option, value))


def test_anchors_that_no_quorum_of_the_history_signed_check_nothing(true, invented, verify):
    (done,) = true.now.certified
    signatures = next(event.signatures for event in true.log if hasattr(event, "signatures"))
    anchors = (Anchor(done.round, done.transcript, signatures),)
    assert verify(true.history(), TrustInputs(anchors=anchors)).anchored == 1
    few = (replace(anchors[0], signatures=signatures[:2]),)
    for history, trust in (
        (true.history(), TrustInputs(anchors=few)),
        (true.history(), TrustInputs(expects_anchors=True)),
        (invented, TrustInputs(anchors=anchors)),
    ):
        assert verify(history, trust).failure.number == 12


def test_an_option_does_not_silence_an_endpoint_that_says_otherwise(true, tmp_path, monkeypatch):
    history = true.history()
    write_bundle(history, tmp_path / "bundle.zip")
    blocks = {event.at.block_number: event.at.block_hash for event in history.events}
    monkeypatch.setattr(
        "ledgerfed.ledger.chain.read_hashes", lambda *_: blocks | {history.head.number: keccak(b"x")}
    )
    known = ("--rpc", "http://127.0.0.1:9", "--block", to_hex(history.head.hash))
    ended = called("audit", "verify", str(tmp_path / "bundle.zip"), *known)
    assert ended.code == 3
    assert f"the endpoint of --rpc says {to_hex(keccak(b'x'))}" in ended.err


def test_a_members_own_report_holds_on_a_chain_without_proofs(true, tmp_path):
    bare = replace(true.history(), proofs={})
    report, _ = commands.own_report(
        tmp_path, bare, true.now.genesis.transcript, tmp_path / "bundle.zip", "html"
    )
    assert report.trusted
