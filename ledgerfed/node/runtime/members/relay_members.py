"""The members that a relay lets in: those of the file that it was given, and of the epochs that follow.

A relay asks no chain. It hears the announcements that it passes on, and follows an epoch when f + 1
validators of its present file tell the same members and rules. A newly given file replaces what it has
learned.
"""

from __future__ import annotations

import threading
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from ledgerfed.errors import ConfigurationError, InvalidValueError, LedgerFedError
from ledgerfed.files import write_whole
from ledgerfed.membership.announcements import ANNOUNCEMENT, FileAnnouncement, agreed_on, completed
from ledgerfed.membership.epochs import as_registered
from ledgerfed.membership.federation_file import FederationFile, read_federation_file
from ledgerfed.protocol.canonical import document_hash
from ledgerfed.protocol.change import VACANT
from ledgerfed.protocol.document import Document
from ledgerfed.protocol.hashing import Hash, keccak
from ledgerfed.transport.envelope import EVERYONE, read_credentials, require_authentic

FILE: Final = "followed.json"


@dataclass(frozen=True, slots=True)
class Followed(Document):
    """The newest epoch that a relay has followed from the federation file with the hash `given`."""

    given: Hash
    epoch: int
    file: FederationFile


class RelayMembers:
    """Follows the federation of the file at `given`, and keeps what it learns in the directory `home`."""

    def __init__(self, home: Path, given: Path) -> None:
        self._path = home / FILE
        self._given = given
        self._lock = threading.Lock()
        self._told: dict[bytes, FileAnnouncement] = {}
        self._followed: Followed | None = None
        try:
            with suppress(FileNotFoundError):
                self._followed = Followed.from_bytes(self._path.read_bytes())
        except InvalidValueError as error:
            raise ConfigurationError(
                f"{self._path} is damaged: {error}; move it away, and copy a member's founded.json to {given}"
            ) from error

    def hear(self, message: Any) -> None:
        """Take note of a message that passes, if it is a member's announcement; any thread may call it."""
        followed = self._followed
        if followed is None or message.attachment is None or message.payload is None:
            return
        with suppress(LedgerFedError):  # nobody's, a faulty member's, or a later release's
            envelope, signature = read_credentials(message.attachment.to_bytes())
            if envelope.topic == ANNOUNCEMENT and keccak(data := message.payload.to_bytes()) == envelope.data:
                file = followed.file
                require_authentic(envelope, signature, file.federation, file.addresses, EVERYONE)
                sender = file.addresses[envelope.sender]
                said = FileAnnouncement.from_bytes(data)
                with self._lock:
                    if said.epoch >= self._told.get(sender, said).epoch:  # anybody can send an old one again
                        self._told[sender] = said

    def file(self) -> FederationFile:
        """Return the present federation file; raises as `read_federation_file` does for the given one."""
        given = read_federation_file(self._given)
        digest = document_hash(given.document())
        before = self._followed
        if before is None or before.given != digest:
            before = Followed(digest, 0, given)
        file = before.file
        with self._lock:
            told = {
                i: self._told[address] for i, address in enumerate(file.addresses) if address in self._told
            }
        after = before
        if (agreed := agreed_on(file, told)) is not None and agreed.epoch >= before.epoch:
            file = as_registered(file, agreed.file.addresses, agreed.file.config)
            after = Followed(digest, agreed.epoch, completed(file, {i: told[i].file for i in told}, VACANT))
        if after != before:
            write_whole(self._path, after.to_bytes())
        self._followed = after
        return after.file
