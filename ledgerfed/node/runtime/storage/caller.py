"""The member of a directory, as `tunnel.callers` asks for it when a one port is dialled."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path
from typing import TYPE_CHECKING

from ledgerfed.store.port_note import read_authorities, read_port_note

if TYPE_CHECKING:
    from ledgerfed.ledger.keys import Signer
    from ledgerfed.transport.tls import TlsKey


@dataclass(frozen=True, slots=True)
class DirectoryCaller:
    """The member whose key is in `key_file`; `signer` opens it, given the directory."""

    key_file: Path
    signer: Callable[[Path], Signer]

    def key(self) -> TlsKey | None:
        """Return its TLS key; None if the directory has no key that this account may read."""
        try:
            return _key_of(self, self.key_file.read_bytes())
        except FileNotFoundError, PermissionError:
            return None

    def authorities(self) -> str:
        """Return what `--outer-ca` has named."""
        return read_authorities(self.key_file.parent)

    def near(self) -> str:
        """Return where this machine reaches the member's own port."""
        return read_port_note(self.key_file.parent).near


@lru_cache(maxsize=16)
def _key_of(caller: DirectoryCaller, _content: bytes) -> TlsKey:
    from ledgerfed.transport.tls import TlsKey

    return TlsKey(caller.signer(caller.key_file.parent))
