"""The validators' signatures under the beginnings of epochs, as one node collects them."""

from __future__ import annotations

import json
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Final

from ledgerfed.errors import ConfigurationError, InvalidValueError, VerificationError
from ledgerfed.files import write_whole
from ledgerfed.ledger.keys import Signer
from ledgerfed.membership.announcements import Handover, handover_digest
from ledgerfed.node.rounds.witnesses import settled_transcript
from ledgerfed.protocol.canonical import rows
from ledgerfed.protocol.hashing import EMPTY
from ledgerfed.protocol.replay import FederationState
from ledgerfed.protocol.replay.epochs import Epoch
from ledgerfed.protocol.signature import require_signer
from ledgerfed.protocol.transcript import Phase

FILE: Final = "handovers.json"


class Handovers:
    """The handovers in a node's directory; each was checked against the chain when it came."""

    def __init__(self, home: Path, signer: Signer) -> None:
        self._path, self._signer = home / FILE, signer
        try:
            kept = [*map(Handover.from_document, rows(FILE, json.loads(self._path.read_text("utf-8"))))]
        except FileNotFoundError:
            kept = []
        except (ValueError, InvalidValueError) as error:
            raise ConfigurationError(
                f"{self._path} is damaged: {error}; move it away: the node gets it again from the others"
            ) from error
        self._held = {(one.transcript, one.validator): one for one in kept}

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
        due = settled_transcript(view, view.block) if view.phase is Phase.OPEN else EMPTY
        coming = {} if due == EMPTY else {due: view.epoch}
        known = before | coming
        count = len(self._held)
        for transcript, epoch in (known if is_confirmed else coming).items():
            index = epoch.index_of(self._signer.address)
            if index is not None and (transcript, index) not in self._held:
                signature = self._signer.sign_digest(handover_digest(view.federation, transcript))
                self._held[transcript, index] = Handover(transcript, index, signature)
        for one in told:
            if one.transcript in known and (one.transcript, one.validator) not in self._held:
                self._take(view, known[one.transcript], one)
        if len(self._held) != count:
            write_whole(self._path, json.dumps([one.document() for one in self.held], indent=1).encode())

    def _take(self, view: FederationState, before: Epoch, one: Handover) -> None:
        if one.validator in before.committee:
            digest = handover_digest(view.federation, one.transcript)
            with suppress(VerificationError):  # a faulty member's
                require_signer(digest, one.signature, before.members[one.validator], "a handover")
                self._held[one.transcript, one.validator] = one
