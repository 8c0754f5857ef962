"""An object that holds a key, a secret or a salt does not show it in a log or a traceback."""

import pytest

from ledgerfed.data.modalities.patients.withdrawn import Withdrawn
from ledgerfed.membership.invitation import SECRET_BYTES, Invitation
from ledgerfed.membership.invitees import Invitee
from ledgerfed.node.runtime.storage.withdrawal_record import Record

ADDRESS = bytes([1] * 20)
HOLDERS = {
    "invitation": lambda secret: Invitation("south", "https://north.example", ADDRESS, secret[:SECRET_BYTES]),
    "invitee": Invitee,
    "withdrawn": Withdrawn,
    "record of withdrawals": Record,
}


@pytest.mark.parametrize("holder", HOLDERS)
def test_a_printed_object_does_not_show_its_secret(holder):
    assert "zzzz" not in repr(HOLDERS[holder](b"z" * 32))
