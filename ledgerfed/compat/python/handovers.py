"""The released `Handovers`, which binds no signer. No node uses it.

Internal: it may change in any release.
"""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

from ledgerfed.ledger.keys import Signer
from ledgerfed.membership.announcements import Handover, handover_digest
from ledgerfed.node.rounds.handovers import coming_epoch, is_signed
from ledgerfed.node.runtime.members.handovers import read_handovers, write_handovers
from ledgerfed.protocol.replay import FederationState
from ledgerfed.protocol.replay.epochs import Epoch


class Handovers:
    """The handovers in a node's directory; each was checked against the chain when it came."""

    def __init__(self, home: Path, signer: Signer) -> None:
        self._home, self._signer = home, signer
        self._held = {(one.transcript, one.validator): one for one in read_handovers(home)}

    @property
    def held(self) -> tuple[Handover, ...]:
        """All of them."""
        return tuple(self._held.values())

    def signers(self, epoch: Epoch) -> set[int]:
        """Return the validators of the epoch before that have signed this one's beginning."""
        return {validator for transcript, validator in self._held if transcript == epoch.transcript}

    def collect(self, view: FederationState, told: Iterable[Handover], *, is_confirmed: bool) -> None:
        """Sign what this node sees, and keep those of the `told` ones that fit its chain.

        It signs an epoch that is due, and all that have begun if the one in force `is_confirmed`.
        """
        before = {later.transcript: view.epochs[later.number - 1] for later in view.epochs[1:]}
        due = coming_epoch(view)
        coming = {} if due is None else {due.transcript: view.epoch}
        known = before | coming
        count = len(self._held)
        for transcript, epoch in (known if is_confirmed else coming).items():
            index = epoch.index_of(self._signer.address)
            if index is not None and (transcript, index) not in self._held:
                signature = self._signer.sign_digest(handover_digest(view.federation, transcript))
                self._held[transcript, index] = Handover(transcript, index, signature)
        for one in told:
            if one.transcript in known and is_signed(view, known[one.transcript], one):
                self._held.setdefault((one.transcript, one.validator), one)
        if len(self._held) != count:
            write_handovers(self._home, self.held)
