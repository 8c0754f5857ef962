"""Approving an invitee that asks while the command waits for it, or that asks again with another size."""

from membership.test_network_sizes import founded, peer

from ledgerfed.membership.ballot_box import BallotBox
from ledgerfed.membership.federation_file import FOUNDED, write_federation_file
from ledgerfed.membership.invitation import fingerprint
from ledgerfed.membership.invitees import Invitee, Invitees
from ledgerfed.node.runtime.members import admission
from ledgerfed.node.runtime.storage.directory import own_signer
from ledgerfed.transport import Peer


def test_an_invitee_that_asks_between_two_looks_is_found(tmp_path, monkeypatch):
    asks = Peer(bytes([7]) * 20)
    readings = iter([{"south": Invitee(bytes(16))}])
    monkeypatch.setattr(Invitees, "read", lambda _: next(readings, {"south": Invitee(bytes(16), asks)}))
    monkeypatch.setattr(admission, "POLL_SECONDS", 0)
    (found,) = admission._wait_for_requests(tmp_path, "south", lambda _: None, None)
    assert (found.address, found.name) == (asks.address, "south")


def test_an_invitee_that_states_another_size_after_a_vote_can_be_approved_again(tmp_path):
    own_signer(tmp_path)
    write_federation_file(tmp_path / FOUNDED, founded(100, 100, 100, 100, rules=10))
    invitees, notes = Invitees(tmp_path), []
    invitees.change("site5", lambda _: Invitee(bytes(16)))

    def approve(key):
        admission.approve_partners(
            tmp_path, tmp_path / "none.toml", ["site5"], lambda *_: None, key=key, tell=notes.append
        )

    invitees.change("site5", lambda invitee: invitee.with_node(peer(5, 100)))
    approve(key=None)
    invitees.change("site5", lambda invitee: invitee.with_node(peer(5, 200)))
    approve(key=fingerprint(peer(5).address))
    assert invitees.read()["site5"].approved
    assert BallotBox(tmp_path).own()[-1].peer == peer(5, 200)

    notes.clear()
    approve(key=None)  # a repeated approval is for the new size, too
    assert notes[0].startswith("site5 gets the size 200")
