"""Approving an invitee that asks while the command waits for it."""

from ledgerfed.membership.invitees import Invitee, Invitees
from ledgerfed.node.runtime.members import admission
from ledgerfed.transport import Peer


def test_an_invitee_that_asks_between_two_looks_is_found(tmp_path, monkeypatch):
    asks = Peer(bytes([7]) * 20)
    readings = iter([{"south": Invitee(bytes(16))}])
    monkeypatch.setattr(Invitees, "read", lambda _: next(readings, {"south": Invitee(bytes(16), asks)}))
    monkeypatch.setattr(admission, "POLL_SECONDS", 0)
    (found,) = admission._wait_for_requests(tmp_path, "south", lambda _: None, None)
    assert (found.address, found.name) == (asks.address, "south")
