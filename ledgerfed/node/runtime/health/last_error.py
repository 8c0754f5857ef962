"""Keeps the error that ends a node in its note, for `status`, health and the dashboard.

The node's `StateReporter` drops the error after the node's next good step.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from ledgerfed.errors import LedgerFedError, NewerVersionError, lack_of_memory, without_secrets
from ledgerfed.files import disk_full
from ledgerfed.transport.peers_note import note_error


@contextmanager
def noting_error(home: Path) -> Iterator[None]:
    """Note down an error that ends the block, and raise it again; the caller holds the node's directory."""
    try:
        yield
    except NewerVersionError:  # a directory that a later release has written stays as it is
        raise
    except (Exception, SystemExit) as error:  # a member's client may raise anything
        known = disk_full(error) or lack_of_memory(error) or error
        message = str(known) if isinstance(known, LedgerFedError | OSError) else repr(known)
        # A disk that refuses the note must not hide the error, which the caller prints.
        with suppress(OSError):
            note_error(home, " ".join(without_secrets(message).split()))
        raise
